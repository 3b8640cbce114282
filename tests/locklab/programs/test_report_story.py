"""A failing report has one cause and its fix, and an unfinished one says what is known."""

import pytest

from locklab import correct_lock, correct_lock_fail_open, explore, replay, serializable_outcome
from locklab.command.report import documents
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.bounded_search import BoundedSearch
from locklab.engine.progress import ProgressDisplay
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.stores import sqlite
from locklab.web.responses.response import Response
from locklab.web.responses.summary import compare_responses
from tests.locklab.engine.invariants.locks.test_correct_lock import (
    BROKEN,
    locked,
    reads_first,
    report,
)

pytestmark = pytest.mark.slow


def reviewed(worker):
    return render_exploration(
        explore(worker, check=serializable_outcome),
        check_lock=lambda: explore(worker, check=correct_lock),
    )


@pytest.fixture(scope="module")
def two_mistakes():
    return reviewed(locked(release=lambda me, token: me.redis.delete("k")))


def test_the_cause_comes_first_and_its_fix_before_another_mistake(two_mistakes):
    opening, _, closing = two_mistakes.text(Style(200)).split("\n\n")
    labels = [line.partition(":")[0] for line in opening.splitlines()]
    assert labels == ["FAILED", "Expired lease", "Pause"]
    fix, _, mistake, command, _, replay_command = closing.splitlines()
    assert fix.startswith("Fix: ") and "--replay" in replay_command
    assert "DEL released k" in mistake and "--check correct-lock" in command
    assert "Store a random token" in two_mistakes.data["counterexample"]["lock"]


@pytest.mark.parametrize("render", [documents.as_html, documents.as_markdown])
def test_a_saved_report_has_the_same_order(two_mistakes, render):
    text = render(two_mistakes.report, two_mistakes.report.failure)
    assert text.index("Fix:") < text.index("DEL released k") < text.index("--check correct-lock")


def test_statistics_appear_only_with_all_steps(two_mistakes):
    short, full = (two_mistakes.text(Style(), all_steps) for all_steps in (False, True))
    for routine in ("violated in", "Differing read", "Data compared", "Servers", "Bounds", "Notes"):
        assert routine in full and routine not in short
    assert "Schedule counts are not probabilities." in two_mistakes.data["notes"]


def test_a_failure_keeps_its_warnings():
    result = explore(locked(), check=serializable_outcome.ignoring("typo"))
    result.unobserved = "no sandbox"
    text = report(result)
    assert "Shared files and connections cannot be detected" in text and '"typo"' in text


def test_a_separately_found_mistake_comes_first_if_it_is_the_cause():
    summary = reviewed(BROKEN["not atomic"]).report.failure.summary
    assert "not atomic" in summary[0] and "SET key token NX" in summary[-1]


def test_damage_also_fails_the_question_about_its_cause():
    result = render_exploration(explore(reads_first, check=correct_lock))
    text = " ".join(result.text(Style(), all_steps=True).split())
    assert "FAILED No work repeated" in text and "FAILED Same data" in text


def test_a_report_says_that_the_check_loses_requests_for_the_lock():
    assert "Timeout: " in report(explore(BROKEN["timed out"], check=correct_lock))
    tried = "lost requests (except to acquire the lock),"
    assert tried in report(explore(locked(), check=correct_lock))
    assert "lost requests," in report(explore(locked(), check=correct_lock_fail_open))


@pytest.mark.parametrize(
    ("selected", "orders", "advice"),
    [
        ("count(*)", "(2)", Advice.QUOTA_OR_UNIQUE),
        ("count(*)", "(2), (2)", Advice.PARENT_LOCK),
        ("id", "(2), (2)", Advice.PARENT_LOCK),
        ("id", "(NULL), (NULL)", Advice.UNIQUE),
    ],
)
def test_a_quota_gets_a_row_lock_and_no_index_contradicts_the_data(selected, orders, advice):
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE promos (id INT PRIMARY KEY, quota INT)",
            "CREATE TABLE orders (id INTEGER PRIMARY KEY, promo_id INT)",
            "INSERT INTO promos VALUES (1, 1), (2, 100)",
            f"INSERT INTO orders (promo_id) VALUES {orders}",
        )

    def order(me):
        db = me.shared.db
        db.execute("SELECT quota FROM promos WHERE id = 1")
        if db.execute(f"SELECT {selected} FROM orders WHERE promo_id = 1").rows in ([], [(0,)]):
            db.execute("INSERT INTO orders (promo_id) VALUES (1)")

    found = diagnose(replay(order, "A A B B B A", setup=setup, check=serializable_outcome))
    assert found.advice is advice
    assert ("duplicate" in found.explanation) == (advice is Advice.UNIQUE)


def test_responses_are_summarized_without_their_timestamps():
    def built(total, us):
        body = f'{{"at": "2026-01-01T00:00:00.{us:06}Z", "total": {total}}}'
        return {"A": Response.of(200, [], body.encode())}

    assert compare_responses(built(5, 1), [built(5, 2)]).endswith("run, apart from timestamps")
    different = compare_responses(built(5, 1), [built(6, 2), built(6, 3)])
    assert different.count("total") == 2 and "2026" not in different


def test_an_error_pages_title_is_quoted_once():
    page = b"<title>Server Error</title><p>500</p><p>Server Error</p>"
    assert Response.of(500, [(b"content-type", b"text/html")], page).extract == "Server Error"


@pytest.mark.parametrize("stop", [KeyboardInterrupt, OutOfTime])
@pytest.mark.parametrize("pauses", [0, 1])
def test_an_unfinished_check_of_a_lock_says_what_remains(monkeypatch, stop, pauses):
    def stopped(_):
        raise stop

    monkeypatch.setattr(BoundedSearch, "run", stopped)
    monkeypatch.setattr("locklab.engine.progress.INITIAL_DELAY_S", 0)
    messages = []
    result = explore(
        locked(), check=correct_lock, pauses=pauses, seconds_max=900, progress=messages.append
    )
    remaining = "the data and results" + ", and schedules with pauses" * pauses
    known, text = f"mistake found so far. Still to check: {remaining}.", report(result)
    assert messages[-1].startswith(f"No {known}") and text.startswith(f"UNDECIDED: no {known}")
    assert result.verdict == "gave up" and " ok " not in text
    assert ("Quicker check: pauses=0" in text) == bool(pauses)


@pytest.mark.needs("php", "virtual-time")
def test_a_search_that_gives_up_before_the_release_suggests_checking_the_lock(php):
    code = "$redis->setex('k', 9, time()); foreach (range(1, 5) as $_) $redis->incr('n');"
    result = explore(php(f"{code} $redis->del('k');"), check=serializable_outcome, moves_max=2)
    assert result.verdict == "gave up" and "k as a lock, check=correct_lock" in report(result)


@pytest.mark.needs("php", "virtual-time")
def test_a_queues_reserved_jobs_are_not_offered_as_a_lock(php):
    code = "$redis->zAdd('reserved', time() + 90, 'job'); $redis->zRem('reserved', 'job');"
    code += "foreach (range(1, 5) as $_) $redis->incr('n');"
    result = explore(php(code), check=serializable_outcome, moves_max=4)
    assert result.verdict == "gave up" and "as a lock" not in report(result)


def test_a_log_gets_progress_once_per_stage_and_every_half_minute(monkeypatch, capsys):
    display = ProgressDisplay()
    for now_s in range(75):
        monkeypatch.setattr("locklab.engine.progress._real_clock", lambda now_s=now_s: now_s)
        display("stage\n" * (now_s >= 40) + str(now_s))
    assert capsys.readouterr().err.split() == ["0", "30", "stage", "40", "70"]
