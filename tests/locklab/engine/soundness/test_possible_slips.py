"""What is usually a slip in a model makes a pass undecided, and is a note below a failure."""

from html import escape

import pytest

from locklab import correct_lock, explore, mutual_exclusion, process, serializable_outcome
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.model.possible_slips import OnlyLocksChanged, TruthTest
from locklab.engine.model.sql_errors import SqlError
from locklab.engine.model.verdict import Reason
from locklab.stores import mariadb, postgres, sqlite
from locklab.stores.sql_commands import Result

PLAIN = "PASSED: the invariant holds within bounds."
DOUBT = "UNDECIDED: The model may never reach the race, because"
SCHEMA = (
    "CREATE TABLE users (id INT PRIMARY KEY)",
    "CREATE TABLE seats (seat INT PRIMARY KEY, user_id INT NOT NULL CHECK (user_id > 0),"
    " FOREIGN KEY (user_id) REFERENCES users (id))",
    "INSERT INTO users VALUES (7)",
)
FIND = "SELECT 1 FROM seats"
SELL = "INSERT INTO seats VALUES (12, ?)"
RELEASE = 'if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end'
DATABASES = [
    sqlite,
    pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
    pytest.param(postgres, marks=pytest.mark.needs("postgresql")),
]


def anything(lab):
    return None


def search(worker, database=sqlite, check=anything, then=anything, **bounds):
    def setup(lab):
        lab.shared.db = database(*SCHEMA)
        then(lab)

    return explore(worker, setup=setup, check=check, **{"pauses": 0, **bounds})


def first_line(result):
    return str(result).splitlines()[0]


def locked(work, ttl=10):
    def worker(me):
        token = me.token()
        if me.redis.set("lock", token, nx=True, ex=ttl):
            try:
                work(me)
            finally:
                me.redis.eval(RELEASE, 1, "lock", token)

    return worker


def sell(me, user_id=7):
    try:
        me.shared.db.execute(SELL, user_id)
    except me.shared.db.IntegrityError:
        return "taken"


def only_look(me):
    me.shared.db.execute(FIND)


# -- The result of execute() is tested for truth ---------------------------------------------------


def with_if(me):
    if me.shared.db.execute(FIND):
        me.redis.incr("n")


def with_not(me):
    if not me.shared.db.execute(FIND):
        return
    me.redis.incr("n")


def with_bool(me):
    me.redis.incr("n", int(bool(me.shared.db.execute(FIND))))


def with_or(me):
    found = me.shared.db.execute(FIND)
    me.redis.incr("n", (found or None).rowcount + 1)


@pytest.mark.parametrize(
    ("worker", "line"),
    [
        (with_if, "if me.shared.db.execute(FIND):"),
        (with_not, "if not me.shared.db.execute(FIND):"),
        (with_bool, 'me.redis.incr("n", int(bool(me.shared.db.execute(FIND))))'),
        (with_or, 'me.redis.incr("n", (found or None).rowcount + 1)'),
    ],
)
def test_the_report_begins_with_the_line_that_tests_a_result(worker, line):
    result = search(worker, check=lambda lab: None if lab.redis.get("n") == "2" else "false")
    clause = f"the result of execute() is always true in `{line}`."
    assert first_line(result).startswith(f"{DOUBT} {clause} To see")
    assert escape(clause) in result._repr_html_()
    assert str(result).count("test its .rowcount") == 1


@pytest.mark.parametrize("role", ["check", "then"])
def test_so_does_a_test_in_the_invariant_or_the_setup(role):
    def has_a_seat(lab):
        assert lab.shared.db.execute(FIND)

    result = search(sell, **{role: has_a_seat})
    assert result.possible_slips == (TruthTest("assert lab.shared.db.execute(FIND)"),)
    assert first_line(search(sell)) == PLAIN  # The next search starts afresh.


def test_a_failure_has_it_under_its_headline():
    result = search(with_if, check=lambda lab: "wrong")
    note = "Check whether you intend that the result of execute() is always true in `if me."
    assert str(result).startswith(f"FAILED: wrong.\n{note}")
    assert note in " ".join(render_exploration(result).text(Style()).split())


def test_it_is_reported_even_if_the_source_is_unknown():
    worker = eval("lambda me: me.shared.db.execute('SELECT 1') and me.redis.incr('n')")
    assert "execute() is always true. " in first_line(search(worker))


def test_a_library_may_test_a_result_and_so_may_code_outside_a_search():
    in_library = eval(compile("lambda result: bool(result)", pytest.__file__, "eval"))
    result = search(lambda me: in_library(me.shared.db.execute(FIND)) and sell(me))
    assert first_line(result) == PLAIN
    assert Result()


def test_a_lock_keeps_its_own_conclusion_once_the_slip_is_accepted():
    assert first_line(search(locked(with_if), check=correct_lock)).startswith(f"{DOUBT} the result")
    result = search(locked(with_if), check=correct_lock, accept="model:truth-test")
    assert first_line(result).startswith("PASSED: lock keeps the workers apart")


def test_a_leftover_is_a_further_doubt():
    def counting(me):
        me.redis.incr("attempts")
        if not me.redis.set("lock", 1, nx=True, ex=10):
            return "busy"
        if me.shared.db.execute("SELECT id FROM users"):
            me.redis.incr("n")
        me.redis.delete("lock")

    result = search(counting, check=serializable_outcome)
    assert {each.reason for each in result.doubts} == {Reason.LEFTOVER, Reason.POSSIBLE_SLIP}
    assert "accept=['leftover:attempts']" in str(result)
    assert "accept=['model:truth-test']" in str(result)


# -- A worker violates a constraint even when it runs alone ----------------------------------------


@pytest.mark.parametrize("database", DATABASES)
def test_a_violation_when_alone_is_named_even_if_it_is_caught(database):
    result = search(lambda me: sell(me, {"A": 7, "B": None}[me.name]), database)
    assert first_line(result).startswith(
        f"{DOUBT} worker B violates a constraint in "
        "`me.shared.db.execute(SELL, user_id)` even when it runs alone."
    )
    assert "user_id" in str(result).partition("The database reported: ")[2]


def test_it_is_also_found_after_a_sleep_and_if_it_ends_the_worker():
    def sell_if_free(me):
        me.sleep(1)
        if not me.shared.db.execute(FIND).rows:
            me.shared.db.execute(SELL, {"A": 7, "B": -1}[me.name])

    result = search(locked(sell_if_free))
    assert result.cause.reason is Reason.POSSIBLE_SLIP
    assert [each.workers for each in result.possible_slips] == [("B",)]


def test_workers_that_violate_a_constraint_in_one_line_share_a_clause():
    def sell_to_nobody(me):
        me.redis.incr("attempts")
        sell(me, None)

    result = search(sell_to_nobody, check=lambda lab: None)
    assert "because each of the workers A and B violates a constraint in `" in first_line(result)
    assert str(result).count("The database reported") == 1


def test_a_violation_that_needs_another_worker_is_the_fix_at_work():
    assert first_line(search(sell)) == PLAIN


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        *((code, True) for code in ("1452/23000", "23P01", "3819/HY000", "1364/HY000")),
        *((code, False) for code in ("1213/40001", "40P01", "1205/HY000", "SQLITE_BUSY")),
    ],
)
def test_a_constraint_is_recognized_by_the_error_code(code, expected):
    assert SqlError("Error", code, "").violates_constraint == expected


def test_another_error_is_no_violation():
    def overflows(me):
        with pytest.raises(me.shared.db.OperationalError):
            me.shared.db.execute("SELECT abs(-9223372036854775808)")
        sell(me)

    assert first_line(search(overflows)) == PLAIN


# -- The workers change only their lock ------------------------------------------------------------


@pytest.mark.parametrize("ttl", [10, None])
def test_workers_that_change_only_their_lock_get_no_pass(ttl):
    result = search(locked(lambda me: print(only_look(me)), ttl))
    assert first_line(result).startswith(
        f"{DOUBT} the workers change nothing but their lock `lock`."
    )


@pytest.mark.parametrize("database", DATABASES[1:])
def test_a_write_without_a_commit_changes_nothing(database):
    def forgetful(me):
        me.shared.db.execute("BEGIN")
        sell(me)

    assert search(locked(forgetful), database).possible_slips == (OnlyLocksChanged(("lock",)),)


@pytest.mark.parametrize(
    "work", [sell, lambda me: me.redis.incr("emails"), lambda me: me.event("effect", key="email")]
)
def test_a_row_a_key_or_an_effect_is_work(work):
    assert first_line(search(locked(work))) == PLAIN


def test_a_model_of_the_lock_itself_needs_no_other_work():
    def enter(me):
        with me.critical_section():
            only_look(me)

    assert first_line(search(locked(enter), check=mutual_exclusion)) == PLAIN
    assert first_line(explore(locked(lambda me: None), check=anything)) == PLAIN


@pytest.mark.needs("php", "mariadb")
def test_an_external_program_is_no_model():
    code = """$r = new Redis(); $r->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
    $db = new PDO("mysql:host=" . getenv("DB_HOST") . ";port=" . getenv("DB_PORT") . ";dbname="
        . getenv("DB_DATABASE"), getenv("DB_USERNAME"), getenv("DB_PASSWORD"));
    if ($r->setnx("lock", 1)) { $db->query("SELECT 1 FROM seats"); $r->del("lock"); }"""
    result = search(process(["php", "-r", code], database="db"), mariadb)
    assert first_line(result) == PLAIN, result


def test_several_slips_are_all_named_and_share_one_option():
    result = search(locked(lambda me: me.shared.db.execute(FIND) or sell(me)))
    assert "the result of execute() is always true" in first_line(result)
    assert "the workers change nothing but their lock `lock`." in str(result)
    assert "accept=['model:no-change', 'model:truth-test']" in str(result)


def test_a_lock_that_is_left_to_expire_counts_too():
    result = search(lambda me: locked(only_look)(me) or me.redis.set("daily", 1, nx=True, ex=60))
    assert "nothing but their locks `daily` and `lock`." in first_line(result)
