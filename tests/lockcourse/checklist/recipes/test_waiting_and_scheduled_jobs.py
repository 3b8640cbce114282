"""The conditions that keep a requeued, ordered or scheduled job from being lost."""

import re
from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from fakeredis import FakeRedis

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case
from tests.lockcourse.checklist.recipes.stacks import on_one_of


def steps(pattern: str, framework: str) -> str:
    facts = {"framework": framework, "loser": "requeue", "variant": "requeue"}
    text = load_text(pattern)
    own = [step.text for step in text.steps if step.applies(facts)]
    return " ".join([*own, text.watch_for(facts)])


@pytest.mark.parametrize("pattern", ["advisory_lock", "fenced_lease", "file_lock", "semaphore"])
def test_a_requeued_job_has_a_deadline_or_an_alert(pattern: str) -> None:
    for framework in catalogue().facts["stack_framework"].choices:
        assert re.search("retryUntil.*failed_jobs|queued_at.*alert", steps(pattern, framework))


@pytest.mark.parametrize("zone, runs_again", [("Europe/London", False), ("UTC", True)])
def test_a_daily_task_must_be_scheduled_in_utc(zone: str, runs_again: bool) -> None:
    code: dict[str, Any] = {}
    exec(render("redis_time_slot", "python").source, code)
    redis = FakeRedis()
    midnights = [datetime(2026, 3, day, tzinfo=ZoneInfo(zone)).timestamp() for day in (29, 30)]
    runs = [code["run_once_per_slot"](redis, "daily", at, 86400, lambda: None) for at in midnights]
    assert runs == [True, runs_again]
    assert "Schedule in UTC" in steps("redis_time_slot", "python")


@pytest.mark.slow
@on_one_of()
def test_jobs_enqueued_after_the_update_follow_its_order(framework: str, database: str) -> None:
    def setup(lab: Any) -> None:  # This row stands for an order and its version.
        lab.sql("INSERT INTO job_queues (queue_key) VALUES ('order')")

    def change(worker: Any) -> None:
        def update_and_enqueue() -> None:
            worker.sql("UPDATE job_queues SET last_sequence = last_sequence + 1")
            [(version,)] = worker.sql("SELECT last_sequence FROM job_queues")
            worker.call("enqueue_job", worker.db, "order:7", f"v{version}", str(version))

        worker.transaction(update_and_enqueue)

    def check(lab: Any) -> str:
        queued = [int(row[0]) for row in lab.sql("SELECT payload FROM queued_jobs ORDER BY id")]
        assert queued == list(range(1, lab.value("SELECT last_sequence FROM job_queues") + 1))
        return "Every change has its job, in order."

    case = Case("changes", change, check, setup, symmetric=True)
    with Lab("per_key_queue", case, framework, database) as lab:
        lab.check_schedules(thorough=False)
