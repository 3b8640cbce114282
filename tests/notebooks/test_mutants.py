"""Every pass in the notebooks can fail: it has a mutant, and its check catches that mutant."""

import ast
import re
from collections.abc import Iterator
from contextlib import redirect_stdout
from dataclasses import dataclass, field
from io import StringIO
from pathlib import Path

import pytest

import labkit
from lockcourse.demonstration import Demonstration, demonstrate
from lockcourse.exercises.code_errors import python_error, rejected_command
from lockcourse.exercises.source_lines import of_trace
from lockcourse.publish.browser.definitions import needed
from locklab import explore, replay
from locklab.engine.program import Program
from tests.notebooks.contents import NOTEBOOKS
from tests.notebooks.mutation import FOLDER, Mutant, file_of, mutants_of
from tests.notebooks.test_invited_edits import run_last
from tests.notebooks.verdicts import Verdict, code_cells, verdicts

CHECKERS = {"assert_holds", "check_php", "demonstrate", "explore", "replay"}
SEARCH_SETTINGS = {"workers", "setup", "check", "pauses", "faults"}
ENTRY = """
[[mutant]]
cell = "{cell}"{label}
removes = "the safeguard that the text credits"
old = "its code"
new = "the code without it"
violation = "part of the invariant's message"
"""


def problems(notebook: Path, mutants: list[Mutant]) -> Iterator[str]:
    """Say what the notebook's file of mutants lacks, and which of its entries are out of date."""
    passes = [(cell.id, label) for cell in code_cells(notebook) for label in cell.passes]
    covered = {(mutant.cell, mutant.label) for mutant in mutants}
    for cell, label in dict.fromkeys(passes):
        if passes.count((cell, label)) > 1:
            yield (
                f'Cell "{cell}" has several passes that look alike. Split the cell, or print each '
                'as f"{label}: {result.verdict}".'
            )
        elif (cell, label) not in covered:
            entry = ENTRY.format(cell=cell, label=f'\nlabel = "{label}"' if label else "")
            yield f'A pass in cell "{cell}" has no mutant. Add one:\n{entry}'
    for mutant in mutants:
        name = f'The mutant that removes "{mutant.removes}"'
        try:
            mutant.edited_code()
        except LookupError as error:
            yield f"{name} no longer applies. {error} Update it, or delete it with its cell."
            continue
        if bool(mutant.violation) == bool(mutant.output):
            yield f"{name} needs either `violation` or `output`."
        elif mutant.violation and (mutant.cell, mutant.label) not in passes:
            yield f'{name} has no pass in cell "{mutant.cell}". Check its `cell` and `label`.'


@pytest.mark.parametrize("notebook", NOTEBOOKS, ids=lambda path: path.stem)
def test_every_pass_has_a_mutant_that_applies(notebook):
    if found := list(problems(notebook, mutants_of(notebook))):
        where = f"In tests/notebooks/mutants/{file_of(notebook).name} (see mutation.py):"
        pytest.fail("\n".join([where, *found]), pytrace=False)


def test_every_file_of_mutants_belongs_to_a_notebook():
    assert set(FOLDER.iterdir()) <= set(map(file_of, NOTEBOOKS))


def unreadable_checks(notebook: Path) -> Iterator[str]:
    """Yield the cells that run a check, but whose verdict, and so any pass, would be overlooked."""
    cells = code_cells(notebook)
    for index, cell in enumerate(cells):
        calls = any(isinstance(node, ast.Expr) for node in ast.parse(cell.source).body)
        is_exercise = "exercises." in cell.source
        if (calls or cell.output) and not is_exercise and not any(verdicts(cell.output)):
            statements = needed(cell.source, [earlier.source for earlier in cells[:index]])
            if any(statement.reads & CHECKERS for statement in statements):
                yield cell.id


@pytest.mark.parametrize("notebook", NOTEBOOKS, ids=lambda path: path.stem)
def test_every_check_shows_a_verdict(notebook):
    cells = list(unreadable_checks(notebook))
    assert not cells, f"Show the result of the check in {cells} in a form that verdicts.py reads."


@dataclass
class Checks:
    """Stand-ins for labkit's checks, which stop at the first violation and record its message."""

    violations: list[str] = field(default_factory=list)

    def explore(self, worker, **settings):
        result = explore(worker, **settings | {"first": True})
        if result.counterexample:
            self._record(result.counterexample.trace, worker, settings)
        return result

    def replay(self, worker, schedule, **settings):
        trace = replay(worker, schedule, **settings)
        self._record(trace, worker, settings)
        return trace

    def demonstrate(self, worker, schedule, **settings):
        result = demonstrate(worker, schedule, **settings)
        self._record(result.trace, worker, settings)
        return result

    def be_the_scheduler(self, worker, schedule="", *, fix, **options):
        """Search the fix within the stepper's bounds, as "Try the fix" does."""
        return self.explore(fix, **{key: options[key] for key in SEARCH_SETTINGS & options.keys()})

    def live_or_recorded(self, experiment, *, needs):
        return experiment()

    def _record(self, trace, worker, settings):
        if trace.broken:
            program = Program(worker, *map(settings.get, ("workers", "setup", "check")))
            origins = of_trace(program, trace)
            if slip := rejected_command(trace, origins) or python_error(trace, origins):
                pytest.fail(f"The edit breaks the code itself. {slip.sentence}")
            self.violations.append(trace.broken)


def run(code: dict[str, str]) -> tuple[str, list[str]]:
    """Run the last cell, and return what it shows and the violations that it has found."""
    checks = Checks()
    with pytest.MonkeyPatch.context() as patch, redirect_stdout(StringIO()) as printed:
        for name in "explore", "replay", "demonstrate", "be_the_scheduler", "live_or_recorded":
            patch.setattr(labkit, name, getattr(checks, name))
        try:
            result = run_last(list(code.values()))
        except AssertionError as error:  # The cell is a test.
            if str(error) not in checks.violations:
                raise
            result = f"FAILED: {error}"
        if result is not None:
            print(result.table if isinstance(result, Demonstration) else result)
    # The checker for PHP runs in another process, so only its report has the message.
    reported = re.findall(r"(?m)^FAILED: (.*)", printed.getvalue())
    return printed.getvalue(), checks.violations or reported


def only_its_row(mutant: Mutant) -> dict[str, str]:
    """Return the edited code. In a table of designs, another row's violation must not count."""
    code, (row, is_table, _) = mutant.edited_code(), mutant.label.partition(" / ")
    if is_table:
        selected = f" in [({row!r}, designs[{row!r}])]:"
        code[mutant.cell] = code[mutant.cell].replace(" in designs.items():", selected)
    return code


def assert_caught(mutant: Mutant) -> None:
    output, violations = run(only_its_row(mutant))
    if mutant.output:
        assert mutant.output in output, f"The cell does not show {mutant.output!r}.\n{output}"
        assert mutant.output not in run(mutant.original_code())[0], "The edit changes nothing."
    else:
        assert Verdict(mutant.label, False) in verdicts(output), f"The mutant survives.\n{output}"
        assert any(mutant.violation in message for message in violations), violations


def marks(notebook: Path, cell_id: str) -> list[pytest.MarkDecorator]:
    source = next((cell.source for cell in code_cells(notebook) if cell.id == cell_id), "")
    programs = " ".join(re.findall(r'needs="(.+?)"', source)).replace("php", "php virtual-time")
    return [pytest.mark.needs("postgresql", *programs.split()), pytest.mark.slow]


@pytest.mark.parametrize(
    "mutant",
    [
        pytest.param(
            mutant,
            id=f"{notebook.stem}-{mutant.cell}-{mutant.removes}",
            marks=marks(notebook, mutant.cell),
        )
        for notebook in NOTEBOOKS
        for mutant in mutants_of(notebook)
    ],
)
def test_the_cell_catches_its_mutant(mutant):
    assert_caught(mutant)


@pytest.mark.parametrize(
    ("notebook", "cell"),
    [
        pytest.param(
            notebook, cell, id=f"{notebook.stem}-{cell.id}", marks=marks(notebook, cell.id)
        )
        for notebook in NOTEBOOKS
        for cell in code_cells(notebook)
        if cell.offers_fix
    ],
)
def test_the_unedited_fix_passes(notebook, cell):
    """nbval checks this for the other passes. Without it, any mutant would count as caught."""
    unedited = Mutant(notebook=notebook, cell=cell.id, removes="nothing", old="", new="")
    assert list(verdicts(run(unedited.original_code())[0])) == [Verdict("", True)]
