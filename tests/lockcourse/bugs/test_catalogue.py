"""Check each catalogue case: the bug and its mutants fail, the fix holds, and the counts match."""

import ast
import re
import subprocess
import sys
import textwrap
import time
from dataclasses import replace

import pytest

from lockcourse import bugs as faults
from lockcourse.bugs.case import Case
from lockcourse.bugs.cases import releasing
from lockcourse.bugs.results import RESULTS_FILE, read_results
from lockcourse.bugs.rules import lock_contended
from lockcourse.bugs.workers import correct_worker, raw_lock_worker
from lockcourse.command.commands import main
from locklab import LabkitError, mutual_exclusion, replay
from locklab.engine.report import HOLDS
from tests.lockcourse.bugs.marks import marks_for
from tests.project.source import ROOT

CASES = {case.name: case for case in faults.every()}
NAMES = [pytest.param(name, marks=marks_for(case)) for name, case in CASES.items()]
MUTANTS = [
    pytest.param(name, mutant, marks=marks_for(case))
    for name, case in CASES.items()
    for mutant in case.mutants
]


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_buggy_worker_has_the_recorded_counts_and_counterexample(name):
    result = CASES[name].explore(CASES[name].buggy)
    assert (result.violating, result.schedules) == CASES[name].violation_counts
    assert str(result.counterexample.schedule) == CASES[name].counterexample


@pytest.mark.slow
@pytest.mark.parametrize("name", NAMES)
def test_fixed_worker_holds_without_vacuity(name):
    result = CASES[name].explore(CASES[name].fixed)
    assert result.verdict == "holds within bounds"
    assert (*result.dangers.values(), result.schedules) == CASES[name].coverage_counts
    assert CASES[name].coverage_counts[0] > 0
    assert result.worked > 0


@pytest.mark.slow
@pytest.mark.parametrize(("name", "mutant"), MUTANTS)
def test_every_mutant_is_caught_by_its_case(name, mutant):
    assert CASES[name].explore(CASES[name].mutants[mutant], first=True).verdict == "violated"


def test_every_class_has_cases():
    assert {case.fault for case in CASES.values()} == set(faults.FAULTS)
    assert len(CASES) == sum(len(faults.of(fault)) for fault in faults.FAULTS)


def test_every_case_has_its_own_title():
    assert len({case.title for case in CASES.values()} - {""}) == len(CASES)


def test_every_case_has_recorded_results():
    assert list(read_results(RESULTS_FILE)) == list(CASES), "run python -m lockcourse.bugs.record"


def test_no_mutant_repeats_the_buggy_worker_or_another_mutant():
    declarations = [
        node
        for path in (ROOT / "lockcourse/bugs/cases").glob("*.py")
        for node in ast.walk(ast.parse(path.read_text("utf-8")))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "Case"
    ]
    assert declarations
    for declaration in declarations:
        fields = {keyword.arg: keyword.value for keyword in declaration.keywords}
        mutants = fields["mutants"].values if "mutants" in fields else []
        workers = [ast.unparse(worker) for worker in (fields["buggy"], *mutants)]
        assert len(set(workers)) == len(workers), ast.unparse(declaration.args[0])


def test_a_modified_case_keeps_its_own_results():
    case = replace(CASES["late-delete"], violation_counts=(1, 2))
    assert (case.violation_counts, case.coverage_counts) == ((1, 2), (78, 84))


@pytest.mark.slow
def test_raw_command_worker_matches_the_lock_class_worker():
    """A mutant built from raw commands must differ from the fix only in the omitted safeguard.

    The lock classes read the clock first, which adds schedules with a late start, so the raw worker
    does the same here.
    """

    def with_a_clock(me):
        time.monotonic()
        return raw_lock_worker()(me)

    for name in ("late-delete", "take-then-expire"):
        case = CASES[name]
        with_class, raw = case.explore(correct_worker), case.explore(with_a_clock)
        assert (with_class.schedules, with_class.dangers) == (raw.schedules, raw.dangers)


@pytest.mark.parametrize(
    ("name", "schedule"),
    [
        ("look-then-take", "A B B A"),
        ("look-then-take", "A B A B"),
        ("take-then-expire", "A A!"),
        ("late-delete", "A A t B A"),
        ("check-then-delete", "A A A t B A"),
        ("lost-reply-repeated", "A? A"),
    ],
)
def test_known_schedules_violate_the_invariant(name, schedule):
    case = CASES[name]
    trace = replay(case.buggy, schedule, setup=case.setup, check=case.check, partial=True)
    assert trace.broken
    assert len(trace.schedule) == len(case.counterexample.split())


def test_non_atomic_owner_check_adds_one_step_to_the_counterexample():
    lengths = [
        len(CASES[name].counterexample.split()) for name in ("late-delete", "check-then-delete")
    ]
    assert lengths == [5, 6]


def test_a_custom_case_can_check_any_worker():
    case = Case(
        "no-nx",
        "F01",
        "SET without NX",
        buggy=raw_lock_worker(nx=False),
        fixed=correct_worker,
        check=mutual_exclusion,
        danger=lock_contended,
        counterexample="A B",
        violation_counts=(12, 20),
        coverage_counts=(4, 6),
        mutants={},
        pauses=0,
    )
    assert case.explore(correct_worker).verdict == HOLDS
    assert case.explore(raw_lock_worker(nx=False)).verdict != HOLDS
    # The invariant holds only vacuously.
    assert case.explore(lambda me: me.redis.get("lock")).verdict != HOLDS
    assert str(case) == "no-nx (F01): SET without NX"


def test_passing_report_counts_schedules_that_meet_the_coverage_condition():
    result = str(CASES["late-delete"].explore(correct_worker))
    assert "no failing schedule among 84" in result
    assert "In 78 schedules a stale holder's release was rejected" in result


def test_counterexample_names_the_masked_error():
    case = CASES["no-answer-hides-the-error"]
    result = case.explore(case.mutants["raise_on_release_error=False alone"]).counterexample
    assert (
        result.reason == "A's caller sees TimeoutError, which hides BodyFailed('no such account')"
    )


def test_classes_and_cases_are_looked_up_by_name():
    assert faults.named("late-delete") is CASES["late-delete"]
    assert [case.name for case in faults.of("F03")] == ["constant-value", "process-id-as-token"]


def test_case_command_shows_the_bug_and_the_fix(capsys):
    assert main(["case", "look-then-take"]) == 0
    wrong, correct_worker = capsys.readouterr().out.split("With the fix:")
    assert wrong.startswith("Check-then-act acquire with GET and SET (F01): GET followed by")
    assert "FAILED: A and B are both in the critical section." in wrong
    assert "Shortest failing schedule: A B B A\n" in wrong
    assert "holds within bounds" in correct_worker
    assert main(["case", "look-then"]) == 1
    assert re.search("with GET and SET +look-then-take", capsys.readouterr().out)


def test_case_command_lists_every_title_with_its_id(capsys):
    assert main(["case"]) == 0
    rows = re.findall(r"(?m)^  (.+?)  +(\S+)$", capsys.readouterr().out)
    assert rows == [(case.title, case.name) for case in CASES.values()]


def test_unknown_class_or_case_error_lists_the_valid_names():
    with pytest.raises(LabkitError, match=r'no cases for "F99".*F01 \(non-atomic acquire\)'):
        faults.of("F99")
    with pytest.raises(LabkitError, match='(?s)no case "late-del".*late-delete'):
        faults.named("late-del")
    with pytest.raises(AttributeError, match="lockcourse.bugs has no 'all'"):
        faults.all  # noqa: B018


@pytest.mark.slow
def test_case_modules_are_imported_lazily():
    code = """if True:
        import sys
        from lockcourse import bugs as faults
        assert not [name for name in sys.modules if name.startswith("lockcourse.bugs.")]
        faults.of("F04")
        assert "lockcourse.bugs.cases.releasing" in sys.modules
        assert "lockcourse.bugs.cases.renewing" not in sys.modules
    """
    subprocess.run([sys.executable, "-c", code], check=True)


def test_the_example_of_a_new_case_runs_and_has_the_documented_counts():
    text = (ROOT / "lockcourse/bugs/cases/__init__.py").read_text("utf-8")
    code = textwrap.dedent(re.search(r"```python\n(.*?)```", text, re.DOTALL)[1])
    case = eval(code.strip().rstrip(","), dict(vars(releasing)))
    text = " ".join(text.split())
    result = case.explore(case.buggy)
    assert f'"Shortest failing schedule: {result.counterexample.schedule}"' in text
    assert f'"violated in {result.violating} of {result.schedules} schedules"' in text
    result = case.explore(case.fixed)
    ((danger, met),) = result.dangers.items()
    assert f'"In {met} schedules {danger}", of {result.schedules}.' in text
