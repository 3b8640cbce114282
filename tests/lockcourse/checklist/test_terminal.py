"""Conversations with `locklab decide`."""

import re
from pathlib import Path

import pytest

from lockcourse.checklist import Page, check_file, review, terminal


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def converse(*replies, run=terminal.run, **options):
    """A reply that starts with "=" picks the option with that text."""
    output, pending = [], list(replies)

    def ask(prompt):
        if not pending:
            raise EOFError
        reply = pending.pop(0)
        if reply.startswith("="):
            return re.findall(rf"(\d+)  .*{reply[1:]}", "\n".join(output))[-1]
        return reply

    return run(ask=ask, say=output.append, **options), "\n".join(output)


def test_a_repeated_webhook_ends_in_a_saved_record():
    Path("wallet.md").write_text("mine")
    code, text = converse(
        "=happens twice",
        "=processed twice",
        "=only our database",
        "=change is applied twice",
        "=No status",
        "=same identifier",
        "=Laravel",
        "=MySQL",
        "",
        "=Save",
        "Wallet",
        "",
        "second",
    )
    assert code == 0 and "\nIdempotent consumer\n" in text and "DB::" in text
    assert Path("wallet.md").read_text() == "mine"
    assert check_file("second-plan.md")[0] == 0
    assert "\nIdempotent consumer\n" in converse(run=terminal.reopen, path="second.md")[1]


def test_one_word_searches():
    assert re.search("Pattern: Single.flight", converse("stampede")[1])
    assert "Nothing matches" in converse(start="zzzz")[1]


def test_browsing_shows_a_pattern_and_its_code():
    _, text = converse(
        "=Conditional update", "=Django", "=SQLite", "=complete code", start="browse"
    )
    assert "CREATE TABLE" in text and "def " in text


def test_a_review_lists_gaps_with_fixes():
    code, text = converse(*[""] * len(review.form().questions), start="review")
    assert code == 0 and "1. [high] Possible:" in text and "Fix:" in text


def test_denying_an_assumption_changes_the_result():
    page = Page("own")
    page.answers.update(problem="lost_update", change_kind="edit", all_writers="no")
    while page.questions:
        page.set(page.questions[0].id, page.questions[0].typical)
    assert page.decision.pattern == "partial_update"
    converse("=not true: The writers", page=page)
    assert page.decision.pattern != "partial_update"


def test_quitting_prints_one_line_that_resumes_the_interview():
    line = converse("=limit or rule", "q")[1].splitlines()[-1]
    assert "result" not in line
    Path("resume.json").write_text(line)
    assert "More is used" in converse(run=terminal.reopen, path="resume.json")[1]


def test_bad_input_going_back_and_quitting_keep_the_answers():
    code, text = converse("b", "99", "?", "1", "\u00b2", "b", "3", "q")
    assert code == 1 and '"family": "limit"' in text and "Type a number from 1" in text
