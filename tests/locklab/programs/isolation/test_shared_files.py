"""State that workers keep in files rules out "holds"; logs, caches and private files do not."""

import os
import shlex
import signal
import subprocess
import sys
import time

import pytest

from locklab import explore, process
from locklab.engine.progress import Reporter
from locklab.programs.isolation import seccomp
from tests.locklab.programs.python_program import command, search

pytestmark = [
    pytest.mark.skipif(bool(seccomp.unavailable()), reason="needs seccomp"),
    pytest.mark.slow,
]

COUNTER = """
n = int(open({0!r}).read()) if os.path.exists({0!r}) else 0
open("next", "w").write(str(n + 1))
os.rename("next", {0!r})
"""
HARMLESS = """
os.makedirs("storage/views", exist_ok=True)
open("storage/journal", "a").write("started")
if not os.path.exists("storage/views/home.php"):
    open("storage/views/next", "w").write("<?php")
    os.rename("storage/views/next", "storage/views/home.php")
open(os.devnull, "w")
name = os.urandom(16).hex()
open(name, "w").write("private")
incr()
os.remove(name)
"""


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def two_workers(code):
    return explore(process(command(code), real_time=True), check=lambda lab: None, pauses=0)


@pytest.mark.parametrize(
    "code",
    [
        COUNTER.format("state"),
        "if not os.path.exists('state'): incr(); open('state', 'a')",
        "os.makedirs('state'); os.rmdir('state')",
        "open('state', 'a').write('sent'); open('state').read()",
    ],
    ids=["counter", "marker", "lock directory", "log that is read"],
)
def test_a_shared_file_is_named(code):
    result = search(code)
    assert result.verdict == "undecided"
    assert result.cause.details == {"files": "state"}


def test_a_shared_file_is_named_while_the_search_goes_on(monkeypatch):
    monkeypatch.setattr(Reporter, "is_due", True)
    worker, messages = process(command("open('state', 'w'); incr(); incr()"), real_time=True), []
    result = explore(worker, check=lambda lab: None, pauses=0, progress=messages.append)
    assert result.schedules > 2
    assert "cannot pass. The workers may share state through files" in messages[-1]


def test_a_cache_in_files_ends_the_search_after_the_serial_runs():
    os.makedirs(folder := "storage/framework/cache/data")
    result = two_workers(f"open('{folder}/entry', 'w'); incr(); incr()")
    assert result.verdict == "undecided" and "CACHE_STORE=redis" in str(result)
    assert not result.schedules


@pytest.mark.parametrize("mode", ["w", "r"], ids=["written", "only locked"])
def test_a_cache_in_files_is_one_doubt_with_one_remedy(mode):
    os.makedirs(folder := "storage/framework/cache/data")
    if mode == "r":
        open(f"{folder}/entry", "w").close()
    lock = f"flock(open('{folder}/entry', '{mode}'), LOCK_EX | LOCK_NB)"
    [doubt] = two_workers(f"from fcntl import *; {lock}; incr()").doubts
    assert doubt.next_step.startswith("Laravel's cache is in files")


def test_a_cache_in_files_is_not_among_the_files_to_ignore():
    os.makedirs(folder := "storage/framework/cache/data")
    advice = two_workers(f"open('{folder}/entry', 'w'); open('state', 'w'); incr()").cause.next_step
    assert "'state'" in advice and "CACHE_STORE=redis" in advice and folder not in advice
    assert advice.startswith("Keep that state")


def test_a_new_empty_folder_is_explained():
    folder = "storage/framework/cache/data"  # Even this one shows no use of the cache.
    result = search(f"os.makedirs('{folder}', exist_ok=True)")
    assert result.verdict == "undecided" and result.cause.next_step.startswith("An empty folder")
    assert result.cause.retry_with == {"ignore_files": repr(folder)}


def test_generated_code_that_keeps_changing_is_state():
    assert two_workers(COUNTER.format("n.php")).cause.details == {"files": "n.php"}


def test_logs_compiled_caches_and_private_files_are_harmless():
    result = two_workers(HARMLESS)
    assert result.verdict == "holds within bounds" and not result.raised


def test_seeding_does_not_make_random_directory_names_collide():
    result = two_workers("name = os.urandom(16).hex(); os.mkdir(name); incr(); os.rmdir(name)")
    assert result.verdict == "holds within bounds" and not result.raised


def test_a_file_can_be_ignored():
    assert search("open('a.pdf', 'w')", ignore_files=["*.pdf"]).verdict == "holds within bounds"


def test_the_report_says_when_files_cannot_be_observed(monkeypatch):
    monkeypatch.setattr(seccomp, "unavailable", lambda: "no seccomp")
    assert "cannot be detected here (no seccomp)" in str(search("", unprotected=True))


@pytest.mark.parametrize(
    ("name", "verdict"),
    [("os.environ['LABKIT_WORKER']", "holds within bounds"), ("'both'", "undecided")],
    ids=["private", "shared"],
)
def test_a_semaphore_is_private_if_only_one_worker_opens_it(name, verdict):
    code = (
        f"import ctypes; libc = ctypes.CDLL(None); name = ('/locklab-' + {name}).encode()\n"
        "libc.sem_open(name, os.O_CREAT, 0o600, 1); libc.sem_unlink(name)"
    )
    assert two_workers(code).verdict == verdict


INTERRUPTED_OPEN = """
import ctypes, signal
signal.signal(signal.SIGUSR1, lambda *_: None)
path = ctypes.create_string_buffer(b"interrupted")
ctypes.CDLL(None).creat(path, 0o644)
path.value = b"reused"
open(os.devnull, "w")  # waits until the sandbox has dealt with the first call
"""


def test_the_memory_of_an_interrupted_call_is_not_taken_for_a_path(monkeypatch):
    read = seccomp.Notification.string

    def read_late(call, pointer):
        if read(call, pointer) == "interrupted":
            os.kill(call.thread, signal.SIGUSR1)
            while read(call, pointer) != "reused":
                time.sleep(0.001)
            interrupted.append(call)
        return read(call, pointer)

    interrupted = []
    monkeypatch.setattr(seccomp.Notification, "string", read_late)
    result = search(INTERRUPTED_OPEN)
    assert interrupted and result.verdict == "holds within bounds"


def test_a_name_that_is_not_utf8_is_reported_and_can_be_ignored():
    def run(*options):
        worker = shlex.join(command(r"open(b'caf\xe9.txt', 'w')"))
        argv = [sys.executable, "-m", "locklab", "explore", worker, "--pauses=0", *options]
        return subprocess.run(argv, capture_output=True, encoding="utf-8")

    assert "--ignore-file 'caf?.txt'" in run().stdout
    assert run("--ignore-file", "caf?.txt").returncode == 0
