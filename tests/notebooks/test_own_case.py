"""Chapter 10c's example, and the manual's advice for the reader's own model."""

import re
from datetime import datetime, timedelta
from functools import partial

import pytest

from labkit import advice_excerpt, explore, mariadb, mysql, postgres, record, record_excerpt
from lockcourse.checklist import decide
from lockcourse.checklist.search import search
from locklab.engine.report import HOLDS
from tests.notebooks.contents import cells, code_blocks, prose, sources
from tests.notebooks.test_execution import run_cell
from tests.notebooks.test_invited_edits import BY_NUMBER, INVITATION, run_edited
from tests.project.source import ROOT

CHAPTER, GUIDE = BY_NUMBER["10c"], ROOT / "docs" / "own-model.md"
SERVERS = {"postgresql": postgres, "mariadb": mariadb, "mysql": mysql}
on_each_database = pytest.mark.parametrize(
    "choice",
    [
        pytest.param("postgresql", marks=pytest.mark.needs("postgresql")),
        pytest.param("mariadb", marks=[pytest.mark.needs("mariadb"), pytest.mark.stack("mariadb")]),
        pytest.param("mysql", marks=[pytest.mark.needs("mysql"), pytest.mark.stack("mysql")]),
    ],
)


def report(call, chapter=None):
    return str(run_edited(chapter or cells(CHAPTER), (call, call)))


def test_the_typed_words_lead_to_the_advice_that_is_shown():
    typed = re.search('We searched for "(.+?)"', prose(CHAPTER))[1]
    setup, *code = sources(CHAPTER, "code")
    (example,) = (source for source in code if "advice_excerpt(" in source)
    run_cell(f"{setup}\n{example}", "<example>", names := {})
    decision = decide(names["answers"])
    assert search(typed)[0].id == names["answers"]["recipe"] and not decision.questions
    assert "```php\n<?php\npublic function claimItem" in decision._repr_markdown_()
    assert decide({})._repr_markdown_() is None


def test_the_excerpts_quote_the_checklist_and_the_fix_follows_its_advice():
    answers = {"recipe": "first_to_accept", "first_to_accept.limit": "no"}
    decision = decide(answers | {"stack_framework": "laravel", "stack_database": "mysql"})
    typed = {"name": "<Accept>", "invariant": "One *courier*", "writers": "The <app>"}
    advice = advice_excerpt(decision)
    for excerpt, whole in [
        (advice, decision._repr_markdown_()),
        (record_excerpt(decision, **typed), record(decision, form="pr", **typed).markdown),
    ]:
        sentences = re.split(r"\*\*|\n|(?<=\.) ", excerpt.markdown)
        assert [text for text in sentences if text.strip(": ") not in whole] == []
    (fix,) = (source for source in sources(CHAPTER, "code") if "def my_fix" in source)
    for clause in "AND assigned_to IS NULL", "FOR UPDATE":
        assert clause in advice.markdown and clause in fix


@on_each_database
def test_the_old_code_fails_and_the_fix_passes_even_with_a_retry(choice, monkeypatch):
    monkeypatch.setattr("labkit.my_database", lambda: choice)
    old = report("explore(with_my_lock")
    assert re.search(f"(?is)FAILED: B was told.*A A t B B.*Database: {choice}", old), old
    for call in "explore(my_fix", "explore(with_one_retry":
        assert report(call).startswith("PASSED: the invariant holds within bounds.")


@pytest.mark.needs("postgresql")
def test_without_its_second_look_the_fix_turns_the_winner_away():
    ((old, new),) = INVITATION.findall(prose(CHAPTER))
    edited = [(kind, source.replace(old, new)) for kind, source in cells(CHAPTER)]
    assert report("explore(with_one_retry", edited).startswith(
        "FAILED: A has the delivery, but was told that it is taken."
    )


@pytest.mark.needs("postgresql")
def test_a_lock_that_waits_expires_too():
    (waiting,) = (block for block in code_blocks(GUIDE, "python") if "blocking_timeout" in block)
    edit = "explore(with_my_lock", f"{waiting}\nexplore(with_my_lock"
    assert str(run_edited(cells(CHAPTER), edit)).startswith("FAILED: B was told")


@pytest.mark.slow
@pytest.mark.needs("postgresql")
def test_a_timestamp_does_not_keep_a_lock_that_waits_from_expiring():
    """Its deadlines come before the lease ends, and the waiter's polling enlarges the search."""
    (waiting,) = (block for block in code_blocks(GUIDE, "python") if "blocking_timeout" in block)
    edits = [
        ("explore(with_my_lock", f"{waiting}\nexplore(with_my_lock, first=True"),
        ("VARCHAR(20))", "VARCHAR(20), created_at TIMESTAMP DEFAULT NOW(), updated_at TIMESTAMP)"),
        (
            '= ? WHERE id = 7", me.name',
            '= ?, updated_at = ? WHERE id = 7", me.name, datetime.now()',
        ),
    ]
    assert str(run_edited(cells(CHAPTER), *edits)).startswith("FAILED: B was told")


def send_code(me, *, stores_own_time=False):
    """One code a minute. The lease can expire between the check and the write."""
    if not me.redis.set("lock", me.name, nx=True, ex=60):
        return
    db, now = me.shared.db, datetime.now()
    recent = db.execute("SELECT id FROM codes WHERE written_at > ?", now - timedelta(minutes=1))
    if recent.rows:
        return
    if stores_own_time:
        db.execute("INSERT INTO codes (written_at) VALUES (?)", now)
    else:
        db.execute("INSERT INTO codes (written_at) VALUES (DEFAULT)")


def send_code_under_a_row_lock(me):
    db = me.shared.db
    db.execute("BEGIN")
    db.execute("SELECT id FROM users FOR UPDATE")
    recent = "SELECT id FROM codes WHERE written_at > NOW() - INTERVAL '1' MINUTE"
    if not db.execute(recent).rows:
        db.execute("INSERT INTO codes (written_at) VALUES (DEFAULT)")
    db.execute("COMMIT")


def one_code_a_minute(choice):
    """The guide's data and invariant, with a user to lock."""
    users = "CREATE TABLE users (id INT PRIMARY KEY)", "INSERT INTO users VALUES (7)"
    source = next(block for block in code_blocks(GUIDE, "python") if "written_at" in block)
    if choice == "postgresql":  # as its comment says
        source = source.replace("DEFAULT NOW()", "DEFAULT clock_timestamp()")
    exec(source, names := {"database": partial(SERVERS[choice], *users)})
    return {"setup": names["my_data"], "check": names["my_invariant"]}


@on_each_database
def test_comparing_when_each_write_happened_tells_the_race_from_its_fix(choice):
    model = one_code_a_minute(choice)
    failure = explore(send_code, **model, first=True).counterexample
    assert "two codes within a minute" in failure.reason
    assert explore(send_code_under_a_row_lock, **model).verdict == HOLDS


@on_each_database
def test_a_time_that_the_worker_read_before_its_pause_hides_the_race(choice):
    worker = partial(send_code, stores_own_time=True)
    assert explore(worker, **one_code_a_minute(choice)).verdict == HOLDS


@on_each_database
def test_a_limit_on_the_time_at_the_end_is_undecided_because_it_hides_the_race(choice):
    def one_code_at_first(lab):
        if lab.now_ms < 60_000 and lab.shared.db.execute("SELECT id FROM codes").rowcount > 1:
            return "two codes"

    model = one_code_a_minute(choice) | {"check": one_code_at_first}
    assert explore(send_code, **model).cause.reason == "end_time_excuses"
    assert explore(send_code, **model, accept="model:now_ms").verdict == HOLDS
