"""Run every pattern's scenario in every language, on every database that it is offered for."""

import pytest

from lockcourse.checklist.code.folders import base_language
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from locklab.engine.report import HOLDS
from tests.lockcourse.checklist.patterns import timelines
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    ci_stacks,
    databases,
    is_adapted,
    marks,
    requirements,
    scenario,
    selected_patterns,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.harness.model_checker import STORES, model_check
from tests.lockcourse.checklist.patterns.harness.php_runtime import Misuse
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule
from tests.lockcourse.checklist.views import load_timeline
from tests.tiers import repeat_unless


def each_run(marks_for, applies=lambda pattern, case, language, database: True):
    """Parametrize a test with every case on every stack."""
    runs = [
        pytest.param(
            pattern,
            case,
            *stack,
            id="-".join(filter(None, [pattern, case.name, *stack])),
            marks=requirements(*stack) + marks_for(pattern, case, stack),
        )
        for pattern in selected_patterns()
        for case in scenario(pattern)["CASES"]
        for stack in stacks(pattern, case)
        if applies(pattern, case, *stack)
    ]
    return pytest.mark.parametrize("pattern, case, language, database", runs)


def sweep_marks(pattern, case, stack):
    is_first_case = case is scenario(pattern)["CASES"][0]
    return [pytest.mark.repeat(portable=is_first_case and base_language(stack[0]) == "python")]


def mutants():
    """CI runs one mutant of each pattern, which shows that the pattern's scenario can fail."""
    for pattern in selected_patterns():
        for index, mutant in enumerate(scenario(pattern)["MUTANTS"]):
            database = mutant.database or databases(pattern)[-1]
            marks = [*requirements(mutant.language, database), pytest.mark.slow]
            marks += repeat_unless(index == 0)
            name = f"{pattern}-{mutant.language}-{index}"
            yield pytest.param(pattern, mutant, database, id=name, marks=marks)


TIMELINES = [
    pytest.param(pattern, database, marks=marks("python", database) + repeat_unless(index == 0))
    for pattern in selected_patterns()
    for index, database in enumerate(databases(pattern))
]


def suits_model_checker(pattern, case, language, database):
    return case.model_check and language == "python" and database in STORES


@each_run(lambda *_: [], lambda pattern, case, *stack: stack in ci_stacks(pattern, case))
def test_three_schedules(pattern, case, language, database):
    """The workers run serially, then one is overtaken after two steps, and then they take turns."""
    with Lab(pattern, case, language, database) as lab:
        lab.run()
        lab.run(schedule=Schedule(case.workers, 2))
        lab.run(schedule=Schedule(case.workers, 1, "alternate"))


def check(pattern, case, language, database, thorough):
    with Lab(pattern, case, language, database) as lab:
        lab.check_schedules(thorough=thorough)
        if lab.contract in ("refuses", "record_then_send"):
            with pytest.raises(
                CodeError, match="inside a transaction|already an active|durable atomic"
            ):
                lab.run(lab.in_callers_transaction)
            assert not lab.effects


@each_run(sweep_marks)
def test_no_work_is_lost_or_duplicated(pattern, case, language, database):
    check(pattern, case, language, database, thorough=False)


@each_run(
    lambda *_: [pytest.mark.repeat],
    lambda pattern, case, language, database: not is_adapted(pattern, language),
)
def test_with_two_interruptions(pattern, case, language, database):
    check(pattern, case, language, database, thorough=True)


@each_run(sweep_marks, suits_model_checker)
def test_every_schedule(pattern, case, language, database):
    result = model_check(pattern, case, database)
    assert result.verdict == HOLDS, str(result)


@pytest.mark.parametrize("pattern, mutant, database", list(mutants()))
def test_mutant_fails(pattern, mutant, database):
    cases = []
    for case in scenario(pattern)["CASES"]:
        code = render(pattern, mutant.language, database, case.variant)
        is_offered = (mutant.language, database) in stacks(pattern, case)
        if is_offered and mutant.old in code.source + code.addition + code.schema + code.migration:
            cases.append(case)
    assert cases, f"The rendered code for {database!r} does not contain {mutant.old!r}"
    with pytest.raises((Violation, Misuse)):
        for case in cases:
            with Lab(pattern, case, mutant.language, database, (mutant.old, mutant.new)) as lab:
                lab.check_schedules()


@pytest.mark.sample(4)
@pytest.mark.parametrize("pattern, database", TIMELINES)
def test_naive_code_fails_and_timeline_is_current(pattern, database):
    recorded = timelines.record(pattern, database)
    assert set(recorded) == set(load_text(pattern).variants), "Each variant needs a naive case"
    for variant, runs in recorded.items():
        stored = load_timeline(pattern, database, variant) or {}
        advice = f"Run: python -m tests.lockcourse.checklist.patterns.timelines {pattern}"
        assert runs == {key: stored.get(key) for key in runs}, advice
        assert all(run["outcome"] for run in runs.values()), "`check` must describe the outcome"
