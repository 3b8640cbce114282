"""Checks a queued job and a scheduled task on unmodified Laravel.

    python benchmarks/applications/laravel.py [SCENARIO ...]

Uses examples/laravel-app; docs/laravel.md lists the packages. If a search suggests --ignore, it is
repeated once with that option. Without a dump, the times include the migrations and the seeder.
The jobs use the database queue.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import measure
from real_databases import MariaDB

WORKER = "php artisan queue:work --once"
SETUP = ("php artisan migrate", "php artisan db:seed LastItemSeeder")
SHOP = ("--dialect=mariadb", *(f"--setup={command}" for command in SETUP))
JOB = "app/Jobs/PlaceOrder.php"
APPLICATION = measure.ROOT / "examples/laravel-app"
#: The file to copy over the job, and the arguments of the search.
SCENARIOS = {
    "race": (JOB, WORKER, *SHOP, "--first"),
    "race-from-dump": (JOB, WORKER, "--sql=dump.sql", "--first"),
    "conditional-update": ("fixes/conditional-update.php", WORKER, *SHOP, "--pauses=0"),
    "on-one-server": (JOB, "php artisan schedule:run", *SHOP, "--pauses=0"),
    "without-overlapping": ("fixes/without-overlapping.php", WORKER, *SHOP, "--pauses=0"),
}


def plain_cpu_s(folder: Path) -> float:
    """Time the faulty job without the checker. All ratios are relative to this."""
    database = MariaDB(folder / "dump.sql")
    environment = {"DB_HOST": "localhost", "DB_USERNAME": "root"} | database.environment
    for command in SETUP:
        subprocess.check_output(command.split(), cwd=folder, env=os.environ | environment)
    database.save()
    return measure.plain_cpu_s(WORKER.split(), folder, environment, database.reset)


def check(name: str, folder: Path, plain_s: float) -> None:
    source, *arguments = SCENARIOS[name]
    shutil.copy(APPLICATION / source, folder / JOB)
    search = measure.explore(arguments, folder, seconds=300)
    measure.report(f"Laravel {name}", search, plain_s)
    reason = search.result["reason"]
    if patterns := reason and reason["retry_with"].get("ignore"):
        options = [f"--ignore={pattern}" for pattern in patterns]
        search = measure.explore(arguments + options, folder, seconds=300)
        measure.report(f"Laravel {name} {' '.join(options)}", search, plain_s)


def main() -> None:
    names = sys.argv[1:] or list(SCENARIOS)
    if not set(names) <= set(SCENARIOS):
        sys.exit(f"{__doc__}\nScenarios: {', '.join(SCENARIOS)}")
    os.environ.update(QUEUE_CONNECTION="database", CACHE_STORE="redis")
    with tempfile.TemporaryDirectory() as temporary:
        folder = shutil.copytree(APPLICATION, Path(temporary, "shop"))
        plain_s = plain_cpu_s(folder)
        for name in names:
            check(name, folder, plain_s)


if __name__ == "__main__":
    main()
