"""The explanation of a failure, and its presentation in each format."""

import io
import re

import pytest

from locklab import explore, mutual_exclusion, only_the_owner_releases, replay, serializable
from locklab.command.report import documents
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration, render_preview, render_replay
from locklab.stores import sqlite
from tests.project.source import ROOT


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
        (overwrite, "AABBBA", serializable, "lost update", {1, 3, 5, 6}, Advice.ROW_LOCK),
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


def test_an_ignored_refusal_is_among_the_steps_shown():
    def sell(me):
        [(stock,)] = me.shared.db.execute("SELECT stock FROM item WHERE id = 1").rows
        if stock:
            me.shared.db.execute(f"{DECREMENT} AND stock > 0")
            me.redis.incr("sold")

    assert 4 in diagnose(replay(sell, "A B A B A B", check=serializable, setup=shop)).steps


def test_all_advice_names_an_existing_pattern_and_chapter():
    assert all(advice.lines and (ROOT / advice.chapter).is_file() for advice in Advice)


def lost_update(key="n"):
    return render_replay(replay(lambda me: count(me, key), "A B " * 4, check=serializable))


def test_other_steps_are_folded_unless_requested():
    result = lost_update()
    folded, full = result.text(Style()), result.text(Style(), all_steps=True)
    assert "... 4 steps of A and B" in folded and "GET seen" not in folded
    assert "  1  A  GET seen" in full and "* 5  A  GET n" in full


def test_an_early_counterexample_is_explained_and_folded():
    preview = render_preview(lost_update().trace)
    assert "Lost update" in preview and "GET seen" not in preview and "Pattern" not in preview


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


def test_a_pass_lists_facts_and_then_notes():
    result = render_exploration(explore(lambda me: me.redis.incr("n"), check=serializable))
    _, facts, notes = result.text(Style()).split("\n\n")
    labels = [line.partition(":")[0] for line in facts.splitlines()]
    assert labels == ["Invariant", "Result", "Not tried", "Data compared", "Servers"]
    assert notes.startswith("Notes:\n- ")
