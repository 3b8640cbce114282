"""Two servers start the same hourly job."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry


def setup(lab):
    lab.sql("CREATE TABLE IF NOT EXISTS billing_runs (slot BIGINT)")
    lab.sql("DELETE FROM billing_runs")
    lab.sql(f"INSERT INTO job_schedules (name, next_slot) VALUES ('billing', {int(lab.now)})")


def bill(worker, slot):
    worker.sql(f"INSERT INTO billing_runs VALUES ({slot})")


def run(worker):
    worker.lab.advance(60)  # A slot that has failed is due again.
    worker.call("run_due_slots", worker.db, "billing", "1 hour", lambda slot: bill(worker, slot))
    return "up to date"


def on_every_server(worker):
    bill(worker, int(worker.lab.now))
    return "up to date"


def check(lab):
    runs = lab.value("SELECT COUNT(*) FROM billing_runs")
    assert runs == 1, f"The same hour was billed {runs} times."
    return "The hour is billed once."


CASES = [
    Case("two_servers", run, check, setup, naive=on_every_server, symmetric=True, timeline_steps=3)
]
MUTANTS = [
    Mutant("python", "AND next_slot = ?", "AND next_slot >= ?"),
    Mutant("php", "AND next_slot = ?", "AND next_slot >= ?"),
    Mutant("laravel", "->where('next_slot', $slot)", "", "sqlite"),
    Mutant("django", ", next_slot=slot)", ")"),
]


def run_monthly(worker, work):
    worker.call("run_due_slots", worker.db, "billing", "1 month", work)


RETRIES = [
    Retry(
        setup=setup,
        start=run_monthly,
        resume=run_monthly,
        is_kept=lambda worker: bool(worker.sql("SELECT 1 FROM job_schedules WHERE failures = 8")),
        run_again=lambda worker: worker.sql("UPDATE job_schedules SET failures = 0"),
        outlasts_hours=24,
    )
]
