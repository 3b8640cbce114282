"""Run the fixes for Laravel's locks on a real Laravel and Redis; see laravel_cases.php."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from lockcourse.checklist.review.loading import FOLDER, lock
from locklab.servers import running
from tests.lockcourse.checklist.pull_requests.application import Application

SCRIPT = Path(__file__).with_name("laravel_cases.php")
#: For each cause, such as "job.dropped", the key of its case in the script.
CASES = {
    name: key
    for key in re.findall(r"(?m)^    '(.+)' => function", SCRIPT.read_text("utf-8"))
    for name in key.split()
}
CAUSES = {
    f"{path.stem.removeprefix('laravel_')}.{key}": cause
    for path in FOLDER.glob("locks/laravel_*.toml")
    for key, cause in lock(path.stem).causes.items()
}


def parameters() -> Iterator[object]:
    for name in CASES:
        database = "mysql" if re.search("DB::|^Order::", CAUSES[name].code) else None
        marks = [pytest.mark.needs("current-php", "redis-server", *filter(None, [database]))]
        if name == "add.connection":
            marks.append(pytest.mark.upstream_bug)
        yield pytest.param(name, database, id=name, marks=marks)


@pytest.mark.parametrize(("name", "database"), list(parameters()))
def test_the_fix_removes_the_symptom(name: str, database: str | None, tmp_path: Path) -> None:
    script = f"(require '{SCRIPT}')['{CASES[name]}'](getenv('FIX')); echo 'true';"
    with running("started") as redis:
        url = urlsplit(redis.url)
        address = json.dumps({"host": url.hostname or url.path, "port": url.port or 0})
        env = {"REDIS_ADDRESS": address, "FIX": CAUSES[name].code, "ADVICE": CAUSES[name].fix}
        env["STEPS"] = "\n".join(CAUSES[name].steps)
        assert Application(tmp_path).run(script, database, env)


def test_all_code_has_a_case_and_fits_the_screen() -> None:
    tested = {(CAUSES[name].id, CAUSES[name].code) for name in CASES}
    for name, cause in CAUSES.items():
        assert not cause.code or (cause.id, cause.code) in tested, name
        assert all(len(line) <= 100 for line in cause.code.splitlines()), name


@pytest.mark.needs("current-php", "mysql")
def test_the_database_store_behaves_as_its_causes_say(tmp_path: Path) -> None:
    script = f"require '{SCRIPT.with_name('database_store.php')}'; echo 'true';"
    fix = lock("laravel_job", "database").causes["connection"].code
    assert Application(tmp_path).run(script, "mysql", {"FIX": fix})
