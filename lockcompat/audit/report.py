"""The audit report for a user's lock, with one result per bug class.

The report states its bounds and never calls a lock "safe", because the search is bounded.
"""

from __future__ import annotations

import html
from dataclasses import dataclass
from pathlib import Path

from lockcompat.audit.audit_questions import LEGACY_QUESTIONS
from lockcourse.bugs.case import Case
from lockcourse.bugs.rules import lock_contended
from lockcourse.bugs.scorecard import CaseResult, Scorecard, score
from lockcourse.bugs.workers import Worker, correct_worker
from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.model.formatting import fill, table, wrapped
from locklab.engine.model.writing import write_atomically

#: Each question in the report, and the catalogue case that answers it.
QUESTIONS = {
    "Can two workers acquire it at once?": "look-then-take",
    "Can a crash leave it locked forever?": "no-expiry",
    "Can a lost request leave it locked forever?": "expiry-fails",
    "Can a stale holder release another's lock?": "late-delete",
    "Can a failed acquire change its expiry?": "loser-sets-the-expiry",
    "If release times out, is it eventually freed?": "release-forgets-its-token",
    "If acquire times out, does the work get done?": "silence-taken-for-no",
    "If acquire times out, can two workers overlap?": "silence-taken-for-yes",
}
RENEWAL_QUESTIONS = {
    "Can a stale holder renew another's lock?": "blind-renewal",
    "Can a renewal recreate an expired lock?": "renewal-revives",
}
#: Every lock with a TTL fails this case. It is included to make that limitation visible.
PAUSE_CASE = Case(
    "pause",
    "F08",
    "a pause outlasts the lease, so two workers are in the critical section",
    buggy=correct_worker,
    fixed=correct_worker,
    check=mutual_exclusion,
    danger=lock_contended,
    counterexample="A t B",
    violation_counts=(12, 44),
    coverage_counts=(0, 44),
    mutants={},
)
PAUSE_QUESTION = "Can two workers overlap after a pause?"
#: The width of the result column, in characters.
_RESULT_WIDTH = 44


@dataclass(frozen=True)
class AuditReport:
    """The result of auditing one lock.

    Attributes:
        worker: the worker that was checked. To step through a failure, call
            `be_the_scheduler(result.case, instead=worker)`, which opens the stepper with this
            worker in place of the case's buggy one.
        scores: the result of each case, and of a baseline run without injected faults.
        questions: the question that each entry of `scores.results` answers.
    """

    worker: Worker
    scores: Scorecard
    questions: tuple[str, ...]

    def __getitem__(self, question: str) -> CaseResult:
        """Look up a result by any unambiguous part of its question, ignoring case."""
        results = self.scores.results
        # Try the wording of earlier versions first, so that existing lookups keep their result.
        legacy_questions = [LEGACY_QUESTIONS.get(result.case.name, "") for result in results]
        for wording in (legacy_questions, self.questions):
            matches = [
                result
                for text, result in zip(wording, results, strict=False)
                if question.lower() in text.lower()
            ]
            if len(matches) == 1:
                return matches[0]
        raise KeyError(f"{question!r} must match exactly one of: {', '.join(self.questions)}")

    @property
    def summary(self) -> str:
        """The number of checks that passed, and the bounds of the search."""
        if self.scores.unscored_reason:
            return "not scored"
        passed = self.scores.passed_count
        return f"{passed} of {len(self.questions)} checks pass · 2 workers · 1 pause"

    def badge(self, path: str | Path) -> Path:
        """Save the summary as an SVG badge for a README or a pull request."""
        text, path = html.escape(f"lock: {self.summary}"), Path(path)
        width = 7 * len(f"lock: {self.summary}") + 20  # about 7 px per character, plus padding
        write_atomically(
            path,
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="24" role="img" '
            f'aria-label="{text}"><title>{text}</title>'
            f'<rect width="{width}" height="24" rx="4" fill="#24445c"/>'
            f'<text x="{width / 2:g}" y="16" fill="#fff" text-anchor="middle" font-size="12" '
            f'font-family="Verdana, sans-serif">{text}</text></svg>\n',
        )
        return path

    def __str__(self) -> str:
        if self.scores.unscored_reason:
            return str(self.scores)
        rows: list[tuple[str, ...]] = []
        for question, result in zip(self.questions, self.scores.results, strict=True):
            first, *others = wrapped(result.details, _RESULT_WIDTH)
            rows += [
                ("✓" if result.holds else "✗", question, first),
                *(("", "", text) for text in others),
            ]
        return "\n".join([*table(rows), fill(f"{self.summary}. {self.scores.baseline_note}")])

    __repr__ = __str__


def audit_worker(worker: Worker, *, renews: bool = False) -> AuditReport:
    """Audit a worker. If `renews` is true, include the questions about renewal."""
    questions = QUESTIONS | (RENEWAL_QUESTIONS if renews else {})
    scores = score(worker, [*questions.values(), PAUSE_CASE])
    return AuditReport(worker, scores, (*questions, PAUSE_QUESTION))
