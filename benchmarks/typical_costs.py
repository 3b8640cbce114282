"""Prints the table of typical costs for docs/benchmarks.md.

    python -m benchmarks.typical_costs [--only TEXT] [--baseline CHECKOUT]

Each check runs once, in a new process, and must give its expected verdict. Run this on an otherwise
idle Linux machine with the packages that docs/laravel.md lists. With a baseline, each check also
runs on that checkout's checker, and the last column is the ratio of their CPU times.
"""

import argparse
import os
import platform
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

import locklab
from benchmarks import databases, lock_waits
from benchmarks.applications.measure import ROOT, Measurement, explore, measure
from lockcourse.checklist.pull_requests import pull_requests
from locklab.engine.model.verdict import Verdict

LIMIT_S = 300
APPLICATION = ROOT / "examples/laravel-app"
#: The `redeem` command of docs/laravel.md.
REDEEM = (
    "POST /vouchers/redeem code=XMAS",
    "--app=public/index.php",
    "--dialect=mariadb",
    "--setup=php artisan migrate --seed",
    "--before=GET /login",
    "--before=A=POST /login email=ana@example.test password=secret",
    "--before=B=POST /login email=ben@example.test password=secret",
)


def notebook_search(folder: Path, checkout: Path) -> Measurement:
    script = ROOT / "benchmarks/exploration.py"
    return measure([sys.executable, str(script)], folder, checkout)


def lock_check(folder: Path, checkout: Path, library: str) -> Measurement:
    return explore(lock_waits.prepare(folder, library), folder, LIMIT_S, checkout)


def voucher(
    folder: Path, checkout: Path, fix: str = "", option: str = "--first", waits: bool = False
) -> Measurement:
    shutil.copytree(APPLICATION, folder, dirs_exist_ok=True)
    if fix:
        code = (folder / "fixes" / fix).read_text("utf-8")
        code = code.replace("$lock->get(", "$lock->block(10, ") if waits else code
        (folder / "app/Http/Controllers/VoucherController.php").write_text(code, "utf-8")
    return explore([*REDEEM, option], folder, LIMIT_S, checkout)


def pull_request(folder: Path, checkout: Path, name: str) -> Measurement:
    """Apply one of the checklist's pull requests, and run the check that it prints."""
    shutil.copytree(APPLICATION, folder, dirs_exist_ok=True)
    change = ROOT / "lockcourse/checklist/pull_requests" / name / "change.diff"
    subprocess.run(["git", "apply", change], cwd=folder, check=True)
    _, _, *arguments = shlex.split(pull_requests()[name].command("mariadb"))
    return explore(arguments, folder, LIMIT_S, checkout)


def large_table(folder: Path, checkout: Path, rows: int, dialect: str = "mariadb") -> Measurement:
    (folder / "worker.php").write_text(databases.example_source())
    (folder / "schema.sql").write_text(";\n".join(databases.shop_schema(rows)))
    arguments = ["php worker.php", "--sql=schema.sql", f"--dialect={dialect}", "--first"]
    return explore(arguments, folder, LIMIT_S, checkout)


#: It gets an empty folder, and the checkout whose checker it runs.
type Check = Callable[[Path, Path], Measurement]

#: Each row's title, its expected verdict, and the function that measures it.
CHECKS: list[tuple[str, Verdict, Check]] = [
    ("A notebook's search, with three workers", Verdict.VIOLATED, notebook_search),
    ("A lock in plain PHP", Verdict.HOLDS, partial(lock_check, library="phpredis")),
    ("A lock in Python", Verdict.HOLDS, partial(lock_check, library="redis-py")),
    (
        "A lock in a Laravel request",
        Verdict.HOLDS,
        partial(voucher, fix="voucher-lock.php", option="--check=correct-lock"),
    ),
    (
        "A waiting lock in a Laravel request",
        Verdict.HOLDS,
        partial(voucher, fix="voucher-lock.php", option="--check=correct-lock", waits=True),
    ),
    ("A Laravel request with a race in its SQL", Verdict.VIOLATED, voucher),
    (
        "A Laravel request with a conditional update",
        Verdict.HOLDS,
        partial(voucher, fix="voucher-conditional-update.php"),
    ),
    (
        "Two Laravel bookings with a row lock",
        Verdict.HOLDS,
        partial(pull_request, name="overlapping-bookings"),
    ),
    (
        "A Laravel payment that is sent twice",
        Verdict.HOLDS,
        partial(pull_request, name="charged-twice"),
    ),
    ("A PHP script on 10,000 rows", Verdict.VIOLATED, partial(large_table, rows=10_000)),
    ("A PHP script on 100,000 rows", Verdict.VIOLATED, partial(large_table, rows=100_000)),
    (
        "A PHP script on 10,000 rows in PostgreSQL",
        Verdict.VIOLATED,
        partial(large_table, rows=10_000, dialect="postgresql"),
    ),
]


def cost_of(title: str, expected: Verdict, check: Check, checkout: Path) -> Measurement:
    with tempfile.TemporaryDirectory() as folder:
        cost = check(Path(folder), checkout)
    if cost.result["verdict"] != expected:
        sys.exit(f'{title}: expected "{expected}" from {checkout}, but got {cost.result}')
    return cost


def table_row(title: str, cost: Measurement) -> str:
    verdict = "Passes" if cost.result["verdict"] == Verdict.HOLDS else "Fails"
    return (
        f"| {title} | {verdict} | {cost.elapsed_s:.1f} | {cost.cpu_s:.1f} "
        f"| {cost.peak_mb:.0f} | {cost.result.get('program_runs', 0)} |"
    )


def describe_machine() -> str:
    model = re.search(r"model name\s*: (.+)", Path("/proc/cpuinfo").read_text())
    versions = r"""require 'Illuminate/autoload.php';
        echo 'PHP ', PHP_VERSION, ' and Laravel ', Illuminate\Foundation\Application::VERSION;"""
    return (
        f"Measured with Lock Lab {locklab.__version__}, Python {platform.python_version()}, "
        f"{subprocess.check_output(['php', '-r', versions], text=True)}, "
        f"on {len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()})."
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--only", default="", metavar="TEXT", help="measure the rows with TEXT")
    parser.add_argument("--baseline", type=Path, metavar="CHECKOUT", help="compare with it")
    options = parser.parse_args()
    text, baseline = options.only, options.baseline
    if baseline and not (baseline / "locklab").is_dir():
        parser.error(f"{baseline} has no folder locklab. Name a checkout of Lock Lab.")
    checks = [(title, verdict, run) for title, verdict, run in CHECKS if text in title]
    if not checks:
        parser.error(f"no row has {text!r} in its title. Try 'lock', 'Laravel' or 'rows'.")
    os.environ["CACHE_STORE"] = "redis"
    os.environ.pop("LABKIT_MYSQL_URL", None)  # Only a private server's costs can be counted.
    print(describe_machine(), end="\n\n")
    header = "| Check | Result | Time (s) | CPU time (s) | Memory (MB) | Program runs |"
    rule = "|---|---|--:|--:|--:|--:|"
    print(f"{header} Ratio |\n{rule}--:|" if baseline else f"{header}\n{rule}")
    for title, expected, check in checks:
        cost = cost_of(title, expected, check, ROOT)
        row = table_row(title, cost)
        if baseline:
            old = cost_of(title, expected, check, baseline.resolve())
            row += f" {cost.cpu_s / old.cpu_s:.2f} |"
        print(row, flush=True)


if __name__ == "__main__":
    main()
