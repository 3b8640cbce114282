"""`lab.py test --changed` and `--group` select the right tests."""

import re
import subprocess
import sys

import pytest

from tests import __main__ as runner
from tests.changes import COVERED_BY, PATTERNS, SCENARIOS, changed_paths, select
from tests.groups import GROUPS, group_of
from tests.project.source import ROOT

CHAPTER = "notebooks/05-let-the-database-decide.ipynb"
PATTERN = f"{PATTERNS}conditional_update/code.php"


def test_the_tables_name_only_existing_paths_and_groups():
    paths = [*COVERED_BY, *(path for prefixes in GROUPS.values() for path in prefixes)]
    assert [path for path in paths if path and not any(ROOT.glob(f"{path}*"))] == []
    assert set().union(*COVERED_BY.values()) <= GROUPS.keys()


@pytest.mark.parametrize(
    "path",
    [
        "requirements.lock",
        "lockcourse/publish/browser/package-lock.json",
        "a-new-folder/file.txt",
        "tests/conftest.py",
        "tests/notebooks/listings.py",
    ],
)
def test_a_lock_file_an_unmapped_path_or_shared_test_code_selects_everything(path):
    selection = select([CHAPTER, PATTERN, path])
    assert selection.groups == list(GROUPS)
    assert selection.patterns == selection.other_chapters == []


@pytest.mark.parametrize(
    ("path", "tests"),
    [
        ("locklab/__init__.py", "tests/locklab/engine/"),
        ("locklab/command/result.py", "tests/locklab/programs/test_console.py"),
        ("locklab/programs/worker.py", "tests/locklab/programs/"),
        ("locklab/servers/launcher.py", "tests/locklab/servers/"),
        ("locklab/skills/", "tests/locklab/programs/test_skill.py"),
        ("locklab/stores/recovery.py", "tests/locklab/stores/"),
    ],
)
def test_a_part_of_the_checker_selects_only_the_group_of_its_tests(path, tests):
    assert select([path]).groups == [group_of(tests), "project"]


def test_the_engine_also_selects_the_tests_of_external_programs():
    assert select(["locklab/engine/explore.py"]).groups == ["engine", "programs", "project"]


def test_a_file_of_tests_selects_its_group_and_the_linters():
    assert select(["tests/locklab/sql/test_statement.py"]).groups == ["engine", "project"]


def test_an_imported_test_also_selects_the_groups_of_its_importers():
    groups = select(["tests/notebooks/test_execution.py"]).groups
    assert groups == ["workbook", "website", "project"]


def test_a_new_exercise_selects_neither_the_checker_nor_the_checklist():
    paths = [
        "lockcourse/workbook/progress.toml",
        "lockcourse/exercises/ch02.py",
        "notebooks/02-acquire-and-release.ipynb",
        "lockcourse/publish/kit/exercises.toml",
        "lockcourse/publish/kit/outlines/02.jinja",
        "tests/lockcourse/exercises/test_ch02.py",
        "tests/notebooks/mutants/02-acquire-and-release.toml",
    ]
    groups = ["workbook", "graders", "contract", "course", "website", "releases", "project"]
    assert select(paths).groups == groups
    assert select(paths).other_chapters == select(paths[2:3]).other_chapters != []


@pytest.mark.parametrize("path", [PATTERN, f"{SCENARIOS}conditional_update.py"])
def test_a_pattern_selects_its_variants_and_the_scenarios_that_use_it(path):
    patterns = select([path]).patterns
    assert {"conditional_update", "conditional_update/coupon_limits"} <= {*patterns}
    assert "idempotent_consumer" in patterns and "redis_lock" not in patterns


@pytest.mark.parametrize(
    ("path", "sweeps"),
    [
        (PATTERN, "tests/lockcourse/checklist/patterns/test_scenarios.py"),
        (
            "lockcourse/checklist/pull_requests/last-item",
            "tests/lockcourse/checklist/pull_requests/",
        ),
        ("lockcourse/exercises/ch07.py", "tests/lockcourse/exercises/test_php_answers.py"),
        (CHAPTER, "tests/browser/test_book_exercises.py"),
    ],
)
def test_a_change_runs_the_repeats_of_its_subject(path, sweeps, monkeypatch):
    runs = []
    monkeypatch.setattr(runner, "run_pytest", lambda arguments, **_: runs.append(arguments) or 0)
    runner.run_selection(select([path]), [])
    assert {"--tier=full", "--tier=repeats", f"--group={group_of(sweeps)}"} <= {*runs[-1]}


def test_shared_checklist_code_selects_every_pattern():
    selection = select([PATTERN, "lockcourse/checklist/code/rendering.py"])
    assert "patterns" in selection.groups and selection.patterns == []


def test_a_chapter_leaves_out_the_others_unless_their_code_changed_too():
    others = select([CHAPTER, "CHANGELOG.md"]).other_chapters
    assert "05b-avoid-the-traps" in others and "05-let-the-database-decide" not in others
    assert select([CHAPTER, "labkit/__init__.py"]).other_chapters == []


@pytest.mark.repeat
@pytest.mark.needs("downloads")
def test_a_changed_chapter_runs_in_a_learners_installation():
    options = ["--collect-only", "-q", *select([CHAPTER]).arguments()]
    command = [sys.executable, "-m", "pytest", *options, "tests/project"]
    output = subprocess.check_output(command, cwd=ROOT, text=True)
    assert re.findall(r"test_first_run.py::\w+\[(.*)]", output) == ["05-let-the-database-decide"]


@pytest.mark.repeat
def test_a_chapter_runs_the_contracts_repeats_only_for_its_own_locks():
    options = ["--collect-only", "-q", "--tier=repeats", *select([CHAPTER]).arguments()]
    command = [sys.executable, "-m", "pytest", *options, "tests/lock_contract"]
    output = subprocess.check_output(command, cwd=ROOT, text=True)
    assert set(re.findall(r"::\w+\[(\w+)", output)) == {"05"}
    assert select([CHAPTER, PATTERN]).lock_chapters == []


def test_changes_include_commits_edits_both_names_of_a_move_and_new_files(tmp_path):
    def git(*arguments):
        author = ["-c", "user.name=test", "-c", "user.email=test@example.invalid"]
        subprocess.run(["git", *author, *arguments], cwd=tmp_path, check=True)

    git("init", "-q")
    for name in ("moved", "edited", "same"):
        (tmp_path / name).write_text(name)
    (tmp_path / ".gitignore").write_text("ignored\n")
    git("add", ".")
    git("commit", "-qm", "first")
    git("mv", "moved", "renamed")
    git("commit", "-qm", "second")
    for name in ("edited", "new café", "ignored"):
        (tmp_path / name).write_text("changed")
    assert sorted(changed_paths("HEAD~", tmp_path)) == ["edited", "moved", "new café", "renamed"]


@pytest.mark.parametrize(
    ("codes", "expected"),
    [([0, 0], 0), ([1], 1), ([0, 1], 1), ([5, 0], 0), ([5, 1], 1), ([0, 5], 0), ([5, 5], 5)],
)
def test_either_run_can_fail_and_one_of_them_must_find_tests(codes, expected, monkeypatch):
    remaining = iter(codes)
    monkeypatch.setattr(runner, "run_pytest", lambda *_, **__: next(remaining))
    assert runner.run_selection(select([PATTERN]), []) == expected


def test_an_unknown_commit_is_an_error_that_says_what_to_do(capsys):
    with pytest.raises(SystemExit, match="2"):
        runner.main(["--changed", "no-such-commit"])
    assert "'no-such-commit'. Give --changed a commit" in capsys.readouterr().err


@pytest.mark.repeat(portable=True)
def test_a_run_reports_the_time_of_each_group():
    tests = [
        "tests/saved/test_controls.py",
        f"{__file__}::test_shared_checklist_code_selects_every_pattern",
    ]
    command = [sys.executable, "-m", "pytest", "-q", *tests]
    output = subprocess.check_output(command, cwd=ROOT, text=True)
    counts = {group: count for count, group in re.findall(r"\d+ s +(\d+) tests  (\w+)", output)}
    assert counts.keys() == {"releases", "project"} and counts["project"] == "1"


@pytest.mark.repeat(portable=True)
def test_a_group_collects_only_its_own_tests():
    paths = ["notebooks", "tests/labkit", "tests/lockcourse/ttl"]
    options = ["--collect-only", "-q", "--nbval", "--group=workbook"]
    command = [sys.executable, "-m", "pytest", *options, *paths]
    output = subprocess.check_output(command, cwd=ROOT, text=True)
    assert [f"{path}/" in output for path in paths] == [True, True, False]
