"""The harness finds races on each kind of resource, and waits for each kind of lock."""

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import requirements, scenario
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.harness.model_checker import model_check
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule

FILE_COUNTER = {
    "python": """
import fcntl
def increment(path, locked):
    with open(path, "r+") as file:
        if locked:
            fcntl.flock(file, fcntl.LOCK_EX)
        count = int(file.read())
        file.seek(0)
        file.write(str(count + 1))
""",
    "php": """<?php
function increment($path, $locked) {
    $file = fopen($path, 'r+');
    $locked && flock($file, LOCK_EX);
    file_put_contents($path, file_get_contents($path) + 1);
}""",
}
each_language = pytest.mark.parametrize(
    "language", [pytest.param(name, marks=requirements(name, "")) for name in FILE_COUNTER]
)
each_server = pytest.mark.parametrize(
    "database",
    [
        pytest.param(name, marks=requirements("python", name))
        for name in ("mysql", "mariadb", "postgresql")
    ],
)


@each_language
def test_file_locks(language):
    def increment(worker, locked=True):
        worker.call("increment", worker.lab.folder / "count", locked)

    def check(lab):
        assert int((lab.folder / "count").read_text()) >= 2

    case = Case("count", increment, check, lambda lab: (lab.folder / "count").write_text("0"))
    with Lab("redis_lock", case, language) as lab:
        lab.sources = [FILE_COUNTER[language]]
        lab.check_schedules()
        with pytest.raises(Violation):
            lab.check_schedules(lambda worker: increment(worker, locked=False))


@each_language
def test_an_exception_from_a_mock_unwinds_the_code(language):
    def build(worker):
        class Reports:
            def is_stale(self, report_id):
                raise worker.exception("ValueError", "no data")

        with pytest.raises(CodeError, match="ValueError: no data"):
            worker.call("build_report", worker.redis, Reports(), 7)

    with Lab("redis_lock", Case("error", build, lambda lab: ""), language) as lab:
        lab.run()
        assert not lab.redis.keys()


@each_server
def test_schema_changes_under_an_advisory_lock(database):
    lock, unlock = "GET_LOCK('migration', 60)", "RELEASE_LOCK('migration')"
    if database == "postgresql":
        lock, unlock = "pg_advisory_lock(1)", "pg_advisory_unlock(1)"

    def migrate(worker):
        worker.sql(f"SELECT {lock}")
        if len(worker.sql("SELECT * FROM products")[0]) == 2:
            worker.sql("ALTER TABLE products ADD price INT")
        worker.sql(f"SELECT {unlock}")

    def check(lab):
        assert lab.sql("SELECT * FROM products") == [(1, 1, None)]

    setup = scenario("conditional_update")["setup"]
    case = Case("migrate", migrate, check, setup, changes_schema=True, symmetric=True)
    with Lab("conditional_update", case, "python", database) as lab:
        lab.check_schedules(migrate)


@each_server
def test_a_crashed_worker_has_lost_its_locks_before_the_next_step(database):
    def setup(lab):  # Rolling back this many rows takes longer than the next step.
        lab.sql("INSERT INTO products VALUES " + ", ".join(f"({row}, 1)" for row in range(1, 3000)))

    def update_or_lock(worker):
        if worker.lab.crashed:
            return worker.sql("SELECT stock FROM products WHERE id = 1 FOR UPDATE SKIP LOCKED")
        worker.sql("BEGIN")
        return worker.sql("UPDATE products SET stock = 0")

    case = Case("crash", update_or_lock, lambda lab: "", setup)
    with Lab("conditional_update", case, "python", database) as lab:
        lab.run(update_or_lock, Schedule("A", steps=2, then="crash"))
        assert lab.results == {"A": [(1,)]}


@pytest.mark.needs("mysql", "current-php")
@pytest.mark.parametrize("language", ["python", "php", "laravel"])
def test_the_callers_snapshot_hides_the_winners_row(language):
    def insert_or_read(worker):
        worker.sql("INSERT IGNORE INTO products VALUES (1, 1)")
        return worker.sql("SELECT id FROM products")

    def check(lab):
        assert all(lab.results.values())

    case = Case("read", insert_or_read, check, symmetric=True)
    with Lab("conditional_update", case, language, "mysql") as lab:
        assert lab.value("SELECT VERSION()").startswith("8.4.")
        lab.check_schedules(insert_or_read)
        with pytest.raises(Violation):
            lab.check_schedules()


@pytest.mark.needs("mariadb")
def test_the_model_checker_rejects_naive_code():
    case = scenario("conditional_update")["CASES"][0]
    result = model_check("conditional_update", case, "mariadb", naive=True)
    assert "sold 2 times" in result.counterexample.reason
