"""Generate the printable handout and the pull request checklist from chapter 10's questions."""

import sys
from pathlib import Path
from typing import NamedTuple

from lockcourse.bugs import named
from lockcourse.publish.site.frame import read_asset
from locklab.drawing.svg import html_table


class Question(NamedTuple):
    """A review question, worded as in chapter 10, and what a good answer contains."""

    text: str
    guidance: str


class Bug(NamedTuple):
    """A common bug, and the catalogue case that supplies its failing schedule."""

    name: str
    effect: str
    case: str


QUESTIONS = (
    Question(
        "What is the invariant, and can the database enforce it?",
        "State it in business terms, such as “each payment is credited exactly once”, and list "
        "everything that writes its data. Prefer a unique constraint, a conditional update, or "
        "optimistic or pessimistic locking.",
    ),
    Question(
        "Is the lock acquired atomically, with a TTL?",
        "Look for a single SET with NX and an expiry. Acquire the lock before the first read, "
        "and commit before you release it.",
    ),
    Question(
        "Is there a unique owner token, checked atomically on release and renewal?",
        "Generate a random token for each acquisition. Compare it in the same Lua script that "
        "deletes or extends the lock.",
    ),
    Question(
        "What happens on a pause or a timeout?",
        "After each line, imagine that the worker stalls for longer than the TTL, or that a "
        "reply is lost. A call that timed out may still take effect.",
    ),
    Question(
        "Can the protected resource reject stale writes and duplicates?",
        "Stale writes need a condition, a version or a fencing token, and code that checks the "
        "affected rows. Duplicates need a unique constraint or an idempotency key.",
    ),
    Question(
        "Is waiting bounded, with recovery, metrics and tests?",
        "Ask who finishes the job if the lock is busy, Redis is down or the worker crashes. "
        "Measure hold times and lost locks. Test a duplicate request, a pause and a crash.",
    ),
)

BUGS = (
    Bug("GET, then SET", "Both workers find the lock free and acquire it.", "look-then-take"),
    Bug("SETNX, then EXPIRE", "After a crash, the lock never expires.", "take-then-expire"),
    Bug("GET, then DEL", "A slow worker deletes the next holder's lock.", "check-then-delete"),
    Bug("Renewal without an owner check", "A worker extends another's lock.", "blind-renewal"),
    Bug("Ignoring a failed acquire", "The work runs without the lock.", "result-ignored"),
    Bug("Writing after lease expiry", "A stale write erases a newer one.", "late-write"),
    Bug("Release before commit", "The next holder reads old data.", "commit-after-the-release"),
    Bug("Checking the stock, then selling", "The last item is sold twice.", "look-then-sell"),
    Bug("Non-idempotent retry", "A lost reply causes a second charge.", "retry-charges-again"),
    Bug("Deduplicating with a lock", "A later request charges again.", "locked-and-charged-twice"),
)


def sheet() -> str:
    """Return the handout as a self-contained HTML page that prints on two sides of A4."""
    bugs = [(bug.name, named(bug.case).counterexample, bug.effect) for bug in BUGS]
    return (
        '<!doctype html>\n<html lang="en"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        "<title>Lock Lab on one sheet</title>\n"
        f"<style>\n{read_asset('sheet.css')}</style></head><body>\n"
        "<section><h1>Six review questions</h1>"
        "<p>Enforce the invariant where the data is stored. Use a Redis lock to avoid duplicate "
        "work, and assume that it will occasionally have two holders.</p>"
        f"{html_table(('Question', 'What to check'), QUESTIONS)}</section>\n"
        "<section><h1>Ten common bugs</h1>"
        "<p>In a schedule, A or B means that this worker runs its next command, t means that time "
        "passes, A? is a lost reply, and A! is a crash.</p>"
        f"{html_table(('Bug', 'Failing schedule', 'What happens'), bugs)}</section>\n"
        "</body></html>\n"
    )


def review() -> str:
    """Return the questions as a Markdown task list to paste into a pull request."""
    introduction = (
        "Copy this list into a pull request that adds, changes or removes a lock. "
        "Chapter 10 of Lock Lab applies it to an example."
    )
    items = [
        f"- [ ] **{number}. {question.text}**\n  {question.guidance}"
        for number, question in enumerate(QUESTIONS, 1)
    ]
    return "\n".join(["# Six review questions for locking code", "", introduction, "", *items, ""])


def main(folder: str) -> None:
    """Write the handout and the checklist: `python -m lockcourse.publish.site.sheet docs`."""
    for name, text in (("one-sheet.html", sheet()), ("pull-request.md", review())):
        Path(folder, name).write_text(text, "utf-8", newline="\n")


if __name__ == "__main__":
    main(sys.argv[1])
