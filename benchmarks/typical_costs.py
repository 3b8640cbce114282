"""Prints the table of typical costs for docs/benchmarks.md.

    python -m benchmarks.typical_costs [--only TEXT]

Each check runs once, in a new process, and must give its expected verdict. Run this on an otherwise
idle Linux machine with the packages that docs/laravel.md lists.
"""

from __future__ import annotations

import argparse
import os
import platform
import re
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
from locklab.engine.model.verdict import Verdict

LIMIT_S = 300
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


def notebook_search(folder: Path) -> Measurement:
    script = ROOT / "benchmarks/exploration.py"
    return measure([sys.executable, str(script), "explore", "ABC", "1"], folder)


def lock_check(folder: Path, library: str) -> Measurement:
    return explore(lock_waits.prepare(folder, library, waits=True), folder, LIMIT_S)


def laravel_request(folder: Path, fix: str = "", option: str = "--first") -> Measurement:
    shutil.copytree(ROOT / "examples/laravel-app", folder, dirs_exist_ok=True)
    if fix:
        shutil.copy(folder / "fixes" / fix, folder / "app/Http/Controllers/VoucherController.php")
    return explore([*REDEEM, option], folder, LIMIT_S)


def large_table(folder: Path, rows: int, dialect: str = "mariadb") -> Measurement:
    (folder / "worker.php").write_text(databases.example_source())
    (folder / "schema.sql").write_text(";\n".join(databases.shop_schema("touched", rows)))
    arguments = ["php worker.php", "--sql=schema.sql", f"--dialect={dialect}", "--first"]
    return explore(arguments, folder, LIMIT_S)


#: Each row's title, its expected verdict, and the function that measures it in an empty folder.
CHECKS: list[tuple[str, Verdict, Callable[[Path], Measurement]]] = [
    ("A notebook's search, with three workers", Verdict.VIOLATED, notebook_search),
    ("A lock in plain PHP", Verdict.HOLDS, partial(lock_check, library="phpredis")),
    ("A lock in Python", Verdict.HOLDS, partial(lock_check, library="redis-py")),
    (
        "A lock in a Laravel request",
        Verdict.HOLDS,
        partial(laravel_request, fix="voucher-lock.php", option="--check=correct-lock"),
    ),
    ("A Laravel request with a race in its SQL", Verdict.VIOLATED, laravel_request),
    (
        "A Laravel request with a conditional update",
        Verdict.HOLDS,
        partial(laravel_request, fix="voucher-conditional-update.php"),
    ),
    ("A PHP script on 10,000 rows", Verdict.VIOLATED, partial(large_table, rows=10_000)),
    ("A PHP script on 100,000 rows", Verdict.VIOLATED, partial(large_table, rows=100_000)),
    (
        "A PHP script on 10,000 rows in PostgreSQL",
        Verdict.VIOLATED,
        partial(large_table, rows=10_000, dialect="postgresql"),
    ),
]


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
    text = parser.parse_args().only
    checks = [(title, verdict, run) for title, verdict, run in CHECKS if text in title]
    if not checks:
        parser.error(f"no row has {text!r} in its title. Try 'lock', 'Laravel' or 'rows'.")
    os.environ["CACHE_STORE"] = "redis"
    os.environ.pop("LABKIT_MYSQL_URL", None)  # Only a private server's costs can be counted.
    print(describe_machine(), end="\n\n")
    print("| Check | Result | Time (s) | CPU time (s) | Memory (MB) | Program runs |")
    print("|---|---|--:|--:|--:|--:|")
    for title, expected, run in checks:
        with tempfile.TemporaryDirectory() as folder:
            cost = run(Path(folder))
        if cost.result["verdict"] != expected:
            sys.exit(f'{title}: expected "{expected}", but got {cost.result}')
        print(table_row(title, cost), flush=True)


if __name__ == "__main__":
    main()
