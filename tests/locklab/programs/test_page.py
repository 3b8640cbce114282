"""The commands in the README, the first check and the CI guide print what those pages show."""

import math
import re
import shlex
import sys

import pytest
import yaml

from lockcourse.command.commands import main
from tests.project.source import ROOT


def blocks_of(page):
    return re.findall(r"```(\w+)\n(.*?)```", (ROOT / page).read_text("utf-8"), re.S)


BLOCKS = blocks_of("docs/checking-your-code.md")
PROGRAM = "locklab"
DECREMENT = "$redis->decr('stock');"


def blocks(language):
    return [text for name, text in BLOCKS if name == language]


def starts_as_shown(output, shown):
    """Whether the output starts with a page's excerpt, in which "..." stands for any text."""
    return bool(re.match(".*?".join(map(re.escape, shown.split("..."))), output, re.S))


def first_fix(output):
    """The report from its first advice on."""
    return re.split(r"(?m)^(?:Fix|Pattern): ", output, maxsplit=1)[1]


def commands():
    """The words behind the program's name in the page's shell blocks."""
    lines = "".join(blocks("sh")).replace("\\\n", " ").splitlines()
    return [shlex.split(line)[1:] for line in lines if line.startswith(PROGRAM)]


@pytest.fixture
def typed(monkeypatch, capsys, tmp_path):
    """Return a function that runs a command line in `tmp_path`, giving its output and exit code."""
    monkeypatch.chdir(tmp_path)
    # Tests compare exact counts, so counting must not stop early on a slow machine.
    monkeypatch.setattr("locklab.command.explore.COUNTING_S", math.inf)

    def run(words):
        monkeypatch.setattr(sys, "argv", [PROGRAM, *words])
        try:
            code = main(words)
        except SystemExit as stopped:
            code = stopped.code
        return capsys.readouterr(), code

    return run


def test_the_guides_walkthrough_prints_the_documented_output(typed, tmp_path, php):
    lock, worker, repaired, sale = blocks("php")
    find, check_data, dry_run = commands()
    shown = blocks("text")
    (tmp_path / "RedisLock.php").write_text(lock)
    (tmp_path / "worker.php").write_text(worker)
    broken, code = typed(find)
    assert starts_as_shown(broken.out, shown[0]) and code == 1, broken.out
    assert "release it with one script" in first_fix(broken.out).splitlines()[0]
    (tmp_path / "RedisLock.php").write_text(
        lock[: lock.index("    public function rel")] + repaired + "}"
    )
    held, code = typed(find)
    assert starts_as_shown(held.out, shown[1]) and code == 0, held.out
    (tmp_path / "worker.php").write_text(re.sub(r"(?s)    if .*?}\n", sale, worker))
    expired, code = typed(check_data)
    assert expired.out.startswith(shown[2]) and code == 1, expired.out
    listed, code = typed(dry_run)
    assert listed.out.startswith("DRY RUN: no obstacle found.") and code == 2
    assert first_fix(expired.out).startswith("Atomic Redis script")
    (tmp_path / "worker.php").write_text(re.sub(r"(?s)    if .*?}\n", DECREMENT, worker))
    fixed, code = typed(check_data)
    assert code == 0, fixed.out


@pytest.mark.slow
def test_the_guides_python_function_passes_only_with_its_second_check():
    [source], results = blocks("python"), []
    buggy = source.replace('        if client.get("rates") is None', "        if True")
    for code in source, buggy:
        exec(code, {"print": results.append})
    assert [result.verdict for result in results] == ["holds within bounds", "violated"]


def test_the_readme_example_fails_as_shown_and_its_first_fix_works(
    typed, monkeypatch, tmp_path, php
):
    readme = blocks_of("README.md")
    start = [language for language, _ in readme].index("php")
    (_, worker), (_, line), (_, shown) = readme[start : start + 3]
    assert worker == (ROOT / "examples/php/sell.php").read_text("utf-8")
    monkeypatch.chdir(ROOT)
    broken, code = typed(shlex.split(line)[1:])
    assert broken.out.startswith(shown) and code == 1, broken.out
    assert first_fix(broken.out).startswith(
        "Atomic Redis script. Read, check and write in a single"
    )
    monkeypatch.chdir(tmp_path)
    atomic = re.sub(r"(?s)\$stock = .*- 1\);", DECREMENT, worker)  # The plain DEL remains.
    (tmp_path / "worker.php").write_text(atomic)
    fixed, code = typed(["explore", "php worker.php", *shlex.split(line)[3:]])
    assert code == 0, fixed.out


def test_the_ci_example_has_the_guides_search_and_another_that_finds_its_bug(typed, tmp_path, php):
    workflow = dict(blocks_of("docs/ci.md"))["yaml"]
    steps = yaml.safe_load(workflow)["jobs"]["every-schedule"]["steps"]
    first, second = (
        ["explore", given["worker"].replace("tests/lock/", ""), *shlex.split(given["options"])]
        for step in steps
        if (given := step.get("with"))
    )
    assert first == commands()[0]
    lock, worker, *_ = blocks("php")
    (tmp_path / "RedisLock.php").write_text(lock)
    (tmp_path / "worker.php").write_text(worker)
    result, code = typed(second)
    assert code == 1, result
