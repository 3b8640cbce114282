"""The explanation of a failure, and its presentation in each format."""

import contextlib
import io
import re
import time

import pytest
import redis

from locklab import (
    explore,
    mutual_exclusion,
    only_the_owner_releases,
    replay,
    serializable,
    serializable_outcome,
)
from locklab.command.report import documents
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.middleware import Middleware
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration, render_preview, render_replay
from locklab.programs.call_stacks import Frame
from locklab.stores import mariadb, sqlite
from tests.project.source import ROOT

pytestmark = pytest.mark.slow


def shop(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE item (id INTEGER PRIMARY KEY, stock INT, name TEXT)",
        "INSERT INTO item VALUES (1, 1, 'a'), (2, 1, 'b')",
    )


def count(me, key="n"):
    me.redis.set("seen", me.redis.get("seen") or 1)  # a harmless race
    me.redis.set(key, int(me.redis.get(key) or 0) + 1)


def leased(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        with me.critical_section():
            me.redis.incr("n")
        me.redis.delete("lock")


def blind_writes(me):
    me.redis.set("x", me.name)
    me.redis.set("y", me.name)


def overwrite(me):
    [(stock,)] = me.shared.db.execute("SELECT stock FROM item WHERE id = ?", 1).rows
    me.shared.db.execute("SELECT stock FROM item WHERE id = ?", 2)  # another row
    me.shared.db.execute("UPDATE item SET stock = ? WHERE id = 1", stock + 1)


def check_then(query, expected, write):
    def worker(me):
        if me.shared.db.execute(query).rows == expected:
            me.shared.db.execute(write)

    return worker


INSERT = "INSERT INTO item (name) VALUES ('c')"
DECREMENT = "UPDATE item SET stock = stock - 1 WHERE id = 1"
oversell = check_then("SELECT stock FROM item WHERE id = 1", [(1,)], DECREMENT)
duplicate = check_then("SELECT id FROM item WHERE name = 'c'", [], INSERT)
over_quota = check_then("SELECT count(*) FROM item", [(2,)], INSERT)


@pytest.mark.parametrize(
    ("worker", "schedule", "check", "anomaly", "steps", "advice"),
    [
        (count, "ABABABAB", serializable, "lost update", {5, 6, 7, 8}, Advice.ATOMIC_REDIS),
        (overwrite, "AABBBA", serializable, "lost update", {1, 3, 5, 6}, Advice.INCREMENT),
        (oversell, "ABAB", serializable, "check-then-act", {1, 2, 3, 4}, Advice.CONDITIONAL_UPDATE),
        (duplicate, "ABAB", serializable, "check-then-act", {1, 2, 3, 4}, Advice.UNIQUE),
        (over_quota, "ABAB", serializable, "check-then-act", {1, 2, 3, 4}, Advice.PARENT_LOCK),
        (leased, "AtB", mutual_exclusion, "expired lease", {1, 2, 3}, Advice.FENCING),
        (leased, "AAtBA", only_the_owner_releases, "expired lease", {1, 3, 4, 5}, Advice.SAFE_LOCK),
        (leased, "AfB", mutual_exclusion, "", {1, 2, 3}, Advice.SERVER_FAILURE),
        (blind_writes, "ABBA", lambda final: "mixed", "", {1, 2, 3, 4}, Advice.CHECKLIST),
    ],
)
def test_an_anomaly_is_named_only_if_it_is_clear(worker, schedule, check, anomaly, steps, advice):
    found = diagnose(replay(worker, " ".join(schedule), check=check, setup=shop))
    assert (found.anomaly, found.steps, found.advice) == (anomaly, steps, advice)


@pytest.mark.parametrize(
    ("effect_first", "advice"), [(True, Advice.IDEMPOTENCY), (False, Advice.PARENT_LOCK)]
)
def test_only_an_effect_before_the_write_needs_an_idempotency_key(effect_first, advice):
    def book(me):
        actions = [lambda: me.shared.db.execute(INSERT), lambda: me.event("effect", key=me.name)]
        if me.shared.db.execute("SELECT count(*) FROM item").rows == [(2,)]:
            for action in reversed(actions) if effect_first else actions:
                action()

    assert diagnose(replay(book, "A B A B", check=serializable, setup=shop)).advice == advice


def test_a_token_refresh_needs_no_idempotency_key_if_only_the_row_shows_its_expiry():
    def refresh(me):
        if me.shared.db.execute("SELECT stock FROM item WHERE id = 1").rows == [(1,)]:
            me.event("effect", key="refresh")
            renew = "UPDATE item SET stock = stock - 1, name = ? + 3600"
            me.shared.db.execute(f"{renew} WHERE id = 1", int(time.time()))

    found = diagnose(replay(refresh, "A B A B", check=serializable, setup=shop))
    assert (found.anomaly, found.advice) == ("check-then-act", Advice.CHECKLIST)


def test_an_ignored_refusal_is_among_the_steps_shown():
    def sell(me):
        [(stock,)] = me.shared.db.execute("SELECT stock FROM item WHERE id = 1").rows
        if stock:
            me.shared.db.execute(f"{DECREMENT} AND stock > 0")
            me.redis.incr("sold")

    assert 4 in diagnose(replay(sell, "A B A B A B", check=serializable, setup=shop)).steps


def diagnosed(worker, schedule, setup=shop):
    return diagnose(replay(worker, " ".join(schedule), check=serializable, setup=setup))


def read_then(query, *writes, returns_it=False):
    """A worker that runs the statements that `writes` compute from the query's first value."""

    def worker(me):
        rows = me.shared.db.execute(query).rows
        value = rows[0][0] if rows else None
        for statement in filter(None, (write(value) for write in writes)):
            me.shared.db.execute(statement)
        return value if returns_it else None

    return worker


def set_stock(new):
    return lambda old: f"UPDATE item SET stock = {new(old)} WHERE id = 1"


def if_absent(statement):
    return lambda found: not found and statement


STOCK = "SELECT stock FROM item WHERE id = 1"
COUNT = "SELECT count(*) FROM item WHERE name = 'c'"
STAMPED = DECREMENT.replace(" WHERE", ", name = '2026-01-01 00:00:00' WHERE")
NEXT = "INSERT INTO item (stock) VALUES ({})"
FIXES = {
    "computed after a check": (
        read_then(STOCK, lambda n: n and set_stock(lambda n: n - 1)(n), lambda n: n and INSERT),
        Advice.CONDITIONAL_UPDATE,
    ),
    "decrement with a timestamp": (
        read_then(STOCK, lambda n: n and STAMPED),
        Advice.CONDITIONAL_UPDATE,
    ),
    "entry of a list": (
        read_then(
            "SELECT name = 'a,c' FROM item WHERE id = 1",
            if_absent("UPDATE item SET name = 'a,c' WHERE id = 1"),
            if_absent(INSERT),
        ),
        Advice.ROW_LOCK,
    ),
    "subtraction": (read_then(STOCK, set_stock(lambda n: n - 1)), Advice.ROW_LOCK),
    "product": (read_then(STOCK, set_stock(lambda n: n * 3)), Advice.ROW_LOCK),
    "cast": (read_then(STOCK, set_stock(lambda n: f"CAST({n * 3} AS INT)")), Advice.ROW_LOCK),
    "returned count": (
        read_then(STOCK, set_stock(lambda n: n + 1), returns_it=True),
        Advice.ROW_LOCK,
    ),
    "copied count": (read_then(STOCK, set_stock(lambda n: n + 1), NEXT.format), Advice.ROW_LOCK),
    "count": (read_then(COUNT, if_absent(INSERT)), Advice.UNIQUE_OR_QUOTA),
    "exists": (
        read_then("SELECT EXISTS(SELECT * FROM item WHERE name = 'c')", if_absent(INSERT)),
        Advice.UNIQUE,
    ),
    "several rows": (read_then(COUNT, if_absent(f"{INSERT}, ('c')")), Advice.PARENT_LOCK),
    "sum": (
        read_then(COUNT.replace("count(*)", "coalesce(sum(id), 0)"), if_absent(INSERT)),
        Advice.PARENT_LOCK,
    ),
    "further condition": (
        read_then(f"{COUNT} AND id BETWEEN 3 AND 9", if_absent(INSERT)),
        Advice.PARENT_LOCK,
    ),
    "highest number": (
        read_then("SELECT max(stock) FROM item", lambda n: NEXT.format(n + 1)),
        Advice.SEQUENCE,
    ),
}


@pytest.mark.parametrize(("worker", "advice"), FIXES.values(), ids=FIXES)
def test_the_fix_follows_from_what_a_serial_run_does(worker, advice):
    found = explore(worker, check=serializable, setup=shop, first=True)
    assert diagnose(found.counterexample.trace).advice == advice


def test_a_collision_of_generated_numbers_is_not_to_be_ignored():
    def setup(lab):
        shop(lab)
        lab.shared.db.execute("CREATE UNIQUE INDEX new ON item (stock) WHERE stock > 1")

    worker = read_then("SELECT count(*) FROM item", NEXT.format)
    assert diagnosed(worker, "ABAB", setup).advice == Advice.CHECKLIST


def test_no_script_is_suggested_for_a_serialized_value():
    def worker(me):
        me.redis.set("cart", f"{me.redis.get('cart')},{me.name}")

    found = diagnosed(worker, "ABAB")
    assert (found.anomaly, found.advice) == ("lost update", Advice.CHECKLIST)


@pytest.mark.parametrize(
    ("order", "lines", "is_blamed"),
    [
        (("hits", "work"), (1, 2), True),
        (("work", "hits"), (3, 2), False),
        (("hits", "work"), (2, 2), False),
    ],
    ids=["rate limiter", "session", "controller in a library"],
)
def test_middleware_is_blamed_only_for_what_it_writes_on_its_own(order, lines, is_blamed):
    def worker(me):
        for key in order:
            if key == "work":
                me.redis.incr(key)
            else:
                me.redis.set("hits", int(me.redis.get("hits") or 0) + 1)
                me.redis.set("timer[1]", 1)

    trace = replay(worker, "A B " * 4, check=serializable)
    writes, passes_on = (Frame("/vendor/Middleware/Limit.php", line) for line in lines)
    stacks = {
        step.number: (Frame("/app.php", 1), passes_on) if "work" in step.command else (writes,)
        for step in trace.steps
    }
    middleware = Middleware.at_fault(trace, stacks)
    assert bool(middleware) == is_blamed
    if middleware:
        assert (middleware.name, len(middleware.patterns)) == ("Limit", 2)
        check = serializable.ignoring(*middleware.patterns)
        result = explore(worker, check=check)
        assert (result.verdict, result.unmatched_patterns) == ("holds within bounds", ())


def test_the_excerpt_of_a_differing_read_shows_no_part_of_a_secret():
    secret = "$2y$12$" + "Qx7Lm2Zp9Rt4Vb6Nc8Kd3Hf5Jg1Ws0Ya2Ue4Io6Pl8MtVjZNlmqJQ"

    def spend(me):
        user = me.redis.get("user")
        me.redis.set("user", f"{user[:-1]}{int(user[-1]) - 1}")

    def setup(lab):
        lab.redis.set("user", f"{'Mia ' * 30}{secret} 5")

    found = diagnose(replay(spend, "A B A B", setup=setup, check=serializable))
    assert "would return" in str(found.divergence) and secret[-8:] not in str(found.divergence)


def test_without_an_anomaly_the_report_opens_with_the_differing_read():
    def publish(me):
        me.redis.set("x", 1)
        me.redis.set("y", 1)

    def copy(me):
        me.redis.set("copy", f"{me.redis.get('x')} {me.redis.get('y')}")

    result = render_replay(replay({"A": publish, "B": copy}, "A B B B A", check=serializable))
    assert result.report.failure.cause == (
        'Differing read: B\'s GET (step 3) returned (nil), but would return "1" if A ran before B.'
        " It ran after A's SET x 1 (step 1) but before A's SET y 1 (step 5)."
    )
    assert result.data["differing_read"] == {"step": 3, "order": ["A", "B"], "serial_reply": '"1"'}
    assert {3, 5} <= set(result.data["conflicting_steps"]) and result.data["pattern"] is None


def test_no_read_is_blamed_if_all_of_them_match_a_serial_run():
    def worker(me):
        me.redis.get("x")
        blind_writes(me)

    assert diagnosed(worker, "AABBBA").divergence is None


def test_a_check_of_other_data_is_named_if_it_let_the_worker_do_more():
    def worker(me):
        if not any(me.redis.mget("old", "seen")):
            me.redis.set("seen", 1)
            me.shared.db.execute(DECREMENT)

    found = diagnosed(worker, "ABAABB")
    assert (found.anomaly, found.advice) == ("check-then-act", Advice.ATOMIC_REDIS)
    assert found.divergence.step == 2 and {1, 2} <= found.steps


def test_a_job_that_runs_before_the_commit_is_named_and_its_exception_is_shown():
    def order(me):
        me.shared.db.execute("BEGIN")
        me.shared.db.execute(INSERT)
        me.redis.rpush("jobs", 3)
        me.shared.db.execute("COMMIT")

    def job(me):
        if (
            me.redis.lpop("jobs")
            and not me.shared.db.execute("SELECT * FROM item WHERE id = 3").rows
        ):
            me.redis.set("failed", f"{'payload ' * 40}NotFoundException: no item{' frame' * 60}")

    trace = replay({"A": order, "B": job}, "A A A B B B A", check=serializable, setup=shop)
    result = render_replay(trace)
    assert (result.data["anomaly"], result.data["pattern"]) == (
        "job before commit",
        "dispatch_after_commit",
    )
    assert result.data["differing_read"]["step"] == 5
    assert re.search(r"NotFoundException:\s+no\s+item", result.text(Style()))


def test_a_duplicate_delivery_is_shown_without_the_errors_of_every_run():
    def stream(lab):
        lab.redis.xadd("events", {"points": 50})
        lab.redis.xgroup_create("events", "shop", 0)

    def consume(me):
        with contextlib.suppress(redis.ResponseError):
            me.redis.xgroup_create("events", "shop", 0)
        for position in ("0", ">"):
            for _, entries in me.redis.xreadgroup("shop", "consumer", {"events": position}):
                for entry_id, _ in entries:
                    me.redis.incrby("points", 50)
                    me.redis.xack("events", "shop", entry_id)
                    return

    trace = replay(consume, "A A A B B B B A A", check=serializable, setup=stream)
    found = diagnose(trace)
    assert (found.anomaly, found.steps) == ("duplicate delivery", {3, 5, 6, 8})
    assert "same consumer name" in found.explanation


def test_an_error_that_every_serial_run_gets_is_folded():
    def worker(me):
        with contextlib.suppress(redis.ResponseError):
            me.redis.rename("missing", "other")
        blind_writes(me)

    assert diagnosed(worker, "ABABBA").steps == {3, 4}


def calling(has_effect, has_lock):
    def worker(me):
        if has_lock:
            me.redis.set("mutex", me.name, nx=True)
        if me.shared.db.execute("SELECT stock FROM item WHERE id = 1").rows == [(1,)]:
            if has_effect:
                me.event("effect", key="call")
            me.shared.db.execute(DECREMENT)
        if has_lock:
            me.redis.delete("mutex")

    return worker


@pytest.mark.parametrize(
    ("workers", "schedule", "advice"),
    [
        ({"A": calling(True, False), "B": oversell}, "ABBA", Advice.CHECKLIST),
        ({"A": calling(True, True), "B": calling(True, False)}, "AABBAA", Advice.SAME_LOCK),
    ],
    ids=["only one effect", "bypassed lock"],
)
def test_an_idempotency_key_is_not_suggested_against_the_evidence(workers, schedule, advice):
    assert diagnosed(workers, schedule).advice == advice


def test_a_long_list_is_described_by_its_length():
    def enqueue(me):
        if not me.redis.get("queued"):
            me.redis.rpush("tasks", "first " * 10, "second " * 10)
            me.redis.set("queued", 1)

    trace = replay(enqueue, "A B A B A B", check=serializable)
    assert trace.broken.startswith("tasks has 4 items at the end, but would have 2 items if")


def leased_count(me):
    if me.redis.set("lock", me.name, nx=True, px=10_000):
        me.redis.set("n", int(me.redis.get("n") or 0) + 1)
        me.redis.delete("lock")


@pytest.mark.parametrize(
    ("first", "conclusion"),
    [
        (False, "The search found no violation without a pause."),
        (True, "Whether the code holds without a pause was not checked; use pauses=0."),
    ],
)
def test_the_report_says_how_long_the_pause_is_and_what_is_known_without_it(first, conclusion):
    result = render_exploration(explore(leased_count, check=serializable, first=first))
    [line] = [fact for fact in result.report.facts if fact.startswith("Pause")]
    assert re.fullmatch(rf"Pause: . stalls for 10 s \(step \d\)\. {conclusion}", line)


def test_the_report_says_if_the_pause_is_not_needed():
    def worker(me):
        me.redis.set("lock", me.name, px=100)
        count(me)

    assert explore(worker, check=serializable).fails_without_pause


@pytest.mark.needs("mariadb")
def test_an_expired_lease_is_named_before_the_deadlock_that_it_causes():
    def worker(me):
        if me.redis.set("lock", me.name, nx=True, px=100):
            me.shared.db.execute("BEGIN")
            for item in (1, 2) if me.name == "A" else (2, 1):
                me.shared.db.execute(f"UPDATE item SET stock = stock + 1 WHERE id = {item}")
            me.shared.db.execute("COMMIT")
            me.redis.delete("lock")

    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE item (id INT PRIMARY KEY, stock INT)",
            "INSERT INTO item VALUES (1, 1), (2, 1)",
        )

    trace = replay(worker, "A A A t B B B B A B B", check=serializable_outcome, setup=setup)
    found = diagnose(trace)
    assert (found.anomaly, found.advice, found.pause.ms) == ("expired lease", Advice.FENCING, 101)
    assert "aborted A's statement (step 9)" in found.explanation


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("is_locked", [True, False])
def test_a_row_lock_that_comes_after_the_snapshot_is_named(is_locked):
    def pay(me):
        db = me.shared.db
        db.execute("BEGIN")
        db.execute(f"SELECT * FROM payment WHERE payer = '{me.name}'")
        db.execute("SELECT id FROM invoice WHERE id = 1" + " FOR UPDATE" * is_locked)
        db.execute(f"INSERT INTO payment VALUES ('{me.name}')")
        paid = db.execute("SELECT COUNT(*) FROM payment").rows[0][0]
        db.execute(f"UPDATE invoice SET paid = {paid} WHERE id = 1")
        db.execute("COMMIT")

    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE invoice (id INT PRIMARY KEY, paid INT)",
            "CREATE TABLE payment (payer CHAR(1) PRIMARY KEY)",
            "INSERT INTO invoice VALUES (1, 0)",
        )

    found = diagnose(replay(pay, "A A B B B B B B B A A A A A", check=serializable, setup=setup))
    assert (found.anomaly == "stale snapshot") == is_locked
    assert ("(step 2), before it had the row lock (step 10)" in found.explanation) == is_locked


def test_a_sleep_is_not_a_pause():
    def slow(me):
        me.redis.set("lock", me.name, nx=True, px=100)
        with me.critical_section():
            time.sleep(1)
            me.redis.incr("n")

    found = diagnose(replay(slow, "A t B", check=mutual_exclusion))
    assert (found.anomaly, found.pause) == ("expired lease", None)


def test_all_advice_names_an_existing_pattern_and_chapter():
    assert all(advice.lines("Fix") and (ROOT / advice.chapter).is_file() for advice in Advice)


def lost_update(key="n"):
    return render_replay(replay(lambda me: count(me, key), "A B " * 4, check=serializable))


def test_other_steps_are_folded_unless_requested():
    result = lost_update()
    folded, full = result.text(Style()), result.text(Style(), all_steps=True)
    assert "  5  A  GET n" in folded and "GET seen" not in folded
    assert "  1  A  GET seen" in full and "* 5  A  GET n" in full


def test_an_early_counterexample_is_explained_and_folded():
    preview = render_preview(lost_update().trace)
    assert "Lost update" in preview and "GET seen" not in preview and "Fix" not in preview


def test_colour_does_not_affect_wrapping():
    result = lost_update()
    plain, coloured = result.text(Style(50)), result.text(Style(50, colour=True))
    assert coloured != plain == re.sub(r"\x1b\[[\d;]+m", "", coloured)
    assert [line for line in plain.splitlines() if len(line) > 50] in ([], [result.trace.call])


@pytest.mark.parametrize(
    ("is_terminal", "variables", "style"),
    [
        (True, {}, Style(60, True)),
        (True, {"NO_COLOR": "1"}, Style(60)),
        (True, {"TERM": "dumb"}, Style(60)),
        (False, {}, Style()),
    ],
)
def test_the_style_follows_the_terminal(monkeypatch, is_terminal, variables, style):
    defaults = {"COLUMNS": "60", "NO_COLOR": "", "TERM": "xterm"}
    for name, value in (defaults | variables).items():
        monkeypatch.setenv(name, value)
    stream = io.StringIO()
    stream.isatty = lambda: is_terminal
    assert Style.of(stream) == style


@pytest.mark.parametrize("render", [documents.as_html, documents.as_markdown])
def test_documents_have_the_same_content_and_escape_it(render):
    report = lost_update("<img>").report
    document = render(report, report.failure)
    for text in ("is 1 at the end", "Lost update", "4 steps of A", "GET seen", "Atomic Redis"):
        assert text in document
    assert "<img>" not in re.sub(r"(?s)```.*?```", "", document)


def test_a_pass_lists_facts_and_no_routine_notes():
    result = render_exploration(explore(lambda me: me.redis.incr("n"), check=serializable))
    _, facts = result.text(Style()).split("\n\n")
    labels = [line.partition(":")[0] for line in facts.splitlines()]
    assert labels == ["Invariant", "Result", "Not tried", "Data compared", "Servers"]


def test_no_redis_script_is_suggested_for_a_check_around_a_database_write():
    def worker(me):
        if not me.redis.get("done"):
            me.shared.db.execute("INSERT INTO item (stock, name) VALUES (1, 'c')")
            me.redis.set("done", 1)

    trace = replay(worker, "A B B B A A", setup=shop, check=serializable)
    assert diagnose(trace).anomaly == "check-then-act"
    assert diagnose(trace).advice == Advice.LOCK_UNTIL_SET
