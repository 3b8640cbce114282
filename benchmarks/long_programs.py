"""Compares the CPU time that two versions of the checker need for long, correct PHP programs.

    python -m benchmarks.long_programs --baseline CHECKOUT [--rows 20] [--reads 80]

Both must pass with the same number of schedules. The times include the workers and the database
server. Run it on an idle machine. It needs PHP and MariaDB.
"""

import argparse
import os
import sys
import tempfile
from pathlib import Path

from benchmarks.applications.measure import ROOT, Measurement, explore
from locklab.engine.model.verdict import Verdict

LIMIT_S = 900
CONNECT = """<?php
$dsn = sprintf('mysql:host=%s;port=%s;dbname=%s',
    getenv('DB_HOST'), getenv('DB_PORT'), getenv('DB_DATABASE'));
$db = new PDO($dsn, getenv('DB_USERNAME'), getenv('DB_PASSWORD'));
"""
#: The key's TTL has nothing to do with the rows, but allows a pause before every statement.
TRANSACTION = """
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$redis->setex('summary', 60, 'old');
$db->beginTransaction();
for ($id = 1; $id <= SIZE; $id++) {
    $amount = $db->query("SELECT amount FROM items WHERE id = $id FOR UPDATE")->fetchColumn();
    $db->prepare('UPDATE items SET amount = ?, changed_at = ? WHERE id = ?')
        ->execute([$amount - 1, date('Y-m-d H:i:s'), $id]);
}
$db->commit();
"""
#: The table is written, so every order of the reads is tried.
READS = """
for ($id = 1; $id <= SIZE; $id++) {
    $db->query("SELECT amount FROM items WHERE id = $id")->fetch();
}
$db->exec('UPDATE items SET amount = amount + 1 WHERE id = SIZE + 1');
"""


def check(code: str, size: int, checkout: Path) -> Measurement:
    rows = ", ".join(f"({number}, 9, NULL)" for number in range(1, size + 2))
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "worker.php").write_text(CONNECT + code.replace("SIZE", str(size)))
        (folder / "schema.sql").write_text(
            "CREATE TABLE items (id INT PRIMARY KEY, amount INT, changed_at DATETIME);\n"
            f"INSERT INTO items VALUES {rows};\n"
        )
        arguments = ["php worker.php", "--sql=schema.sql", "--dialect=mariadb"]
        return explore(arguments, folder, LIMIT_S, checkout)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--baseline", type=Path, required=True, metavar="CHECKOUT")
    parser.add_argument("--rows", type=int, default=20, help="the rows of the transaction")
    parser.add_argument("--reads", type=int, default=80, help="the reads before the increment")
    options = parser.parse_args()
    if not (options.baseline / "locklab").is_dir():
        parser.error(f"{options.baseline} has no folder locklab. Name a checkout of Lock Lab.")
    os.environ.pop("LABKIT_MYSQL_URL", None)  # Only a private server's costs can be counted.
    print("| Program | Program runs | CPU time (s) | Baseline (s) | Ratio |\n|---|--:|--:|--:|--:|")
    for title, code, size in (
        (f"An increment after {options.reads} reads of its table", READS, options.reads),
        (f"A transaction that locks and updates {options.rows} rows", TRANSACTION, options.rows),
    ):
        new, old = (check(code, size, each) for each in (ROOT, options.baseline.resolve()))
        found = {(each.result["verdict"], each.result["schedules"]) for each in (new, old)}
        if found != {(Verdict.HOLDS, old.result["schedules"])}:
            sys.exit(
                f"{title}: both must pass with the same schedules, but the results are {found}"
            )
        print(
            f"| {title} | {new.result['program_runs']} | {new.cpu_s:.1f} | {old.cpu_s:.1f} "
            f"| {new.cpu_s / old.cpu_s:.2f} |",
            flush=True,
        )


if __name__ == "__main__":
    main()
