"""The contract's fifth rule: a queued job survives a short outage, and gives up in a long one.

Laravel's and Messenger's jobs run on their own workers, with the settings that our steps give.
test_celery.py has Celery's worker, and the patterns' test_workers_and_locks.py the killed ones.
"""

import re
from contextlib import contextmanager
from dataclasses import replace

import pytest

from lockcourse.checklist.shared_texts import shared_text
from tests.lock_contract.listings import LISTINGS, find, in_one_language
from tests.lock_contract.rules import FAULTS_BEFORE
from tests.lock_contract.worker import Worker

pytestmark = pytest.mark.needs("current-php", "redis-server")
OUTAGE_SECONDS = 30


def laravel_job(listing, members):
    imports = r"use Illuminate\Queue\Middleware\WithoutOverlapping;"
    job = f"{imports} class Job extends QueuedJob {{ public $accountId = 1; {members} }}"
    return replace(listing, source=listing.source + job, call="drain(new Job());")


def as_job(listing):
    if listing.stack == "symfony":
        handler = f"function () use ($dsn, $viaJob, $work) {{ {listing.call} }}"
        consume = rf"\Harness\consume({handler}, new KeepRetries())"
        return replace(listing, call=f"return {consume}['kept'] ? 'failed' : '';")
    if listing.stack == "laravel":
        limit, backoff, _, deadline, *_ = re.findall("`(.*?)`", shared_text("laravel_requeue"))
        call = listing.call.replace("$work]", "$this]")
        members = f"""public {limit}, {backoff};
            function retryUntil() {{ return {deadline}; }}
            function handle() {{ [$viaJob, $work] = [[], new Work()]; {call} }}"""
        return laravel_job(listing, members)
    return listing


JOBS = {name: as_job(one) for name, one in LISTINGS.items() if "-requeue-" in name}
for name, recipe, released_by in [
    ("redis_lock-middleware", "same_job_twice_at_once", "listing"),
    ("WithoutOverlapping", "lock_stays_after_crash", "framework"),
]:
    JOBS[name] = laravel_job(
        replace(LISTINGS["redis_lock-requeue-laravel"], source="", released_by=released_by),
        find(recipe, "middleware()") + "function handle() { fetch(); }",
    )


@pytest.mark.parametrize(
    "name", in_one_language(one for one in JOBS if "OUTAGE_SECONDS" in JOBS[one].source)
)
def test_timeouts_count_towards_the_deadline(name, server):
    listing = LISTINGS[name]
    source = listing.source.replace("OUTAGE_SECONDS = 60", "OUTAGE_SECONDS = 3")
    with Worker(replace(listing, source=source), server, timeout=2) as worker:
        outcome = worker.call(before=server.stalled)
        assert outcome.error and outcome.seconds <= 1


@pytest.mark.parametrize("name", JOBS)
def test_a_failover_and_an_outage(name, server):
    """In Python, the client has none of the library notes' options for a failover."""

    @contextmanager
    def down_until_the_lock_expires():
        with server.down():
            yield
        server.client.flushall()

    job = JOBS[name]
    # A job that starts again must wait for the lock that it could not release.
    during = down_until_the_lock_expires if job.stack in ("laravel", "symfony") else server.down
    with Worker(job, server) as worker:
        normal = worker.call()
        assert normal.runs and not (normal.error or normal.log), normal
        outcome = worker.call(before=server.failed_over)
        assert (outcome.error, outcome.result, outcome.runs) == ("", normal.result, normal.runs)
        faults = [{"before": getattr(server, name)} for name in FAULTS_BEFORE]
        for fault in [*faults, {"during": during}]:
            outcome = worker.call(seconds=OUTAGE_SECONDS, **fault)
            assert (outcome.error, outcome.result) == ("", normal.result), outcome
            is_repeated = job.released_by == "framework" and "during" in fault
            assert outcome.runs == normal.runs + is_repeated
        # While its cache is down, Laravel's worker takes no jobs, with or without a lock.
        endless = worker.call(before=server.refusing_writes)
        assert not endless.runs and (endless.error or endless.result == "failed"), endless
