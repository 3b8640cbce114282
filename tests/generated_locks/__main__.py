"""Check generated locks. Exit with 1 on a false verdict, or if more than 10% are undecided."""

import argparse
import sys
from collections import Counter

from tests.generated_locks.generator import generate


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.generated_locks", description=__doc__)
    parser.add_argument("--count", type=int, default=300, help="number of locks")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--pauses", type=int, default=0)
    options = parser.parse_args()
    grades = Counter[str]()
    for program in generate(options.count, options.seed):
        grade = program.grade(options.pauses)
        grades[grade] += 1
        print(f"{grade:15}{program}", flush=True)
    print(", ".join(f"{count} {grade}" for grade, count in grades.most_common()))
    is_sound = grades.keys() <= {"right", "undecided"}
    return int(not is_sound or grades["right"] < 0.9 * options.count)


if __name__ == "__main__":
    sys.exit(main())
