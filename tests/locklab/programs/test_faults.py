"""Faults and virtual time as an external program sees them: timeouts, sleeps and clocks."""

import sys
import time

import pytest

from locklab import assert_holds, explore, mutual_exclusion, process, replay
from locklab.engine.model.commands import Lost, Waiting
from locklab.engine.model.schedule import Move
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.program import Program
from locklab.engine.replay import executing
from locklab.programs.connections import Connections
from locklab.programs.controller import Controller
from locklab.programs.determinism import clock
from locklab.programs.isolation.sandbox import Sandbox
from locklab.programs.program_run import _readable
from tests.locklab.engine.programs import anything
from tests.locklab.programs.conftest import PRELUDE

TRY = """
$start = microtime(true);
try { $redis->set("lock", $name, ["nx"]); }
catch (RedisException $error) {
    $ms = (int) round((microtime(true) - $start) * 1000);
    echo "labkit: note {$error->getMessage()} after $ms ms\\n";
}
$redis->get("lock");
"""


virtual_time = pytest.mark.needs("virtual-time")


@virtual_time
@pytest.mark.parametrize(("schedule", "found"), [("A? t A", '"A"'), ("A~ t A", "(nil)")])
def test_a_lost_reply_causes_a_client_timeout(php, schedule, found):
    trace = replay(php(TRY), schedule, workers="A")
    assert trace.steps[1].at_ms == 2500  # the client's read timeout
    output = "read error on connection to 127.0.0.1:6379 after 2500 ms"
    assert trace.steps[1].notes == ("A wakes", output, "A connects again")
    assert trace.steps[2].reply == found


@virtual_time
def test_a_client_without_a_timeout_gets_a_connection_reset(php):
    for_ever = "<?php ini_set('default_socket_timeout', '-1');" + PRELUDE.replace("2.5", "0")[5:]
    trace = replay(php(TRY, for_ever), "A? A", workers="A")
    assert trace.steps[0].notes[0].endswith("after 0 ms")


def test_a_cut_connection_fails_immediately_and_the_reconnect_is_shown(php):
    trace = replay(php(TRY, cut=True), "A? A", workers="A")
    error, again = trace.steps[0].notes
    assert error.startswith("read error on connection") and again == "A connects again"
    assert trace.steps[1].reply == '"A"'
    assert replay(php(TRY, cut=True), "A~ A", workers="A").steps[1].reply == "(nil)"


@virtual_time
def test_a_delayed_reply_arrives_or_times_out(php):
    assert replay(php(TRY), "A- A A", workers="A").steps[-1].reply == '"A"'
    assert replay(php(TRY), "A- t A", workers="A").steps[1].at_ms == 2500


def test_a_killed_process_leaves_its_lock(php):
    worker = php('$redis->set("lock", $name); $redis->del("lock");')
    trace = replay(worker, "A A!", workers="A", check=lambda lab: lab.redis.get("lock"))
    assert trace.broken == "A"


def test_connections_fail_during_an_outage(php):
    trace = replay(php(TRY), "d A u A", workers="A")
    assert [step.reply for step in trace.steps] == ["", "(no connection)", "", "(nil)"]


@virtual_time
def test_sleeping_and_the_clock_are_virtual(php):
    worker = php("""
        $redis->set("seen", (string) time(), ["px" => 400]);
        usleep(250000);
        while ($redis->exists("seen")) { usleep(100000); }
        $redis->set("end", date("H:i:s", time()) . " " . round(hrtime(true) / 1e6) % 1000);
    """)
    trace = replay(worker, "A t A t A t t A A", workers="A")
    assert [step.at_ms for step in trace.steps[1::2]] == [250, 350, 401, 450]
    assert trace.steps[0].command == "SET seen 1767225600 px 400"
    assert trace.steps[-1].command == 'SET end "00:00:00 450"'


@virtual_time
def test_a_pause_changes_the_time_that_a_program_reads(php):
    worker = php("""
        $redis->incr("n");
        $redis->set("second", gmdate("s"));
    """)

    def is_late(lab):
        return "late" if lab.redis.get("second") != "00" else None

    found = explore(
        worker, workers="A", check=is_late, setup=lambda lab: lab.redis.set("lease", "B", px=1000)
    )
    assert str(found.counterexample.schedule) == "t A A"


@virtual_time
def test_absolute_sleeps_and_sleeps_in_child_processes_are_virtual(php):
    """Python sleeps until an absolute time. PHP blocks on the output of a sleeping child."""
    asks = """
import redis, time
client = redis.Redis.from_url("{REDIS_URL}")
client.incr("n"); time.sleep(0.25); client.incr("n")
"""
    child = '$redis->incr("n"); shell_exec("sleep 0.25; echo done"); $redis->incr("n");'
    for worker in (process([sys.executable, "-c", asks]), php(child)):
        assert replay(worker, "A t A", workers="A").steps[1].at_ms == 250


@virtual_time
def test_a_retry_loop_with_jitter_has_finitely_many_schedules(php):
    worker = php("""
        for ($try = 0; !$redis->set("lock", $name, ["nx", "px" => 1000]); $try++) {
            if ($try == 3) exit(0);
            usleep(100000 + random_int(0, 9000));
        }
        echo "labkit: enter\\n";
        $redis->incr("work");
        echo "labkit: leave\\n";
        $redis->del("lock");
    """)
    held = assert_holds(worker, check=mutual_exclusion, pauses=0)
    assert held.worked == held.schedules == 6
    assert explore(worker, check=mutual_exclusion, pauses=1, first=True).verdict == "violated"


def test_a_client_with_automatic_retries_is_explored_under_outages(php):
    worker = php("""
        $redis->setOption(Redis::OPT_MAX_RETRIES, 3);
        $redis->incr("n");
        $redis->incr("n");
    """)
    found = explore(worker, check=anything, workers="A", faults="d")
    assert found.schedules >= 3


@virtual_time
def test_a_stored_timestamp_depends_on_the_schedule(php):
    worker = php('$redis->get("stock"); $redis->set("sold_at", time());')

    def lease(lab):
        lab.redis.set("lease", "1", px=10_000)

    def in_time(lab):
        return "too late" if int(lab.redis.get("sold_at") or 0) > EPOCH_S + 9 else None

    result = explore(worker, workers="A", setup=lease, check=in_time)
    assert (result.violating, str(result.counterexample.schedule)) == (1, "t A A")


@pytest.fixture
def impatient(tmp_path):
    """A file. While it exists, a program with the code of `try_with_timeout` can time out."""
    (tmp_path / "impatient").touch()
    return tmp_path / "impatient"


def try_with_timeout(impatient):
    """Only the SET has a timeout. The tests have the same result however early it fires."""
    timeout = f'file_exists("{impatient}") ? 0.1 : -1'
    return f"$redis->setOption(Redis::OPT_READ_TIMEOUT, {timeout});" + TRY.replace(
        "$redis->get(", "$redis->setOption(Redis::OPT_READ_TIMEOUT, -1); $redis->get("
    )


def wait_for_reconnect(controller):
    """Wait until the client has timed out, reconnected and sent its next command."""
    run = controller.run
    while not _readable(set(run._connections) - {controller.awaited_connection}):
        assert run.is_running, run.last_lines
        time.sleep(0.01)
        run._accept_connections()


#: A client that times out when a file named after its process ID appears. A real timeout could
#: also fire in the run that gets its reply, which a replay needs in order to list the next steps.
TIMES_OUT_ON_DEMAND = r"""<?php
function send($command, $timeout_file = "") {
    $redis = fsockopen(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
    fwrite($redis, $command);
    stream_set_timeout($redis, 0, 10000);
    while (fgets($redis) === false && !file_exists($timeout_file)) {
        if (feof($redis)) exit("The connection was reset.");
    }
    fclose($redis);
}
send("*3\r\n\$3\r\nSET\r\n\$4\r\nlock\r\n\$1\r\nA\r\n", __DIR__ . "/" . getmypid());
send("*2\r\n\$3\r\nGET\r\n\$4\r\nlock\r\n");
"""


@pytest.mark.parametrize("checker_stalls", [False, True])
def test_a_program_falls_back_to_real_time(php, monkeypatch, tmp_path, checker_stalls):
    """If the checker stalls, the client reconnects before the checker has dropped the reply."""
    resume, drop_reply = Controller.resume, Connections._drop_reply

    def stall_and_resume(controller, reply, now_ms):
        if checker_stalls and isinstance(reply, Lost):
            (tmp_path / str(controller.run.pid)).touch()
            wait_for_reconnect(controller)
        return resume(controller, reply, now_ms)

    def drop_reply_and_time_out(connections, connection):
        drop_reply(connections, connection)
        (tmp_path / str(connections._run.pid)).touch()

    monkeypatch.setattr(Controller, "resume", stall_and_resume)
    monkeypatch.setattr(Connections, "_drop_reply", drop_reply_and_time_out)
    monkeypatch.setattr(clock, "unavailable_reason", lambda: "switched off for this test")
    assert replay(php(TIMES_OUT_ON_DEMAND, ""), "A? A", workers="A").steps[1].reply == '"A"'


def test_a_program_that_times_out_while_suspended_is_restarted(php, impatient):
    worker = php(try_with_timeout(impatient), real_time=True)
    with executing(Program(worker, "A", None, None), faults="") as execution:
        suspended = worker.reply_trees("A")[0].first.suspended
        assert suspended
        for controller in suspended:
            wait_for_reconnect(controller)
        impatient.unlink()
        assert [execution.make(Move("", "A")).reply for _ in range(2)] == ["OK", '"A"']


@pytest.mark.parametrize("unix_socket", [False, True])
def test_a_timeout_just_before_the_reply_is_not_blamed_on_the_program(
    php, monkeypatch, impatient, unix_socket
):
    resume = Controller.resume

    def stall_once_and_resume(controller, *arguments):
        if controller.awaited_connection and impatient.exists():
            wait_for_reconnect(controller)
            impatient.unlink()
        return resume(controller, *arguments)

    monkeypatch.setattr(Controller, "resume", stall_once_and_resume)
    prelude = PRELUDE
    if unix_socket:
        prelude = prelude.replace("REDIS_HOST", "REDIS_SOCKET").replace("REDIS_PORT", "NO_PORT")
    trace = replay(php(try_with_timeout(impatient), prelude, real_time=True), "A A", workers="A")
    assert not impatient.exists()
    assert [step.notes for step in trace.steps] == [(), ("A returned",)]


@pytest.mark.parametrize(("disturbed_runs", "is_checked"), [(9, True), (10, False)])
def test_a_disturbed_program_is_restarted_but_not_forever(
    php, monkeypatch, disturbed_runs, is_checked
):
    resume, runs = Controller.resume, set()

    def disturb_or_resume(controller, *arguments):
        runs.add(controller)
        if len(runs) <= disturbed_runs:
            controller.discard("has been disturbed")
        return resume(controller, *arguments)

    monkeypatch.setattr(Controller, "resume", disturb_or_resume)
    result = explore(php("$redis->incr('n');"), workers="A", check=lambda lab: None, pauses=0)
    assert result.verdict == ("holds within bounds" if is_checked else "undecided")
    assert ("has been disturbed" in str(result)) != is_checked


@virtual_time
def test_a_program_that_waits_for_the_sandbox_is_not_yet_blocked(php, monkeypatch, tmp_path):
    """Its timeout is visible only once it waits for the reply, however slow the sandbox is."""
    handle = Sandbox._handle

    def handle_slowly(sandbox, listener, call):
        if call.syscall in ("mkdir", "mkdirat"):
            time.sleep(0.1)
        handle(sandbox, listener, call)

    monkeypatch.setattr(Sandbox, "_handle", handle_slowly)
    code = f"""<?php
        $redis = fsockopen(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
        stream_set_timeout($redis, 2);
        fwrite($redis, "*2\\r\\n\\$4\\r\\nINCR\\r\\n\\$1\\r\\nn\\r\\n");
        @mkdir("{tmp_path}");
        fgets($redis);
    """
    assert replay(php(code, ""), "A? t", workers="A").steps[1].at_ms == 2000


def test_a_program_may_leave_a_reply_unread_on_purpose(php):
    code = """<?php
        $redis = fsockopen(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
        fwrite($redis, "*2\\r\\n\\$4\\r\\nINCR\\r\\n\\$1\\r\\nn\\r\\n");
    """
    assert replay(php(code, "", real_time=True), "A", workers="A").steps[0].reply == "1"


def test_a_replay_starts_each_program_once(php, tmp_path):
    """Startup dominates the cost of a run. Node, for example, takes a second."""
    started = tmp_path / "started.log"
    worker = php(f"""
        file_put_contents("{started}", $name, FILE_APPEND);
        $redis->set("token", bin2hex(random_bytes(8)));
        $redis->incr("n");
    """)
    known = replay(worker, "A B A B")
    started.unlink()
    assert replay(worker, "A B A B") == known
    assert sorted(started.read_text()) == ["A", "B"]


@pytest.mark.needs("php", "virtual-time")
def test_a_sleep_that_elapses_while_the_checker_is_busy_changes_nothing(php, monkeypatch):
    """A sleep of 1 ms ends by itself after 10 s of real time. Here it is ended early instead."""
    worker = php("""
        $redis->incr("n");
        usleep(1000);
        $redis->set("ms", (new DateTime())->format("v"));
    """)
    resume, delayed = Controller.resume, []

    def resume_then_stall(controller, reply, now_ms):
        act = resume(controller, reply, now_ms)
        if isinstance(act.pending, Waiting) and not delayed:
            delayed.append(controller)
            clock.end_wait(controller.run.current_wait())
            while (wait := controller.run.current_wait()) is None or wait.kind != clock.POLL:
                time.sleep(0.01)
        return act

    monkeypatch.setattr(Controller, "resume", resume_then_stall)
    step = replay(worker, "A t A", workers="A").steps[-1]
    assert delayed
    assert (step.command, step.reply) == ("SET ms 001", "OK")
