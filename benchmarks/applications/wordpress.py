"""Finds two races in unmodified WordPress: a duplicate slug, and a cron event that runs twice.

    python benchmarks/applications/wordpress.py [--keep FOLDER]

Downloads and unpacks Debian's package. Requires apt, PHP with mysqli, and MariaDB.
"""

from __future__ import annotations

import os
import subprocess

import measure
from real_databases import MariaDB


def main() -> None:
    with measure.workspace("wordpress") as folder:
        if not (folder / "usr").exists():
            subprocess.run(["apt-get", "download", "wordpress"], cwd=folder, check=True)
            subprocess.run(["dpkg", "--extract", *folder.glob("*.deb"), folder], check=True)
        database = MariaDB(folder / "dump.sql")
        for script in ("install.php", "schedule.php"):
            environment = os.environ | database.environment
            subprocess.run(["php", script], cwd=folder, env=environment, check=True)
        database.save()
        for name, script in {"slug": "publish.php", "cron": "cron.php"}.items():
            command = ["php", script]
            plain_s = measure.plain_cpu_s(command, folder, database.environment, database.reset)
            search = measure.explore([" ".join(command), "--sql=dump.sql", "--first"], folder)
            measure.report(f"WordPress {name}", search, plain_s)


if __name__ == "__main__":
    main()
