"""`locklab explore` leaves the user's files and text unchanged."""

import json
import os
import shlex
import sys
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from locklab import __version__, explore, serializable
from locklab.__main__ import main
from locklab.command import explore as exploring
from locklab.command.replay_line import command_line

pytestmark = pytest.mark.slow

HOLDS, VIOLATED = "--check=final:n=2", "--check=final:n=0"
SUFFIXES = [".md", ".html", ".svg", ".sh"]
#: Written by commits 0fae771 (first-release.*) and 9b9e72e (command.*). Do not regenerate them.
UNSTAMPED = sorted(Path(__file__).with_name("unstamped_reports").iterdir())


def increment(me):
    me.redis.get("note")
    me.redis.incr("n")


@pytest.fixture
def started(monkeypatch):
    """Replace the program with a Python worker, and collect the options passed to `process`."""
    calls = []

    def process(command, **options):
        calls.append(options)
        return increment

    monkeypatch.setattr("locklab.command.workers.process", process)
    return calls


@pytest.fixture
def run(started, monkeypatch, capsys, tmp_path):
    monkeypatch.chdir(tmp_path)

    def run(*options, program=("job",)):
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", *options, *program])
        try:
            code = main()
        except SystemExit as stopped:
            code = stopped.code
        return code, capsys.readouterr()

    return run


@pytest.mark.parametrize("check", [HOLDS, VIOLATED])
@pytest.mark.parametrize("option", ["--html=index.html", *(f"--save=mine{s}" for s in SUFFIXES)])
def test_a_users_file_is_rejected_before_the_search(run, started, option, check):
    file = Path(option.partition("=")[2])
    file.write_bytes(b"my work \xff")
    code, output = run(check, option)
    assert code == 3 and f"{file}: refusing to overwrite" in output.err
    assert file.read_bytes() == b"my work \xff" and not started


@pytest.mark.parametrize(("check", "expected"), [(HOLDS, 0), (VIOLATED, 1)])
def test_a_file_created_during_the_search_is_kept(run, monkeypatch, check, expected):
    def search(**arguments):
        Path("report.md").write_text("my work")
        return explore(**arguments)

    monkeypatch.setattr(exploring, "explore", search)
    code, output = run(check, "--save=report.md")
    assert code == expected and output.out.startswith(("PASSED", "FAILED"))
    assert Path("report.md").read_text() == "my work"


@pytest.mark.parametrize("suffix", SUFFIXES)
def test_an_empty_file_becomes_a_report_that_is_replaced_and_then_removed(run, suffix):
    file = Path(f"report{suffix}")
    file.touch()
    assert run(HOLDS, f"--save={file}")[0] == 0 and file.exists()
    assert run(VIOLATED, f"--save={file}")[0] == 1
    file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n"))
    assert run("--check=final:n=77", f"--save={file}")[0] == 1 and b"n=77" in file.read_bytes()
    if suffix == ".svg":
        ET.parse(file)
    assert run(HOLDS, f"--save={file}")[0] == 0
    assert file.exists() == (suffix == ".sh")


@pytest.mark.parametrize("suffix", SUFFIXES)
def test_an_edited_report_belongs_to_the_user(run, suffix):
    file = Path(f"report{suffix}")
    run(VIOLATED, f"--save={file}")
    report = file.read_bytes()
    for edited in (b"notes\n" + report, report + b"notes\n", report.replace(b"job", b"task")):
        file.write_bytes(edited)
        assert run(HOLDS, f"--save={file}")[0] == 3 and file.read_bytes() == edited


@pytest.mark.parametrize("sample", UNSTAMPED, ids=lambda path: path.stem)
def test_reports_of_earlier_versions_are_recognized_unless_extended(run, sample):
    file, report = Path(sample.stem), sample.read_bytes()
    for edited in (b"notes\n" + report, report + b"notes\n", report + report):
        file.write_bytes(edited)
        assert run(HOLDS, f"--save={file}")[0] == 3
    file.write_bytes(report)
    assert run(VIOLATED, f"--save={file}")[0] == 1 and file.read_bytes() != report


@pytest.mark.parametrize("name", ["folder.md", "x" * 300 + ".md"], ids=["folder", "too long"])
def test_an_unwritable_path_is_rejected_before_the_search(run, started, name):
    Path("folder.md").mkdir()
    code, output = run(VIOLATED, "--save", name)
    assert code == 3 and "cannot write the report" in output.err and not started


@pytest.mark.skipif(os.name != "posix", reason="symbolic links (not on Windows)")
def test_a_symbolic_link_is_followed_and_kept(run):
    Path("link.md").symlink_to("reports/report.md")
    assert run(VIOLATED, "--save=link.md")[0] == 3
    Path("reports").mkdir()
    assert run(VIOLATED, "--save=link.md")[0] == 1 and Path("reports/report.md").exists()
    assert run(HOLDS, "--save=link.md")[0] == 0
    assert Path("link.md").is_symlink() and not Path("reports/report.md").exists()


def replay_words(report):
    return shlex.split(report.partition("Replay it")[2].splitlines()[1])


def test_user_text_that_looks_like_an_option_is_unchanged(run):
    options = [VIOLATED, "--set", "deadline=5", "--set", "note=workers=4", "--set=u=x://a:b@c"]
    report = run(*options, "--trace")[1].out
    assert "workers=4" in report.partition("Replay it")[0]
    assert replay_words(report)[2:-3] == options


def test_the_replay_command_hides_a_password_but_keeps_its_placeholder(monkeypatch):
    urls = ["x://me:secret@host", "x://me:{DB_PASSWORD}@host"]
    monkeypatch.setattr("sys.argv", ["locklab", *urls])
    assert shlex.split(command_line())[1:] == ["x://me:${LOGIN_PASSWORD:?}@host", urls[1]]


def test_advice_names_flags_only_on_the_command_line(run):
    assert "not complete: --moves 1" in run("--moves=1")[1].out
    assert explore(increment, check=serializable, moves_max=1).stopped == "moves_max=1"


@pytest.mark.parametrize("options", ["--save=x.sh", "--save x.sh --js", "--sa x.sh --htm=x.html"])
def test_a_saved_script_has_no_output_options(run, options):
    run(VIOLATED, *options.split())
    assert f"\nexec locklab explore {VIOLATED} job\n" in Path("x.sh").read_text()


def test_the_replay_line_keeps_the_workers_own_options(run):
    program = ["--", "job", "--save", "x", "--json"]
    replay = replay_words(run(VIOLATED, program=program)[1].out)
    assert replay[3] == "--replay" and replay[5:] == program


def test_allow_connect_reaches_the_worker_and_the_replay_line(run, started):
    options = "--allow-connect 127.0.0.1:81 --allow-connect=127.0.0.1:82"
    result = json.loads(run(VIOLATED, "--json", *options.split())[1].out)
    assert started[0]["allow_connect"] == ["127.0.0.1:81", "127.0.0.1:82"]
    assert options in result["counterexample"]["replay"]


def test_version(capsys):
    with pytest.raises(SystemExit, match="0"):
        main(["--version"])
    assert capsys.readouterr().out == f"locklab {__version__}\n"
