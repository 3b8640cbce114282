"""`locklab explore` stops cleanly on a signal, at its time limit, and on a closed pipe."""

import contextlib
import os
import select
import signal
import subprocess
import sys
import threading

import pytest

from locklab.__main__ import main
from locklab.command import initial_state, signals
from locklab.command.signals import interrupt_on_termination
from locklab.engine.invariants.serial.comparison import states
from locklab.engine.runtime import time_limit
from locklab.programs.child_process import defer_sigint
from locklab.stores import mariadb

pytestmark = [
    pytest.mark.skipif(os.name != "posix", reason="POSIX signals (not on Windows)"),
    pytest.mark.slow,
]

INCREMENT = r"""
import os, socket
redis = socket.create_connection((os.environ["REDIS_HOST"], os.environ["REDIS_PORT"]))
redis.sendall(b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n")
redis.recv(16)
"""
WORKER = [sys.executable, "-S", "-c", INCREMENT]


@pytest.fixture(autouse=True)
def default_sighup():
    """The tests may have been started with nohup."""
    previous = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield
    signal.signal(signal.SIGHUP, previous)


@pytest.fixture(params=["reading the dump", "starting the server"])
def while_loading(request, monkeypatch, tmp_path):
    """Run the command with `action` in place of one phase of loading; return the exit code."""
    schema = tmp_path / "schema.sql"
    schema.write_text("CREATE TABLE item (id INT PRIMARY KEY);")
    phase = (initial_state, "load_database") if "dump" in request.param else (mariadb, "store")

    def run(action, *options):
        monkeypatch.setattr(*phase, lambda *_: action())
        try:
            return main(["explore", "true", "--sql", str(schema), *options])
        except SystemExit as stopped:
            return stopped.code

    return run


@pytest.mark.parametrize(("options", "code"), [([], 2), (["--replay", "A"], 3)])
def test_the_time_limit_interrupts_loading(while_loading, monkeypatch, capsys, options, code):
    def hang():
        while True:
            with contextlib.suppress(Exception):
                select.select([], [], [], 1)

    monkeypatch.setattr(time_limit, "_clock", lambda: 0.0)  # only the timer can end it
    assert while_loading(hang, "--seconds", "0.1", *options) == code
    output = "".join(capsys.readouterr())
    assert "--seconds 0.1 was reached. The database of --sql was still being loaded" in output
    assert "never sent a statement" not in output


def test_the_time_limit_interrupts_a_phase_that_never_polls_it(monkeypatch, capsys):
    def compare_forever(*_):
        stuck.set()
        while True:
            with contextlib.suppress(Exception):
                sum(range(1_000))

    def grace_period(finished):
        """End the first period only once the comparison has begun, however slow the machine is."""
        monkeypatch.setattr(signals, "_finishes_in_grace_period", threading.Event.wait)
        return not stuck.wait(60)

    stuck = threading.Event()
    monkeypatch.setattr(time_limit, "_clock", lambda: 0.0)
    monkeypatch.setattr(signals, "_finishes_in_grace_period", grace_period)
    monkeypatch.setattr(states, "unmatched", compare_forever)
    assert main(["explore", "--seconds", "0.1", "--", *WORKER]) == 2
    assert "--seconds 0.1 was reached" in capsys.readouterr().out


def test_an_interrupt_that_no_search_handles_becomes_a_timeout(monkeypatch):
    monkeypatch.setattr(signals, "_GRACE_S", 0)
    with pytest.raises(time_limit.OutOfTime), signals.strict_time_limit(0):
        select.select([], [], [], 60)


def test_a_call_that_blocks_all_signals_ends_the_process():
    code = """if True:
        from locklab.command import signals
        signals._UNRESPONSIVE_CPU_S = 0.1
        with signals.exit_if_unresponsive():
            sum(range(10**12))
    """
    ended = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60)
    assert ended.returncode == -signal.SIGPROF
    assert "line 5" in ended.stderr


@pytest.mark.parametrize("name", ["SIGINT", "SIGTERM", "SIGHUP"])
def test_a_signal_interrupts_loading(while_loading, capsys, name):
    assert while_loading(lambda: signal.raise_signal(signal.Signals[name])) == 3
    assert capsys.readouterr().err.endswith("locklab explore: interrupted\n")


@pytest.mark.parametrize("name", ["SIGTERM", "SIGHUP"])
def test_a_signal_waits_while_a_worker_starts_or_stops(name):
    finished = False
    with interrupt_on_termination(), pytest.raises(KeyboardInterrupt), defer_sigint():
        signal.raise_signal(signal.Signals[name])
        finished = True
    assert finished


@pytest.mark.parametrize(("inherited", "expected"), [(signal.SIG_DFL, 1), (signal.SIG_IGN, 0)])
def test_sighup_interrupts_once_and_never_under_nohup(inherited, expected):
    signal.signal(signal.SIGHUP, inherited)
    interruptions = 0
    with interrupt_on_termination():
        for _ in range(2):
            try:
                signal.raise_signal(signal.SIGHUP)
            except KeyboardInterrupt:
                interruptions += 1
    assert interruptions == expected


@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        (["--version"], 0),
        (["explore", "--unprotected", "--workers=A", "--check=final:n=0", "--", *WORKER], 1),
    ],
)
def test_a_closed_pipe_keeps_the_exit_code_and_prints_no_traceback(arguments, code, monkeypatch):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)  # many container images set it
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as pipe:
        command = [sys.executable, "-m", "locklab", *arguments]
        result = subprocess.run(command, stdout=pipe, stderr=subprocess.PIPE, text=True)
    assert result.returncode == code and "BrokenPipe" not in result.stderr, result.stderr
