"""Measures the speed of `explore` on real databases, and how it depends on the amount of data.

    python benchmarks/databases.py [--only speed|size] [--database NAME]

speed: two workers withdraw from one account, in four variants. A one-round run is subtracted to
exclude startup.

size: the PHP example of docs/databases.md runs with 100,000 more rows, either in a table that it
does not use or in the one that it updates. For the former, the goal is at most 1.5 times the search
time and under 300 MB in Python. The search time includes the choice of the start time.

The benchmark counts the CPU time of Python, PHP and the private database server, so other load has
little effect. Each measurement runs in a new process. Requires Linux or macOS.
"""

import argparse
import datetime
import os
import resource
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import psutil

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from locklab import explore, process, serializable_outcome
from locklab.stores import postgres
from locklab.stores.mysql.resource import mariadb, mysql

ROUNDS = 16
ROWS, ROWS_PER_INSERT = 100_000, 5_000
#: Label -> the table that gets the additional rows, and the year in which they were created.
SIZES = {
    "no more rows": None,
    "untouched": ("archive", 2025),
    "untouched, later start time": ("archive", 2026),
    "touched": ("item", 2025),
}
TABLES = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)",
    "INSERT INTO account VALUES (1, 100)",
)
DATABASES = {"PostgreSQL": postgres, "MariaDB": mariadb, "MySQL": mysql}
READ, WRITE = "SELECT balance FROM account WHERE id = 1", "UPDATE account SET balance = ?"


def read_and_write(me, times=1, lock=""):
    for _ in range(times):
        balance = me.shared.bank.execute(READ + lock).value
        me.shared.bank.execute(WRITE, balance - 30)


def in_a_transaction(me, lock=""):
    me.shared.bank.execute("BEGIN")
    read_and_write(me, lock=lock)
    me.shared.bank.execute("COMMIT")


VARIANTS = {
    "read, write": read_and_write,
    "twice": partial(read_and_write, times=2),
    "in a transaction": in_a_transaction,
    "with a row lock": partial(in_a_transaction, lock=" FOR UPDATE"),
}


def count_schedules(worker, database) -> int:
    """Explore one worker function on a database, and return the number of schedules."""

    def setup(lab):
        lab.shared.bank = database(*TABLES)

    return explore(worker, check=lambda lab: None, setup=setup, pauses=0).schedules


def measure(name: str, rounds: int) -> tuple[int, float]:
    """Run `rounds` rounds in a subprocess, and return the schedule count and CPU seconds."""
    before = os.times()
    run = subprocess.run(
        [sys.executable, __file__, "--database", name, "--rounds", str(rounds)],
        check=True,
        text=True,
        stdout=subprocess.PIPE,
    )
    after = os.times()
    seconds = sum(after[2:4]) - sum(before[2:4])  # user and system time of all descendants
    return int(run.stdout), seconds


def example_source() -> str:
    page = (Path(__file__).parent.parent / "docs" / "databases.md").read_text()
    source = page.partition("```php\n")[2].partition("```")[0]
    return source.replace("'mysql:", "getenv('DB_CONNECTION') . ':")


def shop_schema(size: str, row_count: int = ROWS) -> list[str]:
    columns = "id INT PRIMARY KEY, stock INT NOT NULL, name VARCHAR(80), created_at TIMESTAMP NULL"
    schema = [
        f"CREATE TABLE item ({columns})",
        f"CREATE TABLE archive ({columns})",
        "CREATE TABLE sale (id SERIAL PRIMARY KEY, item_id INT NOT NULL)",
        "INSERT INTO item VALUES (1, 1, 'lamp', NULL)",
    ]
    if addition := SIZES[size]:
        table, year = addition
        first, minute = datetime.datetime(year, 2, 1), datetime.timedelta(minutes=1)
        for start in range(2, row_count + 2, ROWS_PER_INSERT):
            numbers = range(start, start + ROWS_PER_INSERT)
            rows = (
                f"({n}, {n % 50}, 'article number {n}', '{first + n * minute}')" for n in numbers
            )
            schema.append(f"INSERT INTO {table} VALUES {', '.join(rows)}")
    return schema


def cpu_seconds() -> float:
    """Return the CPU time of this process and its descendants, whether running or finished."""
    own = psutil.Process()
    return sum(sum(each.cpu_times()[:4]) for each in (own, *own.children(recursive=True)))


def run_example(database, size: str) -> tuple[float, float, float]:
    """Return the CPU seconds for loading and for the search, and Python's peak memory in MB."""
    schema = shop_schema(size)

    def setup(lab):
        lab.shared.db = database(*schema)

    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder, "worker.php")
        script.write_text(example_source())
        started = cpu_seconds()
        database(*schema).store().close()  # the search reuses the loaded tables
        loaded = cpu_seconds()
        worker = process(["php", str(script)], database="db")
        result = explore(worker, setup=setup, check=serializable_outcome)
        searched = cpu_seconds()
    assert result.counterexample, result
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return (
        loaded - started,
        searched - loaded,
        peak / (2**20 if sys.platform == "darwin" else 2**10),
    )


def report_speed(name: str) -> None:
    (baseline, baseline_s), (total, seconds) = measure(name, 1), measure(name, ROUNDS)
    rate = (total - baseline) / (seconds - baseline_s)
    print(f"{name:10}  {rate:5.0f} schedules a second", flush=True)


def report_size(name: str) -> None:
    baseline_s = None
    for size in SIZES:
        command = [sys.executable, __file__, "--database", name, "--size", size]
        load_s, search_s, peak_mb = map(float, subprocess.check_output(command).split())
        baseline_s = baseline_s or search_s
        print(
            f"{name:10}  {size:27}  load {load_s:4.1f} s  search {search_s:4.1f} s  "
            f"ratio {search_s / baseline_s:4.2f}  {peak_mb:4.0f} MB",
            flush=True,
        )


def main() -> None:
    reports = {"speed": report_speed, "size": report_size}
    parser = argparse.ArgumentParser()
    parser.add_argument("--only", choices=reports)
    parser.add_argument("--database", choices=DATABASES, help="default: PostgreSQL and MariaDB")
    parser.add_argument("--rounds", type=int, help=argparse.SUPPRESS)  # for the subprocesses
    parser.add_argument("--size", choices=SIZES, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.rounds:
        workers = [*VARIANTS.values()] * args.rounds
        print(sum(count_schedules(worker, DATABASES[args.database]) for worker in workers))
    elif args.size:
        print(*run_example(DATABASES[args.database], args.size))
    else:
        for report in [reports[args.only]] if args.only else reports.values():
            for name in [args.database] if args.database else ("PostgreSQL", "MariaDB"):
                report(name)


if __name__ == "__main__":
    main()
