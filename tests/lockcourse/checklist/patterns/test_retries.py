"""Work that always fails is tried a few times, and is then kept for a person to run again."""

import itertools
import re
from contextlib import suppress

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.texts import load_text
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_one_language,
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

pytestmark = pytest.mark.slow

MINUTE, HOUR = 60, 3600
#: The waits between two runs of the scheduled task, for four days.
WAITS = [MINUTE] * 10 + [5 * MINUTE] * 28 + [HOUR] * 34 + [6 * HOUR] * 10
MOST_CALLS = 10
LAST_CALL_WITHIN = 48 * HOUR

#: Their scheduled functions only expire rows, and call nothing that can fail on its own.
ONLY_EXPIRE_ROWS = {"no_overlap", "reservation"}


@pytest.mark.parametrize("pattern", code_ids())
def test_every_listing_with_a_recurring_job_describes_its_retries(pattern):
    steps = " ".join(step.text for step in load_text(pattern).steps)
    recurs = re.search(r"(Schedule|Run) `\w+\(\)`|queue:work|worker's loop", steps)
    assert not recurs or scenario(pattern).get("RETRIES") or pattern in ONLY_EXPIRE_ROWS


def each_retry():
    for pattern in code_ids():
        for retry in scenario(pattern).get("RETRIES", ()):
            for stack in stacks(pattern, retry):
                marks = in_one_language(*stack)
                name = "-".join(filter(None, [pattern, retry.variant, *stack]))
                yield pytest.param(pattern, retry, *stack, id=name, marks=marks)


@pytest.mark.parametrize("pattern, retry, language, database", list(each_retry()))
def test_failing_work_stops_and_is_kept(pattern, retry, language, database):
    calls, result = [], False

    def work(*_, **__):
        calls.append(lab.now)
        return result

    def keep_resuming(worker, waits):
        for seconds in waits:
            lab.trace.clear()  # The scheduler limits its length.
            lab.advance(seconds)
            if retry.elapse:
                retry.elapse(lab, seconds)
            with suppress(CodeError):  # A scheduler logs the error, and runs the task again.
                retry.resume(worker, work)

    def outage(worker):
        nonlocal result
        with suppress(CodeError):
            retry.start(worker, work)
        keep_resuming(worker, WAITS)
        assert 0 < len(calls) <= MOST_CALLS
        assert retry.outlasts_hours * HOUR <= calls[-1] - calls[0] <= LAST_CALL_WITHIN
        delays = [later - earlier for earlier, later in itertools.pairwise(calls)]
        assert len(delays) < 5 or delays[-1] > delays[0], "It does not back off."
        assert retry.is_kept(worker)

        calls.clear()
        result = retry.success
        if retry.run_again:
            retry.run_again(worker)
        keep_resuming(worker, [MINUTE, HOUR, HOUR])
        assert len(calls) == bool(retry.run_again)
        assert retry.is_kept(worker) == (not retry.run_again)

    options = {"workers": "A", "variant": retry.variant, "wrap_in_transaction": False}
    case = Case("outage", outage, lambda lab: "", retry.setup, **options)
    with Lab(pattern, case, language, database) as lab:
        lab.run()
