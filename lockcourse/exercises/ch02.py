"""The grader for chapter 02: a request acquires a lock, and its queued job releases it.

Workers A and B are requests for the same account. Worker J runs the first job in the queue, which
is a Redis list, so the job knows only what the request has dispatched.
"""

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from lockcourse.bugs.rules import no_worker_raises
from lockcourse.exercises.grading_progress import numbered
from lockcourse.exercises.marking import Criterion, Mark, mark_fix
from lockcourse.exercises.owner_tokens import review_tokens
from lockcourse.exercises.php import (
    REDIS,
    PhpAnswer,
    PhpSource,
    Worker,
    WorkerFactory,
    grade_php,
    is_php,
    python_function,
)
from lockcourse.exercises.php_worker import PHP_CODE
from lockcourse.exercises.tracking import tracked
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.model.transitions import Transition
from locklab.engine.redis.versions import REDIS_7
from locklab.engine.replay import simulate
from locklab.engine.runtime.handles import Lab, Me

Request = Callable[[Me, int, Callable[[Any], None]], object]
Job = Callable[[Me, Any, Callable[[int], None]], object]

ACCOUNT = 42
KEY, QUEUE, EXPORTS = f"lock:export:{ACCOUNT}", "queue", f"exports:{ACCOUNT}"
TTL_S = 600
JOB = "J"
#: The commands that compare and delete without Lua, and the first server to have each.
_NEWER_SERVERS = {"DELEX": "redis 8.4", "DELIFEQ": "valkey 9"}


class _History(NamedTuple):
    """What has happened so far.

    Attributes:
        acquired: each worker that created the lock, with its token. The last is the holder.
        dispatched: the requests that queued a job, in order. J belongs to the first.
        checked: the workers that have read the lock while it was theirs.
    """

    acquired: tuple[tuple[str, object], ...] = ()
    dispatched: tuple[str, ...] = ()
    checked: frozenset[str] = frozenset()

    def request_of(self, worker: str) -> str:
        return self.dispatched[0] if worker == JOB and self.dispatched else worker

    def is_holder(self, worker: str) -> bool:
        return bool(self.acquired) and self.acquired[-1][0] == self.request_of(worker)


def _wrong_acquire(worker: str, step: Transition) -> str | None:
    expires_at_ms = step.after[KEY].expires_at_ms
    if worker == JOB:
        return "the job acquired the lock itself. It must take over the lock of its request"
    if expires_at_ms is None:
        return (
            "the lock has no TTL, so a crash at this point would block the account's exports "
            "forever"
        )
    if (ttl_s := (expires_at_ms - step.at_ms) / 1000) != TTL_S:
        return f"the lock must last {TTL_S} seconds, but its TTL is {ttl_s:,g} seconds"
    return None


def _wrong_release(history: _History, worker: str, step: Transition) -> str | None:
    if history.is_holder(worker):
        if worker in history.dispatched:
            return f"{worker} released the lock after queueing its job. Leave that to the job"
        if worker == JOB and EXPORTS not in step.after:
            return "the job released the lock without having exported"
        return None
    holder, token = history.acquired[-1]
    tokens, request = dict(history.acquired), history.request_of(worker)
    deleted = f"{worker} deleted {holder}'s lock"
    if request not in tokens:
        return f"{deleted}, although it never acquired one. Release only a lock that you acquired"
    if tokens[request] == token:
        return (
            f"{deleted}, and could not have told it from its own, because both requests stored "
            "the same value. Store a new, random owner token, and pass it to the job"
        )
    if worker in history.checked:
        return (
            f"{deleted}, because its own expired after it had checked the token. "
            "Compare and delete in one atomic operation"
        )
    return f"{deleted}. Delete the key only if it still contains the token that {request} stored"


def _observe(rule: Invariant, history: _History, step: Transition) -> tuple[_History, str | None]:
    worker = step.move.worker
    if not worker:
        return history, None
    before, after = step.before.get(KEY), step.after.get(KEY)
    if before is None and after is not None:
        acquired = (*history.acquired, (worker, after.value))
        return history._replace(acquired=acquired), _wrong_acquire(worker, step)
    if before is not None and after is None:
        return history, _wrong_release(history, worker, step)
    if before != after and not history.is_holder(worker):
        return history, (
            f"{worker} changed {history.acquired[-1][0]}'s lock. "
            "Set the key and its TTL in one command, and only if the key does not exist"
        )
    if after is not None and after.expires_at_ms is None:
        return history, f"{worker} removed the lock's TTL"
    return _observe_command(history, worker, step)


def _observe_command(
    history: _History, worker: str, step: Transition
) -> tuple[_History, str | None]:
    command = step.command.argvs[0] if step.command and step.command.argvs else ()
    if command[:2] == (b"RPUSH", QUEUE.encode()):
        if worker not in dict(history.acquired):
            return history, f"{worker} queued a job without having acquired {KEY}"
        return history._replace(dispatched=(*history.dispatched, worker)), None
    if command == (b"GET", KEY.encode()) and history.is_holder(worker):
        return history._replace(checked=history.checked | {worker}), None
    return history, None


_LOCK_RULES = Invariant(
    "The lock has a TTL, and only its owner changes it", _observe, start=_History()
)


def _reports_its_job(lab: Lab) -> str | None:
    """A request returns true if it queued a job, and otherwise false."""
    accepted = sum(result is True for result in lab.returned.values())
    jobs = lab.redis.llen(QUEUE) + int(lab.redis.get(EXPORTS) or 0)
    if accepted > jobs and JOB in lab.outcome:
        return f"a request returned true, but its job never called export({ACCOUNT})"
    if accepted > jobs:
        return "a request returned true without queueing a job"
    return "an export was queued or run that no request reported" if accepted < jobs else None


def _queues_one_job(lab: Lab) -> str | None:
    """Exactly one job is queued."""
    jobs = lab.redis.llen(QUEUE)
    return None if jobs == 1 else f"there should be one job in the queue, but there are {jobs}"


def _lock_is_free(lab: Lab) -> str | None:
    """The lock is released when the work has ended."""
    if not lab.redis.exists(KEY):
        return None
    if JOB not in lab.outcome:
        return "the lock is still held, although there is no job to release it"
    return (
        "the job left the lock in Redis. It must release it in a finally block, "
        "with the same token that the request stored"
    )


def _scenarios(
    request: WorkerFactory, job: WorkerFactory
) -> Iterator[tuple[str, dict[str, Worker], list[Any], int]]:
    """Yield each scenario's feedback, workers, additional invariants and number of pauses."""

    def click(at_s: int = 0, queue_fails_after_s: int | None = None) -> Worker:
        return request(ACCOUNT, QUEUE, queue_fails_after_s, delay_s=at_s)

    def run(at_s: int, export_fails: bool = False) -> Worker:
        return job(QUEUE, export_fails, delay_s=at_s)

    yield "Your code fails with a single request.", {"A": click()}, [_queues_one_job], 0
    yield (
        "Your code fails when request B arrives while A's job is waiting.",
        {"A": click(), "B": click(30)},
        [_queues_one_job],
        0,
    )
    yield (
        "Your code fails when two requests arrive together.",
        {"A": click(), "B": click()},
        [_queues_one_job],
        0,
    )
    yield "Your code fails when A's job, J, runs.", {"A": click(), JOB: run(60)}, [_lock_is_free], 0
    yield (
        "Your code fails when the export throws an exception.",
        {"A": click(), JOB: run(60, export_fails=True)},
        [_lock_is_free],
        0,
    )
    yield "Your code fails when the queue is down.", {"A": click(0, 0)}, [_lock_is_free], 0
    yield (
        "Your code fails when A's job, J, waits in the queue for longer than the TTL.",
        {"A": click(), "B": click(TTL_S + 30), JOB: run(TTL_S + 60)},
        [],
        0,
    )
    yield (
        "Your code fails when A's dispatch hangs for longer than the TTL, and then throws.",
        {"A": click(0, TTL_S + 60), "B": click(TTL_S + 30)},
        [],
        0,
    )
    yield (
        "Your code fails when the lock expires while the job, J, is releasing it.",
        {"A": click(), "B": click(), JOB: run(0)},
        [],
        1,
    )
    yield (
        "Your code fails when the lock expires while A is releasing it after a failed dispatch.",
        {"A": click(0, 0), "B": click()},
        [],
        1,
    )


def _use_server(server: str, lab: Lab) -> None:
    lab.server = server


def _grade_on(server: str, request: WorkerFactory, job: WorkerFactory) -> Mark:
    setup, example = partial(_use_server, server), None
    for feedback, workers, checks, pauses in numbered([*_scenarios(request, job)]):
        check = [_LOCK_RULES, no_worker_raises, _reports_its_job, *checks]
        bounds = {"setup": setup, "check": check, "pauses": pauses}
        mark = mark_fix(workers, [Criterion(feedback, bounds)], "")
        if not mark.solved:
            return mark
        example = example or mark.trace  # a solved mark has one if the answer printed something
    praise = (
        "The lock always has a TTL, it passes from the request to its job, "
        "and only its owner releases it, even after a delay in the queue."
    )
    return Mark(True, praise, example)


def on_suitable_server(grade: Callable[[str], Mark]) -> Mark:
    """Grade on Redis 7, or on a newer server if the answer uses one of its commands."""
    mark = grade(REDIS_7)
    for command, server in _NEWER_SERVERS.items():
        if not mark.solved and command in mark.sentence.upper():
            mark = grade(server)
            if mark.solved:
                remark = f"{command} needs {server.capitalize()} or later."
                return replace(mark, sentence=f"{mark.sentence}\n{remark}")
    return mark


def with_token_review(solved: Mark, worker: Worker, key: str, setup: Callable[[Lab], None]) -> Mark:
    """Judge the owner tokens of a worker that acquires `key` three times."""
    stored: dict[str, list[bytes]] = {}

    def collect(invariant: Invariant, state: Any, transition: Transition) -> tuple[Any, None]:
        for name, entry in transition.after.items():
            value = entry.value if isinstance(entry.value, bytes) else str(entry.value).encode()
            if value not in stored.setdefault(name, []):
                stored[name].append(value)
        return state, None

    simulate(worker, workers="A", setup=setup, check=Invariant("The tokens are recorded", collect))
    if len(stored.get(key, ())) < 3:
        return Mark(
            False,
            "One process stored the same token twice, so an old job could release a new lock. "
            "Generate a random token for every acquisition.",
        )
    return review_tokens(solved, stored[key], uses_counter=[b"1", b"2", b"3"] in stored.values())


def _grade(request: WorkerFactory, job: WorkerFactory, repeat: WorkerFactory) -> Mark:
    def grade(server: str) -> Mark:
        mark = _grade_on(server, request, job)
        if not mark.solved:
            return mark
        return with_token_review(mark, repeat(ACCOUNT, KEY), KEY, partial(_use_server, server))

    return on_suitable_server(grade)


def _request(
    answer: Request, me: Me, account_id: int, queue: str, fails_after_s: int | None
) -> bool:
    def dispatch(job: Any) -> None:
        if fails_after_s is not None:
            if fails_after_s:
                me.sleep(fails_after_s)
            raise RuntimeError("the queue is down")
        me.redis.rpush(queue, json.dumps(job))

    return bool(answer(me, account_id, dispatch))


def _job(answer: Job, me: Me, queue: str, fails: bool) -> None:
    if (payload := me.redis.lpop(queue)) is None:
        return
    failure = RuntimeError("the disk is full")

    def export(account_id: int) -> None:
        me.redis.incr(f"exports:{account_id}")
        if fails:
            raise failure

    try:
        answer(me, json.loads(payload), export)
    except RuntimeError as error:
        if error is not failure:
            raise


def _repeat(answer: Request, me: Me, account_id: int, key: str) -> None:
    for _ in range(3):
        answer(me, account_id, lambda job: None)
        me.redis.delete(key)


def _grade_php(php: PhpAnswer) -> Mark:
    return _grade(*(php.function(f"labkit{name}", REDIS) for name in ("Request", "Job", "Repeat")))


@tracked("export-lock")
def export_lock(request: Request | PhpSource, job: Job | None = None) -> Mark:
    """Grade two Python functions, or PHP that defines `requestExport` and `runExport`.

    The PHP may call the chapter's `acquireLock()` and `releaseLock()` without defining them.
    """
    if is_php(request) and job is None:
        return grade_php(request, _grade_php, [PHP_CODE / "lock.php", PHP_CODE / "export.php"])
    if not callable(request) or not callable(job):
        return Mark(
            False,
            "Pass two functions, as in export_lock(request_export, run_export), "
            "or the path of a .php file.",
        )
    return _grade(
        python_function(partial(_request, request)),
        python_function(partial(_job, job)),
        python_function(partial(_repeat, request)),
    )
