"""Run every pattern's scenario in every language, on every database that it is offered for."""

import functools

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.texts import load_text
from locklab.engine.report import HOLDS
from tests.lockcourse.checklist.patterns import timelines
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    databases,
    in_each_language,
    in_one_language,
    is_adapted,
    is_first_of_its_kind,
    rendered,
    requirements,
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.harness.model_checker import STORES, model_check
from tests.lockcourse.checklist.patterns.harness.php_runtime import Misuse
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError
from tests.lockcourse.checklist.views import load_timeline

pytestmark = pytest.mark.slow


def main_database(pattern, case, language):
    """Laravel runs on MySQL, as for most readers. The others use the last, usually SQLite."""
    offered = [database for _, database in stacks(pattern, case)]
    return "mysql" if language == "laravel" and "mysql" in offered else offered[-1]


def mutant_run(pattern, mutant):
    """Return the case that a mutant must fail, and its language and database."""
    for case in scenario(pattern)["CASES"]:
        stack = mutant.language, mutant.database or main_database(pattern, case, mutant.language)
        if mutant.case in ("", case.name) and stack in stacks(pattern, case):
            code = rendered(pattern, *stack, case.variant)
            if mutant.old in code.source + code.addition + code.schema + code.migration:
                return case, *stack
    raise LookupError(f"No case of {pattern} runs code that {mutant} changes.")


@functools.cache
def mutant_runs(pattern):
    return [mutant_run(pattern, mutant) for mutant in scenario(pattern)["MUTANTS"]]


def is_always_swept(pattern, case, language, database):
    """A listing's first case in each language with code of its own, and wherever a mutant fails.

    The second rule ensures that CI would fail if the real listing had a mutant's mistake.
    """
    is_own_code = is_first_of_its_kind(pattern, case) and not is_adapted(pattern, language)
    is_main = database == main_database(pattern, case, language)
    return (is_own_code and is_main) or (case, language, database) in mutant_runs(pattern)


def sweep_marks(pattern, case, *stack):
    """`--full` sweeps a case on the stacks of `is_always_swept`, or else on any one stack."""
    always = [one for one in stacks(pattern, case) if is_always_swept(pattern, case, *one)]
    if stack in always[1:]:
        return requirements(*stack)
    return [*requirements(*stack), pytest.mark.stack(*stack, preferred=stack in always)]


def each_run(marks, applies=lambda pattern, case, language, database: True):
    """Parametrize a test with every case on every stack."""
    runs = [
        pytest.param(
            pattern,
            case,
            *stack,
            id="-".join(filter(None, [pattern, case.name, *stack])),
            marks=marks(pattern, case, *stack),
        )
        for pattern in code_ids()
        for case in scenario(pattern)["CASES"]
        for stack in stacks(pattern, case)
        if applies(pattern, case, *stack)
    ]
    return pytest.mark.parametrize("pattern, case, language, database", runs)


def mutants():
    for pattern in code_ids():
        for index, mutant in enumerate(scenario(pattern)["MUTANTS"]):
            _, *stack = mutant_runs(pattern)[index]
            name = f"{pattern}-{mutant.language}-{index}"
            yield pytest.param(pattern, mutant, id=name, marks=requirements(*stack))


TIMELINES = [
    pytest.param(pattern, database, marks=in_each_language("python", database))
    for pattern in code_ids()
    for database in databases(pattern)
]


def on_the_quickest_stack(pattern, case, *stack):
    is_quickest = stack == ("python", main_database(pattern, case, "python"))
    return [*requirements(*stack), pytest.mark.stack(*stack, preferred=is_quickest)]


def is_first_case(pattern, case, language, database):
    return case is scenario(pattern)["CASES"][0] and not is_adapted(pattern, language)


def suits_model_checker(pattern, case, language, database):
    return case.model_check and language == "python" and database in STORES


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


@each_run(on_the_quickest_stack, is_first_case)
def test_with_two_interruptions(pattern, case, language, database):
    check(pattern, case, language, database, thorough=True)


@each_run(lambda pattern, case, *stack: in_one_language(*stack), suits_model_checker)
def test_every_schedule(pattern, case, language, database):
    result = model_check(pattern, case, database)
    assert result.verdict == HOLDS, str(result)


@pytest.mark.parametrize("pattern, mutant", list(mutants()))
def test_mutant_fails(pattern, mutant):
    with (
        pytest.raises((Violation, Misuse)),
        Lab(pattern, *mutant_run(pattern, mutant), (mutant.old, mutant.new)) as lab,
    ):
        lab.check_schedules()


@pytest.mark.parametrize("pattern, database", TIMELINES)
def test_naive_code_fails_and_timeline_is_current(pattern, database):
    recorded = timelines.record(pattern, database)
    assert set(recorded) == set(load_text(pattern).variants), "Each variant needs a naive case"
    for variant, runs in recorded.items():
        stored = load_timeline(pattern, database, variant) or {}
        advice = f"Run: python -m tests.lockcourse.checklist.patterns.timelines {pattern}"
        assert runs == {key: stored.get(key) for key in runs}, advice
        assert all(run["outcome"] for run in runs.values()), "`check` must describe the outcome"
