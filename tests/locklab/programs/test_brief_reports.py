"""The default report of a failure fits a screen, and keeps what decides."""

import re
from dataclasses import replace

import pytest

from locklab import explore, replay, serializable_outcome
from locklab.command.report.races import operations
from locklab.command.report.ranking import ranked_steps
from locklab.command.report.sources import SourceLine
from locklab.command.report.step_summary import summarize
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration, render_replay
from locklab.stores import sqlite

SCHEMA = (
    "CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT, stock INTEGER, updated_at TEXT)",
    "INSERT INTO item VALUES (1, 'a name that is long and does not matter', 5, '')",
    "INSERT INTO item VALUES (2, 'b', 7, '')",
    "CREATE TABLE shop (id INTEGER PRIMARY KEY, name TEXT, updated_at TEXT, created_at TEXT)",
    "INSERT INTO shop VALUES (1, 'a name that is long and does not matter at all', '', '')",
)


def shop(lab):
    lab.shared.db = sqlite(*SCHEMA)


def report_of(worker, schedule, **options):
    trace = replay(worker, schedule, check=serializable_outcome, **options)
    return render_replay(trace)


def steps_in(text):
    return [int(number) for number in re.findall(r"(?m)^ +(\d+)  [A-Zt]", text)]


def sell(query):
    def worker(me):
        me.shared.db.execute(query)
        stock = me.shared.db.execute("SELECT stock + 0 FROM item WHERE id = 1").value
        me.shared.db.execute(
            f"UPDATE item SET name = name, stock = {stock - 1}, updated_at = 'now' WHERE id = 1"
        )

    return worker


@pytest.mark.parametrize(
    ("query", "reply"),
    [
        ("SELECT * FROM item WHERE id = 1", "stock = 5"),
        ("SELECT item.name, item.stock FROM item", "2 rows: stock = [5, 7]"),
        ("SELECT count(*) AS n FROM item", "n = 2"),
        ("SELECT * FROM item WHERE id = 3", "no rows"),
        ("SELECT * FROM shop", "1 row"),
    ],
)
def test_a_query_shows_the_column_that_the_workers_write(query, reply):
    result = report_of(sell(query), "A A B B B A", setup=shop)
    trace = result.trace
    assert summarize(trace.steps[0], operations(trace), 96) == f"{query} -> {reply}"


def test_a_step_loses_its_timestamp_and_its_backticks_before_its_middle():
    def worker(me):
        me.shared.db.execute(
            "UPDATE `item` SET `name` = '`x`', `updated_at` = 'now' WHERE `id` = 1"
        )

    step = replay(worker, "A B", setup=shop).steps[0]
    assert summarize(step, [], 96) == "UPDATE `item` SET `name` = '`x`' ... WHERE `id` = 1 -> 1"
    assert summarize(step, [], 52) == "UPDATE item SET name = '`x`' ... WHERE id = 1 -> 1"
    assert summarize(step, [], 30) == "UPDATE item SET ... = 1 -> 1"


@pytest.mark.parametrize(
    ("sql", "essence"),
    [
        ("select item.name, item.stock from item where stock in (5, 6) limit 10", "from item"),
        ("select count(*) as item, max(stock) from item where name <> 'unknown'", "from item"),
        ("insert or ignore into shop(id,name) values(1234567,'headquarters')", "into shop"),
        ("update item set name = 'something', stock = stock + 1000 where id = 1", "update item"),
    ],
)
def test_shortened_sql_keeps_its_table_and_only_whole_words(sql, essence):
    step = replay(lambda me: me.shared.db.execute(sql), "A B", setup=shop).steps[0]
    for width in range(10, 90):
        text = summarize(step, [], width)
        command = text.partition(" -> ")[0]
        assert essence in command and len(text) <= max(width, 42), text
        assert set(re.findall(r"\w+", command)) <= set(re.findall(r"\w+", sql)), text


def test_an_insert_loses_its_timestamps_and_then_its_columns():
    def worker(me):
        me.shared.db.execute(
            "insert into `shop` (`name`, `updated_at`, `created_at`) values ('Ana', 'now', 'now')"
        )

    step = replay(worker, "A B", setup=shop).steps[0]
    assert summarize(step, [], 96) == "insert into `shop` (`name`, ...) values ('Ana', ...) -> 1"
    assert summarize(step, [], 48) == "insert into shop (...) values ('Ana', ...) -> 1"


def many_writes(me):
    n = int(me.redis.get("n") or 0)
    for _ in range(12):
        me.redis.incr("n")
    me.redis.set("n", n + ord(me.name))


def test_a_long_schedule_is_cut_to_twenty_lines_but_keeps_the_steps_of_its_cause():
    result = report_of(many_writes, "A" + " B" * 14 + " A" * 13)
    text, whole = result.text(Style()), result.text(Style(), all_steps=True)
    cited = {int(number) for number in re.findall(r"step\s+(\d+)", text)}
    assert len(text.splitlines()) == 20 and 28 in cited and cited <= set(steps_in(text)), text
    assert len(re.findall("INCR", whole)) == 24


@pytest.mark.slow
def test_a_lock_gets_five_more_lines():
    def locked(me):
        if me.redis.set("lock", "held", nx=True, ex=5):
            many_writes(me)
            me.redis.delete("lock")

    text = report_of(locked, "A A t" + " B" * 16 + " A" * 14).text(Style())
    assert len(text.splitlines()) == 25 and steps_in(text)[:4] == [1, 2, 3, 4], text


@pytest.mark.slow
def test_a_narrow_terminal_still_gets_the_steps_that_the_text_mentions():
    text = report_of(many_writes, "A" + " B" * 14 + " A" * 13).text(Style(40))
    assert {int(n) for n in re.findall(r"step\s+(\d+)", text)} <= set(steps_in(text)), text


def with_sources(result, place):
    """Give each step the source line that `place` returns for its number."""
    sources = {step.number: [place(step.number)] for step in result.trace.steps}
    failure = replace(result.report.failure, sources=sources)
    return replace(result, report=replace(result.report, failure=failure)).text(Style())


@pytest.mark.slow
def test_line_numbers_replace_the_code_only_if_it_does_not_fit():
    def place(number):
        return SourceLine("app/Other.php" if number == 1 else "app/Shop.php", number, False, "f();")

    assert "app/Shop.php:4  f();" in with_sources(lost_update(), place)
    text = with_sources(report_of(many_writes, "A" + " B" * 14 + " A" * 13), place)
    assert "In app/Shop.php:" in text and "f();" not in text
    assert re.search(r"1  A +GET n -> \(nil\) \(Other.php:1\)", text) and "28  A  :28  SET" in text


@pytest.mark.slow
@pytest.mark.parametrize("has_helper", [False, True])
def test_the_steps_point_into_a_service_that_each_worker_calls_from_another_place(has_helper):
    result = report_of(many_writes, "A" + " B" * 14 + " A" * 13)
    helper = [SourceLine("db.php", 3, False, "query();")] if has_helper else []
    sources = {
        step.number: [
            *helper,
            SourceLine("ledger.php", len(step.command), False, "f();"),
            SourceLine(f"{step.move.worker}.php", 2, False, "record();"),
        ]
        for step in result.trace.steps
    }
    failure = replace(result.report.failure, sources=sources)
    text = replace(result, report=replace(result.report, failure=failure)).text(Style())
    assert "In ledger.php:" in text and text.count(".php") == 1
    assert re.search(r"1  A  :5 +GET n", text)


@pytest.mark.parametrize(
    ("query", "actual", "serial"),
    [
        ("SELECT * FROM item WHERE id = 1", 'stock = 5, updated_at = ""', "stock = 4, updated_at"),
        ("SELECT id, stock FROM item WHERE stock = 5", "1 row (id = 1, stock = 5)", "no rows"),
    ],
)
def test_a_differing_read_names_its_columns(query, actual, serial):
    def worker(me):
        rows = me.shared.db.execute(query).rows
        me.shared.db.execute("UPDATE item SET stock = stock - 1, updated_at = 'now' WHERE id = 1")
        me.redis.rpush("seen", str(rows))

    text = str(report_of(worker, "A B B B A A", setup=shop).report.failure.diagnosis.divergence)
    assert f"returned {actual}, but would return {serial}" in text


def test_a_read_that_the_race_does_not_change_is_left_out():
    def credit(me):
        me.shared.db.execute("SELECT name FROM item WHERE id = ?", (" AB".index(me.name),))
        if not me.redis.get("used"):
            me.redis.set("used", 1)
            me.shared.db.execute("UPDATE item SET stock = 0 WHERE id = ?", (" AB".index(me.name),))

    result = render_exploration(explore(credit, setup=shop, check=serializable_outcome))
    assert re.search(r"\* +\d  [AB]  SELECT name", result.text(Style(), all_steps=True))
    assert "SELECT name" not in result.text(Style())


def test_the_reads_and_writes_that_decide_outrank_the_others():
    def join(me):
        for _ in range(0 if me.redis.llen("guests") else 9):
            me.redis.rpush("guests", me.name)

    steps = steps_in(report_of(join, "A" + " B" * 10 + " A" * 9).text(Style()))
    assert {1, 2, 11, 20} <= set(steps) and len(steps) < 20


@pytest.mark.parametrize(
    ("column", "value", "code"),
    [("name", "'sold'", "conditional_update/claim_row"), ("stock", 0, "conditional_update")],
)
def test_a_status_gets_other_code_than_an_amount(column, value, code):
    def buy(me):
        if me.shared.db.execute(f"SELECT 1 FROM item WHERE id = 1 AND {column} <> {value}").rows:
            me.shared.db.execute(f"UPDATE item SET {column} = {value} WHERE id = 1")
            me.shared.db.execute("INSERT INTO shop (name) VALUES ('a sale')")

    result = report_of(buy, "A B B B A A", setup=shop)
    assert f"locklab decide {code}\n" in result.text(Style())
    assert result.data["pattern"] == "conditional_update"


def lost_update():
    return report_of(lambda me: me.redis.set("n", int(me.redis.get("n") or 0) + 1), "A B B A")


def test_a_secret_is_masked_before_its_line_is_clipped():
    code = f"{'x' * 50} login('Ab3dEf6hIj9kLm2nOp5qRs8tUv1wXy4z')"
    text = with_sources(lost_update(), lambda number: SourceLine("a.php", number, False, code))
    assert "a.php:1" in text and "Ab3d" not in text


def test_the_steps_are_shown_even_if_they_cannot_be_ranked(monkeypatch):
    monkeypatch.setattr("locklab.command.report.brief.ranked_steps", None)
    assert steps_in(lost_update().text(Style())) == [1, 2, 3, 4]


def test_the_saving_of_a_session_is_left_out():
    def request(me):
        n = int(me.redis.get("n") or 0)
        me.redis.set(f"session:{me.name}", "a:0:{}", ex=60)
        me.redis.set("n", n + 1)

    result = report_of(request, "A B B B A A")
    failure = result.report.failure
    everything = replace(failure.diagnosis, steps=set(range(1, 7)))
    required, optional = ranked_steps(result.trace, everything, operations(result.trace), {1})
    assert sorted(step.number for step in required + optional) == [1, 2, 4, 6]
