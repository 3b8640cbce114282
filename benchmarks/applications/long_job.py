"""Measures the complete search for a correct PHP job: two workers with 40 statements each.

    python benchmarks/applications/long_job.py

The cost depends on how many statements can conflict, so the job runs with 2 and with 10 items.
Queries on a table that no worker writes make up the rest. Requires PHP with PDO, and MariaDB.
"""

import os
import subprocess

import measure
from real_databases import MariaDB


def main() -> None:
    with measure.workspace("long_job") as folder:
        database = MariaDB(folder / "dump.sql")
        environment = os.environ | database.environment
        subprocess.run(["php", "job.php", "install"], cwd=folder, env=environment, check=True)
        database.save()
        for items in ("2", "10"):
            command = ["php", "job.php", items]
            plain_s = measure.plain_cpu_s(command, folder, database.environment, database.reset)
            search = measure.explore([" ".join(command), "--sql=dump.sql"], folder)
            measure.report(f"Correct job, {items} items", search, plain_s)


if __name__ == "__main__":
    main()
