"""Unmodified redis-py clients: which calls are steps, and how timeouts appear to a worker."""

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from locklab import LabkitError, NotModelled, ScheduleError, explore, mutual_exclusion, replay
from tests.locklab.engine.programs import anything


def alone(worker, schedule, **settings):
    return replay(worker, schedule, workers="A", **settings)


def commands(trace):
    return [step.command for step in trace.steps]


# -- Retries and timeouts --------------------------------------------------------------------------


def test_me_redis_never_retries():
    def worker(me):
        return me.redis.set("lock", me.name, nx=True)

    assert alone(worker, "A?").pending["A"].how == "raised"


def test_each_retry_of_a_default_client_is_a_step():
    """The client times out, backs off and retries, and then finds its own lock busy."""

    def worker(me):
        return me.client().set("lock", me.name, nx=True)

    trace = alone(worker, "A? t t A")
    assert commands(trace)[::3] == ["SET lock A NX", "SET lock A NX"]
    assert (
        trace.steps[1].at_ms
        == 1000 * redis.Redis().connection_pool.connection_kwargs["socket_timeout"]
    )
    assert trace.pending["A"].value is None
    assert alone(worker, "A~ t t A").pending["A"].value is True


def test_a_lost_request_raises_after_the_socket_timeout():
    def worker(me):
        client = me.client(socket_timeout=0.2, retry=Retry(NoBackoff(), 0))
        try:
            client.incr("n")
        except redis.TimeoutError:
            return me.now()

    trace = alone(worker, "A~", partial=True)
    assert trace.about_to == "A waits for a reply for 200 ms"
    assert alone(worker, "A~ t").pending["A"].value == 0.2
    with pytest.raises(ScheduleError, match="A waits for a reply for 200 ms, until 200 ms"):
        alone(worker, "A~ A")


def test_other_workers_run_while_one_waits_for_a_reply():
    def patient(me):
        try:
            me.client(socket_timeout=1, retry=None).set("k", "A")
        except redis.TimeoutError:
            return me.redis.get("k")

    def other(me):
        me.redis.set("k", "B")

    trace = replay({"A": patient, "B": other}, "A? B t A")
    assert trace.pending["A"].value == "B"


def test_a_client_raises_when_its_retries_are_exhausted():
    def worker(me):
        client = me.client(socket_timeout=0.1, retry=Retry(NoBackoff(), 2))
        client.incr("n")

    trace = alone(worker, "A? t A~ t A? t")
    assert trace.pending["A"].reason.startswith("TimeoutError")
    found = explore(worker, check=anything, workers="A", faults={"?": 3})
    # 0, 1 or 2 lost replies and a success, or three lost replies and an error
    assert (found.schedules, sum(found.raised.values())) == (4, 1)


@pytest.mark.parametrize(
    "settings",
    [
        {"decode_responses": True},
        {"decode_responses": True, "db": 3},
        {"decode_responses": True, "host": "redis.invalid", "port": 1},
        {"decode_responses": True, "client_name": "me", "username": "u", "password": "p"},
        {"decode_responses": True, "single_connection_client": True},
        {"decode_responses": True, "max_connections": 1},
        {"decode_responses": True, "retry_on_error": [redis.ConnectionError]},
        {"decode_responses": True, "socket_timeout": None, "socket_connect_timeout": 1},
    ],
)
def test_client_settings_are_accepted_and_connecting_is_not_a_step(settings):
    def worker(me):
        client = me.client(**settings)
        client.set("k", "v")
        return client.get("k")

    assert alone(worker, "A A").pending["A"].value == "v"


def test_me_client_returns_bytes_and_me_redis_returns_text():
    def worker(me):
        me.redis.set("k", "v")
        return me.redis.get("k"), me.client().get("k")

    assert alone(worker, "A A A").pending["A"].value == ("v", b"v")


def test_databases_are_isolated():
    def worker(me):
        me.client(db=1).set("k", "v")
        return me.redis.get("k")

    assert alone(worker, "A A").pending["A"].value is None


@pytest.mark.parametrize("settings", [{"protocol": 3}, {"health_check_interval": 10}])
def test_unsupported_settings_are_rejected(settings):
    def worker(me):
        me.client(**settings).get("k")

    with pytest.raises(NotModelled):
        alone(worker, "A")


def test_response_callbacks_are_not_shared_between_workers():
    def odd(me):
        me.redis.set_response_callback("GET", lambda reply, **_: "odd")
        return me.redis.get("k")

    def even(me):
        return me.redis.get("k")

    trace = replay({"A": odd, "B": even}, "A B")
    assert (trace.pending["A"].value, trace.pending["B"].value) == ("odd", None)


# -- Pipelines, transactions and scripts -----------------------------------------------------------


def test_a_plain_pipeline_is_one_step_per_command():
    def worker(me):
        return me.redis.pipeline(transaction=False).set("a", 1).incr("a").get("a").execute()

    trace = alone(worker, "A A A")
    assert commands(trace) == ["SET a 1", "INCRBY a 1", "GET a"]
    assert trace.pending["A"].value == [True, 2, "2"]


def test_plain_pipelines_can_interleave():
    def worker(me):
        return me.redis.pipeline(transaction=False).incr("a").incr("a").execute()

    trace = replay(worker, "A B A B")
    assert (trace.pending["A"].value, trace.pending["B"].value) == ([1, 3], [2, 4])


def transaction(me):
    return me.redis.pipeline().incr("a").incr("a").execute()


def test_a_transaction_is_one_step():
    trace = replay(transaction, "B A")
    assert commands(trace) == ["MULTI; INCRBY a 1; INCRBY a 1; EXEC"] * 2
    assert trace.steps[0].reply == "[1, 2]"
    assert trace.pending["A"].value == [3, 4]


def test_a_transaction_runs_if_its_reply_is_lost_but_not_its_request():
    for schedule, value in (("A?", "2"), ("A~", None)):
        trace = alone(transaction, schedule, check=lambda lab: f"a is {lab.redis.get('a')}")
        assert trace.broken == f"a is {value}"
        assert isinstance(trace.pending["A"].error, redis.TimeoutError)


def optimistic(me):
    with me.redis.pipeline() as pipe:
        pipe.watch("a")
        before = pipe.get("a") or ""
        pipe.multi()
        pipe.set("a", before + me.name)
        try:
            pipe.execute()
        except redis.WatchError:
            return "conflict"
        return "done"


def test_watch_is_a_step_and_a_concurrent_write_aborts_the_transaction():
    trace = replay(optimistic, "A B A B A B")
    assert commands(trace)[::2] == ["WATCH a", "GET a", "MULTI; SET a A; EXEC"]
    assert [trace.pending[letter].value for letter in "AB"] == ["done", "conflict"]
    assert trace.steps[-1].reply == "(nil)"


def test_expiry_aborts_a_watched_transaction_as_in_redis_6_0_9():
    def holder(me):
        me.redis.set("a", "x", px=100)

    trace = replay({"A": optimistic, "B": holder}, "B A A t A")
    assert trace.pending["A"].value == "conflict"


def test_watch_prevents_lost_updates_in_every_schedule():
    def all_that_is_done_is_there(lab):
        done = sorted(w for w, answer in lab.returned.items() if answer == "done")
        there = sorted(lab.redis.get("a") or "")
        return None if done == there else f"done {done}, there {there}"

    found = explore(optimistic, check=all_that_is_done_is_there, workers="ABC", pauses=0)
    assert found.schedules == 1_680  # 9! / 3!**3
    assert found.verdict == "holds within bounds"


def test_a_watch_ends_with_its_transaction():
    def twice(me):
        return optimistic(me), optimistic(me)

    trace = replay(twice, "A A A A A A", workers="A")
    assert trace.pending["A"].value == ("done", "done")


def test_a_script_is_one_step_including_its_loading():
    def worker(me):
        script = me.redis.register_script("-- twice\nreturn 2 * redis.call('INCR', KEYS[1])")
        return script(keys=["n"]), script(keys=["n"]), script.sha

    trace = alone(worker, "A A")
    assert commands(trace) == ["EVAL <twice> n"] * 2
    assert trace.pending["A"].value[:2] == (2, 4)


def test_a_noscript_error_is_not_a_step():
    def worker(me):
        try:
            me.redis.evalsha("0" * 40, 0)
        except redis.exceptions.NoScriptError:
            return me.redis.incr("n")

    assert commands(alone(worker, "A")) == ["INCRBY n 1"]


def test_connection_commands_are_not_steps():
    def worker(me):
        me.redis.client_setname("me")
        me.redis.select(0)
        me.redis.script_load("return 1")
        assert me.redis.script_exists("0" * 40) == [False]
        return me.redis.incr("n")

    assert commands(alone(worker, "A")) == ["INCRBY n 1"]


def test_smembers_and_keys_replies_are_sorted():
    def worker(me):
        me.redis.sadd("s", *"zxyabc")
        me.redis.sadd("t", "q")
        return me.redis.execute_command("SMEMBERS", "s"), me.redis.keys()

    trace = alone(worker, "AAAA")
    assert trace.steps[2].reply == '["a", "b", "c", "x", "y", "z"]'
    assert trace.steps[3].reply == '["s", "t"]'


# -- redis-py's Lock -------------------------------------------------------------------------------


def without_waiting(me):
    lock = me.redis.lock("lock", timeout=10, blocking=False)
    if not lock.acquire():
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    lock.release()
    return "done"


def with_waiting(me):
    lock = me.redis.lock("lock", timeout=10, blocking_timeout=0.25, sleep=0.1)
    if not lock.acquire():
        return "busy"
    with me.critical_section():
        me.redis.incr("work")
    lock.release()
    return "done"


def test_redis_py_lock_provides_mutual_exclusion_without_pauses():
    found = explore(without_waiting, check=mutual_exclusion, workers="ABC", pauses=0)
    # If A wins: 3! schedules with both others rejected, 2 * 2 with one, 6 with none. Same for B, C.
    assert (found.schedules, found.violating) == (3 * (6 + 4 + 6), 0)
    assert found.worked == found.schedules


def test_a_pause_past_the_ttl_admits_two_workers_and_release_raises():
    found = explore(without_waiting, check=mutual_exclusion, pauses=1)
    assert str(found.counterexample.schedule) == "A t B"
    trace = replay(without_waiting, "A t B A A B B")
    assert trace.pending["A"].reason.startswith("LockNotOwnedError")
    assert trace.pending["B"].value == "done"


def test_release_deletes_the_lock_key():
    def nothing_left(lab):
        return None if lab.redis.get("lock") is None else "the lock is still there"

    found = explore(without_waiting, check=nothing_left, pauses=0)
    assert (found.schedules, found.violating) == (6, 0)


def test_a_blocking_lock_has_a_finite_deterministic_search():
    first, second = (
        explore(with_waiting, check=mutual_exclusion, workers="AB", pauses=0) for _ in range(2)
    )
    assert first == second
    assert (first.schedules, first.violating) == (6, 0)
    paused = explore(with_waiting, check=mutual_exclusion, workers="AB", pauses=1)
    assert paused.verdict == "violated"
    assert str(paused.counterexample.schedule) == "A t B"


def test_a_blocking_lock_polls_until_its_timeout():
    trace = replay(with_waiting, "A B t B t B", partial=True)
    assert [step.at_ms for step in trace.steps] == [0, 0, 100, 100, 200, 200]
    assert trace.pending["B"].value == "busy"


def test_lock_tokens_are_deterministic_and_differ_between_workers():
    (first, second), (again, _) = (
        [step.command.split()[2] for step in replay(without_waiting, "A B", partial=True).steps]
        for _ in range(2)
    )
    assert first == again != second


def test_multi_without_exec_is_rejected():
    def worker(me):
        me.redis.execute_command("MULTI")

    with pytest.raises(NotModelled, match="use a pipeline"):
        alone(worker, "A")


def test_server_errors_raise_redis_py_exceptions():
    def worker(me):
        me.redis.set("k", "text")
        me.redis.incr("k")

    trace = alone(worker, "A A")
    assert isinstance(trace.pending["A"].error, redis.ResponseError)
    assert trace.steps[1].reply == "(error) ERR value is not an integer or out of range"


def test_a_worker_cannot_swallow_labkit_errors():
    def worker(me):
        try:
            me.redis.execute_command("WAIT", 1, 0)
        except Exception:
            return "survived"

    with pytest.raises(LabkitError, match="WAIT"):
        alone(worker, "A")
