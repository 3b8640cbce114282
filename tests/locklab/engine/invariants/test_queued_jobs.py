"""Queueing a job once is work. Taking, acknowledging or retrying one is not."""

import pytest

from locklab import explore, serializable, stores
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.model.verdict import Reason, Verdict

DUE, LATER = EPOCH_S - 5, EPOCH_S + 60


def setup(lab):
    lab.redis.rpush("queues:ready", "job")
    lab.redis.rpush("inbox", "job")
    lab.redis.zadd("queues:delayed", {"job": DUE})
    lab.redis.zadd("queues:priority", {"job": 0})
    lab.redis.hset("jobs:attempts", "7", 0)
    lab.redis.xadd("queues:stream", {"body": "job"})
    lab.redis.xgroup_create("queues:stream", "all", "0")
    lab.shared.db = stores.sqlite(
        "CREATE TABLE jobs (payload TEXT)",
        "INSERT INTO jobs VALUES ('old')",
        "CREATE TABLE processed_jobs (n INT)",
        "CREATE TABLE invoice (n INT)",
    )


def run(guard, *commands, check=serializable):
    """Explore workers that send the commands if `guard` succeeds. SQL is in upper case."""

    def worker(me):
        def send(command):
            if command.split()[0].islower():
                return me.redis.execute_command(*command.split())
            return me.shared.db.execute(command)

        if send(guard):
            for command in commands:
                send(command)

    return explore(worker, setup=setup, check=check, pauses=0)


ONCE = "set lock:export a nx ex 30"
PUSH = "rpush queues:mail job"


@pytest.mark.slow
@pytest.mark.parametrize(
    "commands",
    [
        (ONCE, PUSH),
        (ONCE, PUSH, "rpush queues:mail:notify 1"),
        (ONCE, f"zadd queues:mail:delayed {LATER} job"),
        (ONCE, "xadd queues:stream * body job"),
        (ONCE, "INSERT INTO jobs VALUES ('export')"),
        ("zrem queues:delayed job", PUSH),
    ],
    ids=str,
)
def test_a_job_that_is_queued_once_is_work(commands):
    result = run(*commands)
    assert result.verdict == Verdict.HOLDS, result


def test_a_job_that_can_be_queued_twice_fails():
    result = run("zscore queues:delayed job", "zrem queues:delayed job", PUSH)
    assert result.verdict == Verdict.VIOLATED, result


NOT_WORK = {
    "only locks": (ONCE,),
    "queues on every run": ("ping", PUSH),
    "takes": ("rpoplpush queues:ready queues:processing",),
    "takes a due job": ("zrem queues:delayed job", f"zadd queues:reserved {LATER} job"),
    "acknowledges": ("rpoplpush queues:ready queues:processing", "lpop queues:processing"),
    "retries at once": ("lpop queues:ready", PUSH),
    "retries later": ("lpop queues:ready", f"zadd queues:delayed {LATER} retry"),
    "retries a job with a priority": ("zpopmin queues:priority", PUSH),
    "retries an entry": ("xreadgroup group all me streams queues:stream >", PUSH),
    "retries a field": ("hdel jobs:attempts 7", PUSH),
    "retries a row": (ONCE, "DELETE FROM jobs", "INSERT INTO jobs VALUES ('retry')"),
    "moves and takes": (
        "zrem queues:delayed job",
        *(PUSH, f"zadd queues:reserved {LATER} other", "zrem queues:reserved other"),
    ),
    "records a failure": (ONCE, "rpush queues:errors job"),
    "queues an error": (ONCE, "rpush queues:mail SQLSTATE[42S02]"),
    "logs": (ONCE, "rpush jobs:log started"),
    "wakes a worker": (ONCE, "rpush queues:mail:notify 1"),
    "marks in a hash": (f"hsetnx jobs:started 7 {EPOCH_S}",),
    "marks in a table": (ONCE, "INSERT INTO processed_jobs VALUES (7)"),
    "creates a consumer group": (ONCE, "xgroup create queues:stream more 0"),
    "finds no row": (ONCE, "SELECT * FROM invoice", "INSERT INTO jobs VALUES ('summary')"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", NOT_WORK)
def test_other_writes_to_a_queue_are_no_evidence(name):
    result = run(*NOT_WORK[name])
    assert result.cause and result.cause.reason is Reason.DATA_NOT_REACHED, result


@pytest.mark.parametrize(("guard", "ignored"), [(ONCE, "queues:mail"), ("lpop inbox", "inbox")])
def test_ignoring_a_queue_gives_no_evidence(guard, ignored):
    result = run(guard, PUSH, check=serializable.ignoring(ignored))
    assert result.cause and result.cause.reason is Reason.DATA_NOT_REACHED, result
