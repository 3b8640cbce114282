"""A program that cannot run gets an error with its last output, and leaves no processes behind."""

import re
import signal
import subprocess
import sys

import pytest

from locklab import LabkitError, NotModelled, explore, process, replay
from locklab.engine.runtime import time_limit
from locklab.programs import controller
from locklab.programs.determinism import clock
from tests.locklab.engine.programs import anything
from tests.locklab.programs.conftest import PRELUDE
from tests.locklab.servers.test_launcher import python_running, wait_until


def message_of(worker, kind=LabkitError):
    """What is said about a worker that cannot be run; with no verdict if the limit is ours."""
    if kind is NotModelled:
        found = explore(worker, check=anything, workers="A")
        assert found.verdict == "undecided"
        return found.undecided
    with pytest.raises(kind) as caught:
        explore(worker, check=anything, workers="A")
    return str(caught.value)


def test_a_missing_or_non_executable_program_is_rejected():
    with pytest.raises(LabkitError, match='there is no program "phpp" here'):
        process(["phpp", "worker.php"])
    with pytest.raises(LabkitError, match=r"write a command, such as"):
        process([])
    with pytest.raises(LabkitError, match="is not executable"):
        process([__file__])


@pytest.mark.needs("php")
def test_a_missing_script_is_reported():
    message = message_of(process(["php", "no such file.php"]))
    assert "has failed (exit code 1) without sending a command to Redis. Its last" in message
    assert message.endswith("Could not open input file: no such file.php")


@pytest.mark.needs("virtual-time")
def test_virtual_time_requires_the_sleep_program(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    assert (
        clock.unavailable_reason.__wrapped__()
        == "on Debian and Ubuntu: sudo apt-get install coreutils"
    )


def test_a_fatal_error_is_quoted(php):
    message = message_of(php('throw new Exception("no configuration");', prelude="<?php "))
    assert "(exit code 255, PHP Fatal error: Uncaught Exception: no configuration) w" in message


def test_a_script_with_the_wrong_redis_address_gets_a_hint(php):
    worker = php("", PRELUDE.replace('(int) getenv("REDIS_PORT")', "1"))
    assert "Its address is in the environment: REDIS_URL, REDIS_HOST" in message_of(worker)


def test_a_script_that_never_connects_gets_a_hint(php):
    message = message_of(php('echo "all done\n";', prelude="<?php "))
    assert (
        "has ended without sending a command to Redis. Its address is in the environment" in message
    )
    assert message.endswith("    all done")


@pytest.mark.needs("virtual-time")
def test_a_scheduler_that_starts_late_need_not_connect(php):
    only_at_midnight = PRELUDE.replace("<?php", '<?php if (gmdate("Hi") !== "0000") exit;')
    worker = php('$redis->set("ran", 1, ["nx", "ex" => 3600]);', only_at_midnight)
    assert explore(worker, check=anything).schedules


def test_an_endless_loop_times_out(php, monkeypatch):
    receive = controller.ProgramRun.receive

    def receive_until_it_loops(run, *arguments):
        """The short timeout applies only to the loop, because PHP may be slow to start."""
        if "working" in run.last_lines:
            monkeypatch.setattr(controller, "COMMAND_TIMEOUT_S", 0.3)
        return receive(run, *arguments)

    monkeypatch.setattr(controller.ProgramRun, "receive", receive_until_it_loops)
    message = message_of(php('$redis->get("k"); echo "working\n"; while (true);'))
    assert "has not sent a command to Redis for 0.3 s, and neither sleeps nor exits" in message


def test_the_time_limit_interrupts_a_busy_program(php, monkeypatch):
    monkeypatch.setattr(controller, "_SLOW_COMMAND_S", 0)
    monkeypatch.setattr(time_limit, "_clock", lambda: 0)
    receive = controller.ProgramRun.receive

    def receive_until_it_loops(run, *arguments):
        """Time runs out once the program is in its loop, however long it takes to start."""
        received = receive(run, *arguments)
        if "looping" in run.last_lines:
            monkeypatch.setattr(time_limit, "_clock", lambda: 31)
        return received

    monkeypatch.setattr(controller.ProgramRun, "receive", receive_until_it_loops)
    worker = php('$redis->get("k"); echo "looping\n"; while (true);')
    found = explore(worker, check=anything, seconds_max=30)
    assert found.verdict == "gave up"
    assert re.fullmatch(
        "seconds_max=30 was reached. Worker A, php .*worker.php, had been running for [0-9]+ s "
        "without sending a command",
        found.stopped,
    )


@pytest.mark.parametrize(
    ("code", "reason"),
    [
        (
            "$redis->rawCommand('FT.SEARCH', 'x');",
            'run "FT.SEARCH x".*does not support "FT.SEARCH"',
        ),
        (
            "$redis->setOption(Redis::OPT_READ_TIMEOUT, -1); $redis->subscribe(['a'], fn() => 0);",
            "wait for a Pub/Sub message",
        ),
        ("$redis->rawCommand('BZPOPMIN', 'x', 0);", '"BZPOPMIN .* blocks'),
    ],
)
def test_unmodelled_commands_are_reported(php, code, reason):
    message = message_of(php(f'echo "starts\n"; {code}'), NotModelled)
    assert message.startswith("Worker A, php ") and message.endswith("    starts")
    assert message.count("Worker A") == 1
    assert re.search(reason, message)


def test_a_blocking_pop_resumes_after_a_push(php):
    worker = php("""
        if ($name == "B") $redis->rPush("queue", "job");
        else $redis->set("got", $redis->blPop(["queue"], 5)[1]);
    """)
    assert replay(worker, "A B A").steps[-1].command == "SET got job"


def test_concurrent_commands_from_a_fork_are_not_modelled(php, tmp_path):
    code = f"""
        $there = "{tmp_path}/there";
        if (pcntl_fork() == 0) {{
            $redis = new Redis(); $redis->connect(getenv("REDIS_SOCKET")); touch($there);
        }}
        while (!file_exists($there)) clearstatcache();  // so that both talk at once
        $redis->incr("n"); $redis->incr("n");
    """
    output = message_of(php(code), NotModelled)
    late = "has exited, but a child process is still running"  # on a busy machine
    assert "concurrently with a command on another connection" in output or late in output


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize("later", ["while (posix_getppid() == $parent);", "usleep(1000);"])
def test_a_fork_that_outlives_its_parent_is_not_modelled(php, later):
    code = f"""
        $redis->incr("n"); $parent = getmypid();
        if (pcntl_fork() == 0) {{ {later} $redis->incr("n"); }}
    """
    output = message_of(php(code), NotModelled)
    assert "has exited, but a child process is still running" in output


def test_detached_children_are_killed_too(php, tmp_path):
    marker = tmp_path / "stays.log"
    replay(
        php(f"""
        $redis->incr("n"); exec("setsid tail -f {tmp_path}/worker.php > /dev/null &");
        error_log("alive", 3, "{marker}"); $redis->incr("n");
    """),
        "A A",
        workers="A",
    )
    assert marker.exists()  # the fixture checks for leftover processes


@pytest.mark.needs("virtual-time")
def test_concurrent_sleeps_in_two_threads_are_not_modelled(tmp_path):
    code = (
        "import threading, time; threading.Thread(target=time.sleep, args=[5]).start(); "
        "time.sleep(3)"
    )
    assert "sleeps in two threads" in message_of(process([sys.executable, "-c", code]), NotModelled)


@pytest.mark.needs("virtual-time")
def test_a_program_that_cannot_use_virtual_time_runs_in_real_time():
    command = ["bash", "-c", "redis-cli -u $REDIS_URL incr n"]
    assert "uses jemalloc" in message_of(process(command), NotModelled)
    assert replay(process(command, real_time=True), "A", workers="A").steps[0].command == "INCR n"


def test_invalid_resp_is_quoted():
    code = """
import os, socket
socket.create_connection(("127.0.0.1", int(os.environ["REDIS_PORT"]))).sendall(b"INCR n\\r\\n")
"""
    worker = process([sys.executable, "-c", code])
    assert "sent invalid RESP: b'INCR n" in message_of(worker, NotModelled)


def test_unknown_markers_are_rejected(php):
    message = message_of(php('echo "labkit: entr\n"; $redis->incr("n");'))
    assert 'printed "labkit: entr". The known events are: enter, leave' in message


def test_ctrl_c_leaves_no_processes_or_files(php, tmp_path, tmp_path_factory):
    """Each worker forks a sleeping child, which must be killed too."""
    php("""
        if (pcntl_fork() == 0) { sleep(86400); exit(0); }
        for (;;) $redis->incr("n");
    """)
    folder = tmp_path_factory.mktemp("t")  # short, because it will hold Unix sockets
    script = tmp_path / "worker.php"
    code = f"""
from labkit import explore, process
from locklab.programs.controller import Controller

resume = Controller.resume
def resume_and_wait(controller, *arguments):
    action = resume(controller, *arguments)
    if controller.name == "B":
        wait_for_signal()
    return action

Controller.resume = resume_and_wait
explore(process(["php", "{script}"]), check=lambda lab: None)
"""

    def left_behind():
        running = subprocess.check_output(["ps", "-ww", "-eo", "args"], text=True)
        return [line for line in running.splitlines() if line.startswith(f"php {script}")]

    with python_running(code, TMPDIR=str(folder)) as run:
        assert run.stdout.readline()
        assert len(left_behind()) >= 4 and list(folder.iterdir())
        run.send_signal(signal.SIGINT)
        run.wait()
        assert list(folder.iterdir()) == []
    wait_until(lambda: not left_behind())  # a killed process takes a moment to exit


@pytest.mark.parametrize(
    ("end", "reason"),
    [
        (
            r'fwrite(STDERR, "\033[31mno seats\033[0m left\n\tat home\n"); exit(3);',
            "3, no seats left / at home",
        ),
        ("exit(1);", "1, and it has printed nothing"),
        ("posix_kill(getmypid(), SIGKILL);", "SIGKILL, and it has printed nothing"),
    ],
)
def test_a_failed_program_reports_its_exit_code_and_output(php, end, reason):
    ended = replay(php(f'$redis->incr("n"); {end}'), "A", workers="A").pending["A"]
    assert (ended.how, ended.reason) == ("raised", f"ExitCode: {reason}")


def test_control_characters_are_escaped_or_removed(php):
    trace = replay(
        php(r"""
        $redis->set("a\0b", "x\x1b[31m\ny"); $redis->get("a\0b"); echo "labkit: note \033[1mfat\n";
    """),
        "A A",
        workers="A",
    )
    assert trace.steps[0].command == r'SET "a\x00b" "x\x1b[31m\ny"'
    assert trace.steps[1].notes[0] == "fat"
    assert all(line.isprintable() for line in str(trace).splitlines())
