"""Model-check the catalogue's cases, and record their counterexamples and counts in results.csv."""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

from lockcourse.bugs.case import Case
from lockcourse.bugs.catalogue import every, named
from lockcourse.bugs.results import RESULTS_FILE, Result, read_results, write_results
from locklab.engine.model.errors import LabkitError
from locklab.engine.report import HOLDS


def measure(case: Case) -> Result:
    """Model-check both workers of a case.

    Raises:
        LabkitError: if the case does not demonstrate a bug and its fix, or its server is missing.
    """
    buggy = case.explore(case.buggy)
    if buggy.counterexample is None:
        raise LabkitError(f'The buggy worker must fail, but its verdict is "{buggy.verdict}".')
    if not buggy.exact:
        raise LabkitError("The buggy worker's search reached a limit. Make the case smaller.")
    fixed = case.explore(case.fixed)
    if fixed.verdict != HOLDS:
        raise LabkitError(f'The fix must hold, but its verdict is "{fixed.verdict}".')
    return Result(
        counterexample=str(buggy.counterexample.schedule),
        violation_counts=(buggy.violating, buggy.schedules),
        coverage_counts=(fixed.dangers[case.danger.name], fixed.schedules),
    )


def record(cases: Sequence[Case], path: Path = RESULTS_FILE) -> int:
    """Update the rows of `cases`, and drop those of deleted cases. Return the exit code."""
    results, exit_code = read_results(path), 0
    for case in cases:
        try:
            result = measure(case)
        except LabkitError as error:
            print(f"{case.name} was not recorded. {error}", file=sys.stderr)
            exit_code = 1
        else:
            print(f"{case.name}: {'unchanged' if result == results.get(case.name) else 'updated'}")
            results[case.name] = result
    write_results(path, {case.name: results[case.name] for case in every() if case.name in results})
    return exit_code


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m lockcourse.bugs.record", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a case's ID (default: all cases)")
    try:
        cases = [named(name) for name in parser.parse_args().names]
    except LabkitError as error:
        parser.error(str(error))
    return record(cases or list(every()))


if __name__ == "__main__":
    sys.exit(main())
