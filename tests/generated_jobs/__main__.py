"""Check generated PHP jobs against their known answers. Exit with 1 on a wrong verdict or error."""

import argparse
import sys
import tempfile
from collections import Counter
from pathlib import Path

from tests.generated_jobs.generator import PATTERNS, generate
from tests.generated_jobs.runner import Result, check

COLUMNS = ("jobs", "right", "after advice", "undecided", "false holds", "false violated", "error")


def print_row(title: str, results: list[Result]) -> None:
    counts = Counter(jobs=len(results))
    for result in results:
        counts[f"false {result.verdicts[-1]}" if result.grade == "wrong" else result.grade] += 1
        counts["after advice"] += result.grade == "right" and len(result.verdicts) > 1
    print(f"{title:20}", *(f"{counts[column]:{len(column)}}" for column in COLUMNS), sep="  ")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.generated_jobs", description=__doc__)
    parser.add_argument("--count", type=int, default=2 * len(PATTERNS), help="number of jobs")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", type=int, nargs="+", metavar="N", help="run only these jobs")
    parser.add_argument("--output", type=Path, help="folder for the jobs and their reports")
    options = parser.parse_args()
    output = options.output or Path(tempfile.mkdtemp(prefix="generated-jobs-"))
    print(f"Jobs and reports: {output}")
    results = []
    for number in options.only or range(options.count):
        result = check(generate(options.seed, number), output)
        results.append(result)
        print(f"{result.job.name:33}{result.grade:11}{' -> '.join(result.verdicts)}", flush=True)
    print(f"\n{'pattern':20}", *COLUMNS, sep="  ")
    for pattern in dict.fromkeys(result.job.pattern for result in results):
        print_row(pattern, [result for result in results if result.job.pattern == pattern])
    print_row("total", results)
    if remaining := [result.job.number for result in results if result.grade != "right"]:
        print(f"\nTo rerun the others: {parser.prog} --seed {options.seed} --only", *remaining)
    return int(any(result.grade in ("wrong", "error") for result in results))


if __name__ == "__main__":
    sys.exit(main())
