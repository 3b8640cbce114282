"""Finds a single-use voucher that is redeemed twice through the models of unmodified django-oscar.

    python benchmarks/applications/voucher.py [--keep FOLDER]

The bug is in the calling code, which omits the row lock that Oscar's own checkout acquires.
A second search checks the same code with that lock.
"""

import os
import shlex
import subprocess

import measure
from real_databases import PostgreSQL

REQUIREMENTS = "django-oscar~=4.2.1", "django~=5.2.0", "sorl-thumbnail", "psycopg[binary]"


def main() -> None:
    with measure.workspace("voucher") as folder:
        python = measure.virtual_environment(folder, *REQUIREMENTS)
        database = PostgreSQL(folder / "dump.sql")
        environment = os.environ | database.environment
        subprocess.run([python, "shop.py", "install"], cwd=folder, env=environment, check=True)
        database.save()
        for variant in ("unlocked", "locked"):
            command = [python, "shop.py", variant]
            plain_s = measure.plain_cpu_s(command, folder, database.environment, database.reset)
            arguments = [shlex.join(command), "--sql=dump.sql", "--first"]
            measure.report(f"Oscar, {variant}", measure.explore(arguments, folder, 300), plain_s)


if __name__ == "__main__":
    main()
