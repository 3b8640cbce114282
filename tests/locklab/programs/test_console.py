"""`locklab explore`: invariants, exit codes and output formats."""

import json
import socket

import pytest

from locklab import explore, serializable
from locklab.command.invariants import INVARIANTS
from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)

LOCK = """
if (!$redis->set("lock", $name, ["nx", "px" => 100])) exit(0);
echo "labkit: enter\\n";
$redis->decr("stock");
echo "labkit: leave\\n";
$redis->del("lock");
"""


@pytest.fixture
def explored(typed, php):  # noqa: F811
    php(LOCK)
    return lambda *more: typed(["explore", "--worker", "php worker.php", "--set", "stock=5", *more])


EXIT_CODES = {
    "mutual-exclusion": 1,
    "only-the-owner-releases:lock": 1,
    "only-the-owner-releases:lokc": 2,  # no worker releases this key
    "no-key-without-ttl:lock": 0,
    "no-key-without-ttl:lokc": 2,
    "no-lost-update:stok": 2,
    "no-lost-update:stock": 0,  # DECR is atomic
    "freed-after-crash:lock": 2,  # no crashes are injected
    "final:lock=": 0,
    "final:st*=": 1,  # stock still exists
    "no-stale-write": 2,  # no worker prints "labkit: accepted"
    "no-key-without-ttl:st*": 1,
    "final:stock=3": 1,  # a worker that finds the lock held exits
    "at-most:2": 2,  # there are only two workers
    "at-most:1": 1,
    "at-most:1, given-back": 1,
    "mutual_exclusion": 1,
    "no-key-without-ttl: lock": 0,
}


def lock(me):
    """What LOCK does."""
    if me.redis.set("lock", me.name, nx=True, px=100):
        with me.critical_section():
            me.redis.decr("stock")
        me.redis.delete("lock")


def test_the_invariant_determines_the_exit_code(explored, monkeypatch):
    """A function replaces the program, which would otherwise be started hundreds of times."""
    monkeypatch.setattr("locklab.command.workers.process", lambda *_, **options: lock)
    assert {rule: explored("--check", rule)[1] for rule in EXIT_CODES} == EXIT_CODES


def test_the_default_invariant_is_serializability(explored, php):
    php('$redis->set("stock", $redis->get("stock") - 1);')
    output, code = explored()
    assert "stock is 4 at the end, but would be 3 if the workers ran one at a time" in output.out
    assert code == 1


def test_json_and_html_output_and_the_replay_command(explored, tmp_path):
    found, code = explored("--first", "--check", "mutual-exclusion", "--json", "--html=lock.html")
    result = json.loads(found.out)
    assert (result["verdict"], result["exit_code"], code) == ("violated", 1, 1)
    assert result["counterexample"]["schedule"] == "A t B"
    assert result["counterexample"]["replay"].endswith("--check mutual-exclusion --replay 'A t B'")
    assert "<svg" in (tmp_path / "lock.html").read_text("utf-8")
    again, code = explored("--check", "mutual-exclusion", "--replay", "A t B")
    assert "A and B are both in the critical section" in again.out and code == 1


def test_an_incomplete_search_is_undecided(explored, php):
    assert explored("--check", "mutual-exclusion", "--pauses", "0", "--seconds", "0")[1] == 2


NEVER_INSIDE = "The invariant was not exercised: worker A never entered the critical section"
FAILS = LOCK.replace(', "px" => 100', "") + "nothing();"
OLD_LOCK = """
$end = (string) (time() + 10);
if (!$redis->setNx("lock", $end)) {
    if ($redis->get("lock") >= time() || $redis->getSet("lock", $end) >= time()) exit(0);
}
echo "labkit: enter\n";
$redis->decr("stock");
echo "labkit: leave\n";
"""
#: Stores the start of the lease. Its duration appears only in the code.
SINCE = OLD_LOCK.replace("time() + 10", "time()").replace(">= time()", ">= time() - 10")


SECTION = 'echo "labkit: enter\\n"; $redis->decr("stock"); echo "labkit: leave\\n";'
FOR_EVER = '$redis->set("seen", time()); if (!$redis->setNx("lock", $name)) exit(0);' + SECTION
ONLY_IN_CODE = 'if ($redis->incr("turn") > 1 && time() < 1767225620) exit(0);' + SECTION


@pytest.mark.parametrize(
    ("code", "reason"),
    [
        ('$redis->incr("n");', NEVER_INSIDE),
        (f"ob_start(); {LOCK}", "The critical section contains no command or sleep"),
        (f'if ($name == "B") $redis->incr("n"); else {{ {LOCK} }}', NEVER_INSIDE.replace("A", "B")),
        (FAILS, "Every worker that entered the critical section failed: ExitCode: 255, PHP"),
    ],
)
def test_an_unexercised_invariant_is_undecided(explored, php, code, reason):
    php(code)
    output, exit_code = explored("--check", "mutual-exclusion")
    assert (f"UNDECIDED: {reason}" in output.out, exit_code) == (True, 2), output.out
    assert ("Nothing expired" in output.out) == (code == FAILS)


def test_a_timestamp_is_a_doubt_only_if_its_use_is_not_examined(explored, php):
    php(FOR_EVER)
    assert explored("--check", "mutual-exclusion")[1] == 0
    output, exit_code = explored("--check", "mutual-exclusion", "--faults", "!")
    assert "contains a timestamp, but time never passed" in output.out and exit_code == 2
    assert "Nothing expired" in output.out


def test_deadline_advances_time_to_an_expiry_known_only_to_the_code(explored, php):
    php(ONLY_IN_CODE)
    output, code = explored(
        "--check", "mutual-exclusion", "--deadline", "5", "--deadline", "20001", "--pauses", "2"
    )
    assert "A and B are both in the critical section" in output.out and code == 1


@pytest.mark.parametrize("code", [OLD_LOCK, SINCE], ids=["end", "beginning"])
def test_time_advances_past_a_lease_expiry_stored_in_a_value(explored, php, code):
    php(code)
    output, exit_code = explored("--check", "mutual-exclusion")
    assert "the timestamp in lock has passed" in output.out and exit_code == 1


ANOTHER_KEY = '$redis->set("visits", 1, ["px" => 50]);'


@pytest.mark.parametrize(
    ("code", "more", "output"),
    [
        (ANOTHER_KEY + LOCK, [], "A's DEL lock deleted a lock held by B"),
        (f"$redis->select(1); {LOCK}", [], "A's DEL lock deleted a lock held by B"),
        (f"$name = getmypid(); {LOCK}", ["--pauses", "0"], "its process ID alone"),
    ],
)
def test_an_unsafe_release_is_reported_in_cases_that_could_hide_it(
    explored, php, code, more, output
):
    """Another key expires first, the lock is in database 1, or the token is only a process ID."""
    php(code)
    assert output in explored("--check", "only-the-owner-releases", *more)[0].out


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (
            ["--check", "exclusion"],
            '--check "exclusion" is not a known invariant. Choose from: mutual-exclusion, ',
        ),
        (["--sql", "none.sql"], "--sql none.sql: No such file or directory. Specify a file with"),
        (["--check", "final:stock"], "write KEY=VALUE, such as balance=100"),
        (["--set", " = 5"], "write KEY=VALUE, such as balance=100"),
        (["--check", "at-most:0"], "must be an integer, 1 or more"),
        (["--check", "at-most"], "at-most:NUMBER"),
        (["--worker", "php other.php"], "With several programs, assign each to a worker"),
        (["--html", "none/lock.html"], "there is no folder none"),
        (
            ["--check", "mutual-exclusion", "--faults", "lost"],
            '"l" is not a failure type. Choose from',
        ),
        (["--nothing"], "unrecognized arguments: --nothing. All options: "),
        (["--slq=schema.sql"], "unrecognized arguments: --slq=schema.sql. Did you mean --sql? All"),
        (
            ["--workers", "AA"],
            '"AA" is not a valid list of workers. Use a different capital letter',
        ),
        (["--workers", "2"], '"2" is not a valid list of workers'),
        (["--check", "mutual-exclusion", "--replay", "A X"], "there is no worker X"),
    ],
)
def test_invalid_options_give_an_error_message(explored, words, message):
    output, code = explored(*words)
    assert (message in output.err, code) == (True, 3), output.err


def test_two_programs_cannot_share_a_worker_name(explored, typed):  # noqa: F811
    output, code = typed(["explore", "A=php worker.php", "A=php worker.php"])
    assert '"AA" is not a valid list of workers' in output.err and code == 3


@pytest.mark.parametrize("first", ["", "$redis->incr('n');"], ids=["at once", "after a command"])
def test_a_program_without_a_database_gets_a_hint(explored, php, first):
    php(f"{first} new PDO('mysql:unix_socket=/no/such.sock');")
    output, code = explored()
    assert "To give the program a database, add --sql schema.sql." in output.out + output.err
    assert code == (2 if first else 3)


HOLDS_IN_REDIS = """
if (!$redis->set("lock", $name, ["nx", "px" => 100])) exit(0);
%s
$redis->decr("stock");
"""


def test_an_unsimulated_database_is_undecided(explored, php, tmp_path):
    """The database is not reset, so each run sees the writes of earlier runs."""
    payment = '$db->exec("CREATE TABLE IF NOT EXISTS payment (id INT)");'
    php(HOLDS_IN_REDIS % f'$db = new PDO("sqlite:{tmp_path}/shop.db"); {payment}')
    output, code = explored("--pauses", "0")
    names = f"reset between runs: {tmp_path}/shop.db."
    assert names in output.out and code == 2
    output, code = explored("--check", "final:stock=5", "--pauses", "0")
    assert names in output.out and "--sql schema.sql. The program must" in output.out and code == 1


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize("way", ["unix", "tcp"])
def test_an_allowed_server_is_undecided_even_if_used_last(explored, php, tmp_path, way):
    with socket.socket(socket.AF_UNIX if way == "unix" else socket.AF_INET) as server:
        server.bind(f"{tmp_path}/queue.sock" if way == "unix" else ("127.0.0.1", 0))
        server.listen(1000)
        address = server.getsockname()
        if way == "tcp":
            address = f"127.0.0.1:{address[1]}"
        last = f'$db = stream_socket_client("{way}://{address}");'
        worker = php(HOLDS_IN_REDIS % "" + last, allow_connect=[address])
        if way == "tcp":
            output = str(explore(worker, check=serializable, pauses=0))
        else:
            output = explored("--pauses", "0", "--allow-connect", address)[0].out
    assert output.startswith("UNDECIDED: The program uses resources that Lock Lab does not")
    assert f"reset between runs: {address}." in output


@pytest.mark.needs("virtual-time")
def test_a_file_lock_is_undecided(php, tmp_path):
    lock = f'$f = fopen("{tmp_path}/job.lock", "c"); if (!flock($f, LOCK_EX | LOCK_NB)) exit(0);'
    worker = php(f'$redis->get("n"); {lock} $redis->set("n", $redis->get("n") + 1);')
    found = explore(worker, check=serializable, pauses=0)
    assert found.verdict == "undecided" and f"runs: {tmp_path}/job.lock." in found.undecided


@pytest.mark.needs("virtual-time")
def test_real_databases_are_blocked(explored, php, tmp_path):
    """Otherwise every run would connect to a database whose address is hard-coded."""
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(f"{tmp_path}/mysqld.sock")
        server.listen()
        php(HOLDS_IN_REDIS % f"$db = new PDO('mysql:unix_socket={tmp_path}/mysqld.sock');")
        output, code = explored()
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()
    assert f"tried to connect to {tmp_path}/mysqld.sock" in output.out
    assert code == 2


def test_spaces_around_an_equals_sign_are_ignored(explored):
    """A trailing space would change the key, and a leading one would make DECR fail."""
    found, code = explored("--set", "stock = 7", "--check", "final: stock = 5", "--pauses", "0")
    assert "stock is 6 at the end, not 5" in found.out and code == 1


def test_standard_invariants_have_command_line_names():
    assert {"mutual-exclusion", "no-lost-update", "every-waiter-ends"} <= INVARIANTS.keys()


#: Like Redlock libraries, this abandons a lock that took too long to acquire.
ONE_TRY = """
$start = microtime(true);
$taken = $redis->set("lock", $name, ["nx", "px" => 1000]);
if (!$taken || microtime(true) - $start > 0.9) exit(0);
echo "labkit: enter\\n";
$redis->decr("stock");
echo "labkit: leave\\n";
"""


def test_a_worker_can_start_after_another_workers_lease_expires(explored, php):
    """B abandons the lock if it read the clock before the pause, but not if it starts after it."""
    php(ONE_TRY)
    output, code = explored("--check", "mutual-exclusion")
    assert code == 1
    assert "FAILED: A and B are both in the critical section." in output.out
    assert "--replay 'A t B+ B'" in output.out
    assert "starts late" in output.out
