"""The staged search of external programs, and its reductions for pauses."""

import pytest

from locklab import explore, replay, serializable_outcome
from locklab.command.replay_line import using_arguments
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.context_bounding import ContextBoundedSearch
from locklab.engine.search.time_use import TimeSurvey
from locklab.stores import mariadb
from tests.locklab.programs.conftest import PRELUDE

pytestmark = [pytest.mark.slow, pytest.mark.needs("php", "virtual-time")]

UNSAFE = '$n = $redis->get("n"); $redis->set("n", $n + 1);'
SAFE = '$redis->incr("n");'
BOOT = 'foreach (range(1, 2) as $i) { $redis->get("setting:$i"); $booted = microtime(true); }'
LOGIN = 'if ($redis->get("login") < time()) exit;'
SQL = (
    PRELUDE
    + """
$db = new PDO(
    "mysql:host=" . getenv("DB_HOST") . ";port=" . getenv("DB_PORT") . ";dbname="
        . getenv("DB_DATABASE"),
    getenv("DB_USERNAME"), getenv("DB_PASSWORD"), [PDO::ATTR_EMULATE_PREPARES => false]
);
function run($sql, ...$values) {
    ($statement = $GLOBALS["db"]->prepare($sql))->execute($values);
    return $statement;
}
function now() { return gmdate("Y-m-d H:i:s"); }
"""
)
START_S = 1_767_225_600


def log_in(lab):
    lab.redis.set("login", START_S + 7_200)


def with_dates(lab):
    lab.redis.set("sale", f"{START_S + 60} {START_S + 120}")


def check(worker, setup=with_dates, **bounds):
    bounds = {"start": START_S, "first": True, **bounds}
    return explore(worker, check=serializable_outcome, setup=setup, **bounds)


#: Programs in which only a pause makes WORK unsafe.
TIMED = {
    "a lease": 'if ($redis->set("lock", $name, ["nx", "ex" => 10])) { WORK $redis->del("lock"); }',
    "a timeout in the code": f"""
        $start = time();
        $redis->get("setting");
        if (time() - $start > 30) {{ WORK }} else {SAFE}""",
    "a window between two dates": f"""
        [$from, $to] = explode(" ", $redis->get("sale"));
        if ($from < time() && time() < $to) {{ WORK }} else {SAFE}""",
    "two stored times": f"""
        $redis->hSet("visits", $name, time());
        $times = $redis->hVals("visits");
        if (max($times) - min($times) > 30) {{ WORK }} else {SAFE}""",
}


@pytest.mark.parametrize("program", ["a timeout in the code", "a window between two dates"])
def test_coarse_clocks_find_what_exact_clocks_find(php, program):
    worker = php(TIMED[program].replace("WORK", UNSAFE))
    coarse, exact = (check(worker, reductions=mode) for mode in ("auto", "off"))
    assert coarse.verdict == exact.verdict == "violated"
    assert coarse.without_pauses.holds and coarse.counterexample.confirmed


def test_coarse_clocks_find_a_race_between_two_stored_times(php):
    result = check(php(TIMED["two stored times"].replace("WORK", UNSAFE)))
    assert result.verdict == "violated"
    assert result.without_pauses.holds and result.counterexample.confirmed


def test_coarse_clocks_reach_the_same_outcomes_with_fewer_runs(php, monkeypatch):
    """The search with exact clocks tries every place for the pause."""
    outcomes = set()

    def record(checks, lab, servers=()):
        outcomes.add(lab.redis.get("order"))

    monkeypatch.setattr("locklab.engine.invariants.checks.Checks.finding_in", record)
    stamps = '$redis->set("seen:$name", time()); $booted = microtime(true);' * 2
    code = f'{BOOT} {LOGIN} {stamps} $redis->append("order", $name);'
    exact = check(php(code), log_in, reductions="off")
    expected = set(outcomes)
    outcomes.clear()
    coarse = check(php(code), log_in)
    assert coarse.verdict == exact.verdict == "holds within bounds"
    assert outcomes == expected and len(expected) == 5  # nobody, A, B, AB and BA
    assert coarse.pauses_reduced and coarse.program_runs < exact.program_runs


def test_an_expired_lease_is_found_without_the_experiments_for_coarse_clocks(php):
    worker = php(TIMED["a lease"].replace("WORK", UNSAFE + '$redis->set("at", time());'))
    first = check(worker, setup=None)
    assert str(first.counterexample.schedule) == "A A t B B B B B A A A"
    assert first.counterexample.confirmed and first.without_pauses.holds
    assert first.program_runs <= 25


def test_the_stage_with_pauses_does_not_repeat_the_longest_round_without(php, monkeypatch):
    rounds, run = [], ContextBoundedSearch._round
    monkeypatch.setattr(
        ContextBoundedSearch, "_round", lambda self, *how: rounds.append(how) or run(self, *how)
    )
    assert check(php(SAFE * 2), setup=None).verdict == "holds within bounds"
    assert rounds.count((2, False)) == 1 and (2, True) not in rounds


def test_a_bug_beside_a_lease_is_reported_without_a_pause(php):
    result = check(php(TIMED["a lease"].replace("WORK", UNSAFE) + UNSAFE), setup=None)
    assert result.verdict == "violated" and "t" not in str(result.counterexample.schedule)


def test_a_stored_time_that_nothing_reads_needs_no_pause(php):
    result = check(php(f'{SAFE} $redis->set("last", time());'), setup=None)
    assert result.verdict == "holds within bounds" and not result.time_passed


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "code",
    [
        # Within one second, the second UPDATE changes nothing.
        """if (run("SELECT paid FROM orders")->fetchColumn()) exit;
        if (run("UPDATE orders SET paid = 1, updated_at = ?", now())->rowCount()) $redis->incr("n");
        """,
        # The worker compares two dates in a binary reply, without reading its clock.
        f"""run("UPDATE orders SET paid = paid + 1, updated_at = ?", now());
        $order = run("SELECT * FROM orders")->fetch();
        if ($order["updated_at"] > $order["created_at"]) {{ {UNSAFE} }} else {SAFE}
        $redis->set("seen", time());""",
        # The date is compared only after it has been copied to another table.
        f"""run("UPDATE orders SET updated_at = ?", now());
        $order = run("SELECT updated_at, closed_at FROM orders")->fetch();
        run("INSERT INTO copies VALUES (?)", $order["updated_at"]);
        $late = run("SELECT count(*) FROM copies WHERE at > '2026-01-01 00:00:05'")->fetchColumn();
        if ($late) {{ {UNSAFE} }} else {SAFE}""",
    ],
    ids=["changed rows", "two columns", "copied date"],
)
def test_times_that_are_compared_get_a_pause(php, code):
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE orders (id INT PRIMARY KEY, paid INT, created_at DATETIME, updated_at "
            "DATETIME, closed_at DATETIME); CREATE TABLE copies (at DATETIME);"
            "INSERT INTO orders VALUES (1, 0, '2026-01-01 00:00:00', NULL, '9999-12-31')"
        )

    worker = php(code, SQL, database="db")
    found = check(worker, setup).counterexample
    added = found.trace.added_deadlines
    assert all(f"deadline={ms}" in found.trace.call for ms in added)
    again = replay(
        worker, found.schedule, setup=setup, check=serializable_outcome, deadline=added,
        start=START_S,
    )  # fmt: skip
    assert again.broken == found.reason


@pytest.mark.needs("mariadb")
def test_a_deadlock_does_not_make_a_stored_time_matter(php):
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE stock (id INT PRIMARY KEY, n INT, updated_at DATETIME);"
            "INSERT INTO stock VALUES (1, 9, NULL), (2, 9, NULL)"
        )

    code = """while (true) try {
        $db->exec("START TRANSACTION");
        foreach ($name == "A" ? [1, 2] : [2, 1] as $id)
            run("UPDATE stock SET n = n - 1, updated_at = ? WHERE id = ?", now(), $id);
        $db->exec("COMMIT");
        break;
    } catch (PDOException) {}"""
    results = [check(php(code, SQL, database="db"), setup, pauses=pauses) for pauses in (0, 1)]
    assert {result.verdict for result in results} == {"holds within bounds"}
    assert results[0].schedules == results[1].schedules


def setup_with_a_log(lab):
    lab.shared.db = mariadb(
        "CREATE TABLE orders (id INT PRIMARY KEY, paid INT, at DATETIME); CREATE TABLE runs "
        "(took DOUBLE); INSERT INTO orders VALUES (1, 0, NULL)"
    )


MEASURING = """
    $start = microtime(true);
    $id = $db->query("SELECT id FROM orders ORDER BY at")->fetchColumn();
    $db->exec("UPDATE orders SET paid = paid + 1, at = NOW() WHERE id = $id");
    $db->exec("INSERT INTO runs VALUES (" . round((microtime(true) - $start) * UNIT, 1) . ")");"""


@pytest.mark.needs("mariadb")
def test_a_stored_duration_that_nothing_reads_is_no_damage(php):
    result = check(php(MEASURING.replace("UNIT", "1000"), SQL, database="db"), setup_with_a_log)
    assert result.verdict == "holds within bounds"


@pytest.mark.needs("mariadb")
def test_a_stored_duration_that_is_read_gets_a_pause(php):
    code = f"""{MEASURING.replace("UNIT", "1")}
        if ($db->query("SELECT max(took) FROM runs")->fetchColumn() > 5) {{ {UNSAFE} }}"""
    assert check(php(code, SQL, database="db"), setup_with_a_log).verdict == "violated"


def test_an_early_deadline_does_not_use_up_the_pause(php):
    result = check(
        php(f"""
        $redis->set("probe", 1, ["px" => 1]);
        if ($redis->set("cooldown", 1, ["nx", "ex" => 60])) {{
            {UNSAFE} $redis->incr("runs");
        }}"""),
        setup=None,
    )
    assert result.verdict == "violated" and result.bounds.lasting
    assert "t t" in str(result.counterexample.schedule)


@pytest.mark.parametrize(
    ("code", "has_lock"),
    [
        (TIMED["a lease"].replace("WORK", SAFE), True),
        (f'{SAFE} $redis->setex("cache", 60, 1);', False),
    ],
    ids=["lease", "cache"],
)
def test_a_search_that_gives_up_begins_with_what_is_known(php, monkeypatch, code, has_lock):
    def out_of_time(*_):
        raise OutOfTime

    monkeypatch.setattr(TimeSurvey, "examine", out_of_time)
    monkeypatch.setattr("locklab.engine.progress.INITIAL_DELAY_S", 0)
    messages = []
    result = check(php(code), progress=messages.append, seconds_max=1_000)
    headline, next_step, *advice = str(result).partition("Invariant:")[0].splitlines()
    assert next_step.startswith("Next: Allow more time")
    assert result.verdict == "gave up"
    assert headline.endswith(
        "without pauses, the invariant holds, but the search with pauses gave up."
    )
    assert any("check=correct_lock" in line for line in advice) == has_lock
    assert ("pauses=0" in str(result)) != has_lock  # It would pass a lock that can expire.
    with using_arguments(["explore", "php job.php", "--pauses", "1"]):
        text = render_exploration(result, is_command=True).text(Style())
    assert ("explore 'php job.php' --pauses 0\n" in text) != has_lock
    assert messages[-1].startswith("No mistake found so far. Still to check: schedules with pauses")


@pytest.mark.parametrize(("key", "may_be_early"), [("unrelated", True), ("window", False)])
def test_late_workers_match_an_early_run_only_on_the_same_path(php, monkeypatch, key, may_be_early):
    idle_times, possible_results = set(), SerialExecutions.possible_results

    def record(serial, workers, now_ms):
        results = possible_results(serial, workers, now_ms)
        if (late := serial.options.late) and late.workers == workers == {"A", "B"}:
            idle_times.update(result.idle_ms for result in results)
        return results

    monkeypatch.setattr(SerialExecutions, "possible_results", record)
    worker = php('$redis->incr($redis->get("window") ? "inside" : "outside");')
    check(worker, lambda lab: lab.redis.set(key, 1, ex=5))
    assert idle_times and (0 in idle_times) == may_be_early


def test_a_pass_says_what_to_do_about_a_worker_that_fails_after_a_stall(php):
    code = f'$redis->setex("lease", 10, 1); {SAFE} if (!$redis->get("lease")) exit(1);'
    result = explore(php(code), check=lambda lab: None if lab.redis.get("n") else "no count")
    assert result.verdict == "holds within bounds"
    assert "handles the error. To see whether a stall causes it, use pauses=0." in str(result)


@pytest.mark.parametrize(
    ("code", "pauses", "first_untried"),
    [
        (SAFE, 1, "lost replies"),
        (SAFE + '$redis->set("updated", time());', 1, "lost replies"),
        (f"$started = time(); {SAFE} if (time() - $started > 30) {{ {UNSAFE} }}", 1, "pauses"),
        (SAFE + '$redis->expire("n", 60);', 0, "pauses"),
    ],
    ids=["no clock", "stored time", "timeout in the code", "TTL without pauses"],
)
def test_pauses_are_listed_as_not_tried_only_if_they_may_matter(php, code, pauses, first_untried):
    result = explore(php(code), check=serializable_outcome, pauses=pauses)
    assert f"Not tried: {first_untried}, " in str(result)
