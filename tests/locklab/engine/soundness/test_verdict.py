"""The verdict is "holds" only if the invariant was actually exercised."""

import threading

import pytest
import redis

from locklab import (
    assert_holds,
    explore,
    freed_after_crash,
    mutual_exclusion,
    no_lost_update,
    only_the_owner_releases,
    replay,
    serializable,
)
from locklab.engine.model.errors import LabkitBug, LabkitError
from locklab.engine.redis.store import FakeRedis
from locklab.stores import sqlite


def full(lab):
    lab.redis.set("stock", 5)


def takes(me):
    return me.redis.set("lock", me.name, nx=True, px=100)


def sells(me):
    me.redis.decr("stock")


def job(take=takes, work=sells):
    """A lock whose parts can be exchanged."""

    def worker(me):
        if not take(me):
            return "busy"
        with me.critical_section():
            work(me)
        me.redis.delete("lock")
        return "done"

    return worker


def stock_is_right(lab):
    sold = list(lab.returned.values()).count("done")
    return None if int(lab.redis.get("stock")) == 5 - sold else "the stock is wrong"


# -- Bugs in a worker ------------------------------------------------------------------------------


@pytest.mark.parametrize("check", [mutual_exclusion, stock_is_right])
@pytest.mark.parametrize(
    ("worker", "cause"),
    [
        (job(lambda me: me.redis.sett("lock", 1)), "Worker A failed in every schedule: Attrib"),
        (job(lambda me: me.redis.set("lock", 1, px=0.1)), "Worker A failed in every schedule:"),
        (job(work=lambda me: me.redis.decrease("stock")), "Every worker that entered the critical"),
        (
            job(lambda me: me.redis.get("a key that nobody sets")),
            "The invariant was not exercised: ",
        ),
        ({"A": job(), "B": lambda me: stok}, "Worker B failed in every schedule: NameError"),  # noqa: F821
    ],
)
def test_a_worker_that_always_fails_is_undecided(worker, cause, check):
    found = explore(worker, check=check, setup=full, pauses=0)
    assert found.verdict == "undecided"
    assert found.undecided.startswith(cause)
    assert str(found).startswith(f"UNDECIDED: {cause}")
    with pytest.raises(AssertionError, match="UNDECIDED"):
        assert_holds(worker, check=check, setup=full, pauses=0)


def test_failing_only_on_a_busy_lock_is_accepted():
    def impatient(me):
        if job()(me) == "busy":
            raise TimeoutError("somebody else has the lock")

    found = explore(impatient, check=mutual_exclusion, setup=full, pauses=0)
    assert found.verdict == "holds within bounds" and found.raised


# -- Invariants that were not exercised ------------------------------------------------------------


def only_a(me):
    return me.name == "A" and takes(me)


def reads(me):
    me.redis.get("stock")


@pytest.mark.parametrize(
    ("check", "worker", "cause"),
    [
        (mutual_exclusion, job(only_a), "worker B never entered the critical section"),
        (only_the_owner_releases.on("lokc"), job(), "no worker removed a key matching lokc"),
        (freed_after_crash, job(), 'no worker crashed. To try a crash, add faults="!"'),
        (no_lost_update, reads, "no worker set a key"),
        (lambda lab: None, reads, "no worker changed any data"),
    ],
)
def test_a_vacuous_invariant_reports_its_unmet_need(check, worker, cause):
    found = explore(worker, check=check, setup=full, pauses=0)
    assert found.undecided.startswith(f"The invariant was not exercised: {cause}")


def test_an_empty_critical_section_is_undecided():
    found = explore(job(work=lambda me: None), check=mutual_exclusion, pauses=0)
    assert found.undecided.startswith("The critical section contains no command or sleep")


def test_releasing_an_occupied_lock_suggests_an_extra_worker():
    def frees_in_any_case(me):
        try:
            if me.redis.setnx("lock", me.name):
                with me.critical_section():
                    sells(me)
        finally:
            me.redis.delete("lock")

    found = explore(frees_in_any_case, check=mutual_exclusion, setup=full)
    assert found.undecided.startswith("A worker released the lock while another")
    assert found.undecided.endswith('workers="ABC".')
    found = explore(frees_in_any_case, check=mutual_exclusion, setup=full, workers="ABC")
    assert found.verdict == "violated"


def queues(gives_up):
    """The first in the list is the one inside. Who does not get in takes an entry with him."""

    def worker(me):
        me.redis.rpush("queue", me.name)
        if me.redis.lindex("queue", 0) == me.name:
            with me.critical_section():
                sells(me)
            me.redis.lpop("queue")
        else:
            gives_up(me)

    return worker


def serves(me):
    """The same with numbers: who gives up calls the next one."""
    number = me.redis.incr("next")
    if int(me.redis.get("served") or 0) + 1 == number:
        with me.critical_section():
            sells(me)
    me.redis.incr("served")


def queues_in_sql(me):
    """The first row is the one inside; who does not get in takes away a row, too."""
    me.shared.db.execute("INSERT INTO queue (who) VALUES (?)", me.name)
    if me.shared.db.execute("SELECT who FROM queue ORDER BY id LIMIT 1").value == me.name:
        with me.critical_section():
            sells(me)
    me.shared.db.execute("DELETE FROM queue WHERE id = (SELECT min(id) FROM queue)")


def rows(lab):
    full(lab)
    lab.shared.db = sqlite("CREATE TABLE queue (id INTEGER PRIMARY KEY AUTOINCREMENT, who text)")


def pops_in_a_script(me):
    me.redis.eval("return redis.call('lpop', KEYS[1])", 1, "queue")


def looks_again(me):
    """Who has looked in vain three times takes away an entry, while the first one still works."""
    me.redis.rpush("queue", me.name)
    for _ in range(3):
        if me.redis.lindex("queue", 0) == me.name:
            with me.critical_section():
                sells(me)
            break
        me.sleep(0.1)
    me.redis.lpop("queue")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("worker", "schedule"),
    [
        (queues(lambda me: me.redis.lpop("queue")), "A A B C C C B"),
        (queues(pops_in_a_script), "A A B C C C B"),
        (queues_in_sql, "A A B C C C B"),
        (serves, "A A B C C C B"),
    ],
)
def test_removing_another_workers_entry_admits_a_third_worker(worker, schedule):
    found = explore(worker, check=mutual_exclusion, setup=rows, pauses=0)
    assert found.undecided == (
        f"With one more worker, the invariant is violated by {schedule}. Try one more worker: "
        'workers="ABC".'
    )
    found = explore(worker, check=mutual_exclusion, setup=rows, pauses=0, workers="ABC")
    assert str(found.counterexample.schedule) == schedule


def test_a_long_pause_outlasts_three_retries():
    found = explore(looks_again, check=mutual_exclusion, setup=full)
    assert found.undecided == (
        "With one more worker, the invariant is violated by A A B C C t C t C t C B. Try one more "
        'worker: workers="ABC", pauses=3.'
    )


def test_removing_only_the_workers_own_entry_holds():
    worker = queues(lambda me: me.redis.lrem("queue", 1, me.name))
    found = explore(worker, check=mutual_exclusion, setup=full, pauses=0)
    assert found.verdict == "holds within bounds"


def test_a_lease_that_never_expired_is_undecided():
    def behind_a_gate(me):
        return None if me.redis.exists("gate") else job()(me)

    def gate(lab):
        full(lab)
        lab.redis.set("gate", 1, px=50)

    found = explore(behind_a_gate, check=only_the_owner_releases, setup=gate)
    assert found.undecided.startswith("lock never expired while a worker was using it")
    assert "pauses=2" in found.undecided
    found = explore(behind_a_gate, check=only_the_owner_releases, setup=gate, pauses=2)
    assert found.verdict == "violated"


def renewed_beside_the_work(me):
    over = threading.Event()

    def renew():
        while not over.wait(3):
            me.redis.pexpire("lock", 10_000)

    if me.redis.set("lock", me.name, nx=True, px=10_000):
        thread = threading.Thread(target=renew)
        thread.start()
        with me.critical_section():
            me.redis.get("figures")
            me.sleep(4)
        over.set()
        thread.join()
        me.redis.delete("lock")


def test_a_pause_extends_until_the_lease_expires_in_the_section():
    """With a single `t`, the lease expires only after its holder has left the critical section."""
    found = explore(renewed_beside_the_work, check=mutual_exclusion)
    assert (str(found.counterexample.schedule), found.bounds.lasting) == ("A t t B", True)
    assert "1 long pause" in str(found)


def test_another_key_that_expires_first_does_not_end_a_pause():
    def worker(me):
        me.redis.set("seen", 1, px=50)
        if me.redis.set("lock", me.name, nx=True, px=100):
            with me.critical_section():
                me.sleep(0.06)

    found = explore(worker, check=mutual_exclusion, faults="-")
    assert found.undecided == (
        "With a longer pause, the invariant is violated by A A- t A t B B. Add pauses: pauses=2."
    )
    assert explore(worker, check=mutual_exclusion, faults="-", pauses=2).verdict == "violated"


def test_a_late_start_costs_no_pause():
    """The violation needs only one pause, of the worker that should renew its lease."""

    def renews(me):
        if me.redis.set("lock", me.name, nx=True, px=2_000):
            with me.critical_section():
                me.sleep(1)
                me.redis.pexpire("lock", 2_000)
                me.sleep(1)
                sells(me)
            me.redis.delete("lock")

    found = explore(renews, check=mutual_exclusion, setup=full)
    assert "With a longer pause, the invariant is violated by A t t B. Add" in found.undecided


def updates(me):
    db = me.shared.db
    ((stock, version),) = db.execute("SELECT n, version FROM item").rows
    return db.execute(
        "UPDATE item SET n = ?, version = version + 1 WHERE version = ?", stock - 1, version
    ).rowcount


def watches(me):
    with me.redis.pipeline() as pipeline:
        pipeline.watch("stock")
        stock = int(pipeline.get("stock"))
        pipeline.multi()
        pipeline.set("stock", stock - 1)
        try:
            return pipeline.execute()
        except redis.WatchError:
            return None


def compares(me):
    stock = int(me.redis.get("stock"))
    return me.redis.eval(
        "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end "
        "redis.call('SET', KEYS[1], ARGV[2]) return 1",
        1,
        "stock",
        stock,
        stock - 1,
    )


def compares_and_drops_the_reply(me):
    stock = int(me.redis.get("stock"))
    me.redis.eval(
        "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end "
        "redis.call('SET', KEYS[1], ARGV[2]) return 1",
        1,
        "stock",
        stock,
        stock - 1,
    )


@pytest.mark.slow
@pytest.mark.parametrize("returns", [False, True])
@pytest.mark.parametrize("looks", [False, True])
@pytest.mark.parametrize("write", [updates, watches, compares, compares_and_drops_the_reply])
def test_ignoring_a_rejected_write_is_undecided(write, looks, returns):
    looks = looks and write is not compares_and_drops_the_reply

    def sell(me):
        done = write(me)
        result = "busy" if looks and not done else "sold"
        return result if returns else me.event(result)

    def item(lab):
        full(lab)
        lab.shared.db = sqlite(
            "CREATE TABLE item (id int PRIMARY KEY, n int, version int)",
            "INSERT INTO item VALUES (1, 5, 1)",
        )

    found = explore(sell, check=serializable, setup=item)
    assert found.verdict == ("holds within bounds" if looks else "undecided")
    assert looks or found.cause.reason == ("work_missing" if returns else "ignored_failure")


def test_an_unbounded_retry_is_reported_when_the_search_gives_up():
    def worker(me):
        while not me.redis.set("lock", me.token(), nx=True):
            me.sleep(0.1)
        me.redis.delete("lock")

    found = explore(worker, check=only_the_owner_releases, faults="!", moves_max=40)
    assert (found.verdict, found.stopped) == ("gave up", "moves_max=40")
    assert 'may repeat "SET lock ' in str(found.retry_loop) and found.retry_loop.problem in str(
        found
    )


def test_a_waiter_that_never_reads_again_is_named():
    def worker(me):
        is_busy = not me.redis.set("lock", me.name, nx=True)
        while is_busy:
            me.sleep(0.1)
        me.redis.delete("lock")

    found = explore(worker, check=only_the_owner_releases, moves_max=40, reductions="off")
    assert found.verdict == "gave up" and found.retry_loop.reason == "endless_sleep"
    assert 'After "SET lock ' in str(found.retry_loop)


@pytest.mark.slow
def test_a_loop_that_was_seen_to_end_is_not_a_retry_loop(monkeypatch):
    monkeypatch.setattr("locklab.engine.soundness.unbounded_retries._WINDOW", 4)

    def worker(me):
        for _ in range(6):
            me.redis.incr("count")

    found = explore(worker, check=lambda lab: None, first=True, states_max=300, reductions="off")
    assert (found.verdict, found.retry_loop) == ("gave up", None)


@pytest.mark.slow
def test_a_loop_over_different_items_is_not_a_retry_loop():
    def worker(me):
        for item in range(20):
            me.redis.incr(f"stock:{item}")

    found = explore(worker, check=serializable, moves_max=14, pauses=0)
    assert (found.verdict, found.retry_loop) == ("gave up", None)


# -- Errors in the checker -------------------------------------------------------------------------


def careless(call):
    """A worker that goes on, whatever goes wrong."""

    def worker(me):
        me.redis.incr("n")
        try:
            call(me)
        except Exception:
            return me.redis.incr("errors")

    return worker


def sends(*words):
    return lambda me: me.redis.execute_command(*words)


@pytest.mark.parametrize(
    ("call", "cause"),
    [
        (sends("WAIT", 1, 0), "WAIT blocks the connection"),  # rejected by the server
        (sends("CLIENT", "KILL", "TYPE", "normal"), "CLIENT KILL is not modelled"),  # connection
        (sends("MULTI"), "A MULTI must be sent together with its EXEC"),
        (lambda me: me.client(health_check_interval=1), "health_check_interval is not modelled"),
    ],
)
def test_an_unsupported_feature_is_undecided_even_if_caught(call, cause):
    found = explore(careless(call), check=lambda lab: None)
    assert found.verdict == "undecided" and not found.exact and not found.raised
    assert str(found).startswith(f"UNDECIDED: {cause}")


def test_a_usage_error_is_raised_even_if_caught():
    with pytest.raises(LabkitError, match='There is no resource "bank" here'):
        explore(careless(lambda me: me.shared.bank), check=lambda lab: None)


def test_an_unsupported_socket_method_is_reported():
    def newer(me):
        me.redis.incr("n")
        connection = me.redis.connection_pool.get_connection()
        assert not hasattr(connection._sock, "nothing that a socket has")
        return connection._sock.getpeername()

    found = explore(careless(newer), check=lambda lab: None)
    assert found.undecided.startswith("The client uses socket.getpeername, which Lock Lab's Worker")


def test_a_simulator_bug_is_not_blamed_on_the_worker(monkeypatch):
    def fails(self, command, now_ms):
        raise AttributeError("no such thing")

    monkeypatch.setattr(FakeRedis, "execute", fails)
    found = explore(sells, check=lambda lab: None)
    assert found.verdict == "undecided" and "AttributeError: no such thing" in found.undecided
    with pytest.raises(LabkitBug, match="AttributeError: no such thing"):
        replay(sells, "A", workers="A")


def test_a_counterexample_survives_a_later_simulation_error():
    def enters(me):
        me.redis.incr("n")
        with me.critical_section():
            me.redis.incr("n")

    def waits(me):
        me.redis.incr("n")
        me.redis.incr("n")
        me.redis.execute_command("WAIT", 1, 0)

    found = explore({"A": waits, "B": enters, "C": enters}, check=mutual_exclusion)
    assert (found.verdict, str(found.counterexample.schedule)) == ("violated", "B C")
    assert not found.exact
    assert "The search ended early: WAIT blocks the connection" in str(found)


# -- Worker exceptions -----------------------------------------------------------------------------


def test_equal_errors_with_different_causes_are_distinct_outcomes():
    """Both raise the same error, and only its `__context__` shows which worker came second."""

    def counts(me):
        late = me.redis.incr("n") > 1
        try:
            if late:
                raise KeyError("the cause")
            raise ValueError("another cause")
        except LookupError:
            raise TimeoutError("no answer")  # noqa: B904
        except ValueError:
            raise TimeoutError("no answer")  # noqa: B904

    def a_was_first(lab):
        return "A was late" if isinstance(lab.outcome["A"].error.__context__, KeyError) else None

    found = explore(counts, check=a_was_first, pauses=0)
    assert (found.violating, found.schedules) == (1, 2)
    assert str(found.counterexample.schedule) == "B A"


def test_a_lock_that_always_raises_for_its_holder_is_undecided():
    """The check is not fooled by the other worker's normal return or by the deleted key."""

    def worker(me):
        if me.redis.set("lock", me.token(), nx=True, px=100):
            me.redis.delete("lock")
            raise RuntimeError("the timer has not begun")

    found = explore(worker, check=only_the_owner_releases, pauses=0)
    assert found.verdict == "undecided"
    assert found.undecided.endswith(
        "even when it runs alone: RuntimeError: the timer has not begun."
    )
