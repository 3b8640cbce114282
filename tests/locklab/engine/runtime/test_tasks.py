"""asyncio tasks are scheduled like threads of their process and use virtual time."""

import asyncio
import subprocess
import sys
import threading
from math import comb

import pytest
import redis

from locklab import LabkitError, NotModelled, explore, mutual_exclusion, replay, simulate
from locklab.engine.model.errors import WorkerStuckInPython
from locklab.engine.redis import private_apis
from tests.locklab.engine.programs import anything, counting

pytestmark = pytest.mark.slow


def ends(worker, schedule, workers="A"):
    """What worker A returned."""
    return replay(worker, schedule, workers=workers).pending["A"].value


def together(*commands):
    """So many commands, one after the other, in each of several tasks."""

    async def count(me, n, task):
        for _ in range(n):
            await me.aredis.incr(f"counter of {me.name}{task}")

    async def worker(me):
        await asyncio.gather(*(count(me, n, task) for task, n in enumerate(commands)))

    return worker


# -- Schedule counts -------------------------------------------------------------------------------


@pytest.mark.parametrize("commands", [1, 3, 5])
def test_an_asynchronous_worker_interleaves_like_a_plain_one(commands):
    async def count(me):
        for _ in range(commands):
            await me.aredis.incr(f"counter of {me.name}")

    for workers in (count, {"A": count, "B": counting(commands)}):
        found = explore(workers, check=anything, pauses=0)
        assert found.schedules == comb(2 * commands, commands)


@pytest.mark.parametrize("commands", [(2, 2), (1, 4), (1, 1, 2)])
def test_tasks_interleave_like_threads(commands):
    tasks = explore(together(*commands), check=anything, workers="A", pauses=0)
    threads = explore({"A": [counting(n) for n in commands]}, check=anything, pauses=0)
    assert tasks.schedules == threads.schedules
    assert tasks.schedules == {(2, 2): 6, (1, 4): 5, (1, 1, 2): 12}[commands]


def test_a_synchronous_command_blocks_the_event_loop():
    """The other task's first command is in flight (3 positions), but its second must wait."""

    async def worker(me, blocks):
        async def other():
            await me.aredis.incr("other")
            await me.aredis.incr("other")

        task = asyncio.create_task(other())
        await asyncio.sleep(0)
        for _ in range(2):
            if blocks:
                me.redis.incr("main")
            else:
                await me.aredis.incr("main")
        await task

    for blocks, schedules in (True, 3), (False, 6):
        found = explore(lambda me, b=blocks: worker(me, b), check=anything, workers="A", pauses=0)
        assert found.schedules == schedules


# -- asyncio features ------------------------------------------------------------------------------


def test_asyncio_events_queues_locks_and_task_groups_work():
    async def worker(me):
        ready, inbox, guard, seen = asyncio.Event(), asyncio.Queue(), asyncio.Lock(), []

        async def helper():
            await ready.wait()
            seen.append(await me.aredis.incr("n"))
            await inbox.put("letter")
            async with guard:
                seen.append(await me.aredis.incr("n"))

        async with asyncio.TaskGroup() as group:
            group.create_task(helper())
            async with guard:
                ready.set()
                seen.append(await inbox.get())
                seen.append(await me.aredis.incr("n"))
        return seen

    assert ends(worker, "A2 A A2") == [1, "letter", 2, 3]
    assert explore(worker, check=anything, workers="A", pauses=0).schedules == 1


def test_the_trace_shows_tasks_sleeping_and_waking():
    async def worker(me):
        await asyncio.gather(asyncio.sleep(0.05), asyncio.sleep(0.1))
        return me.now(), asyncio.get_running_loop().time()

    assert replay(worker, "t", workers="A", partial=True).about_to == (
        "A waits for a task · A3 sleeps for 100 ms"
    )
    trace = replay(worker, "t t", workers="A")
    assert [step.notes[0] for step in trace.steps] == ["A2 wakes", "A3 wakes"]
    assert trace.pending["A"].value == (0.1, 0.1)


@pytest.mark.parametrize("wait", ["wait_for", "timeout"])
@pytest.mark.parametrize(
    ("schedule", "value", "left"),
    [("A", 1, "1"), ("t", "late", None), ("A- t", "late", "1"), ("A- A", 1, "1")],
)
def test_a_timed_out_command_may_or_may_not_have_run(schedule, value, left, wait):
    async def worker(me):
        try:
            if wait == "wait_for":
                return await asyncio.wait_for(me.aredis.incr("n"), 0.05)
            async with asyncio.timeout(0.05):
                return await me.aredis.incr("n")
        except TimeoutError:
            return "late"

    def same(lab):
        return None if lab.redis.get("n") == left else "something else is left"

    trace = replay(worker, schedule, workers="A", check=same)
    assert (trace.pending["A"].value, trace.broken) == (value, None)


def test_a_cancelled_blpop_does_not_consume_an_item():
    async def worker(me):
        try:
            await asyncio.wait_for(me.aredis.blpop("queue", 0), 0.05)
        except TimeoutError:
            await me.aredis.rpush("queue", "x")
            return await me.aredis.lpop("queue")

    assert ends(worker, "A t A A") == "x"


def test_a_cancelled_task_cleans_up():
    async def worker(me):
        async def other():
            try:
                await me.aredis.incr("a")
            finally:
                await me.aredis.incr("b")

        task = asyncio.create_task(other())
        await me.aredis.incr("main")
        task.cancel()
        await asyncio.wait([task])
        return await me.aredis.mget("a", "b"), task.cancelled()

    trace = replay(worker, "A A2 A", workers="A")
    assert trace.pending["A"].value == ([None, "1"], True)
    assert trace.steps[1].notes == ("A2 was cancelled",)


def test_leftover_tasks_are_cancelled_in_creation_order():
    async def worker(me):
        async def other(number):
            try:
                await asyncio.Event().wait()
            finally:
                await me.aredis.rpush("ended", number)

        tasks = [asyncio.create_task(other(number)) for number in range(5)]
        await me.aredis.incr("n")
        return len(tasks)

    for _ in range(2):
        trace = simulate(worker, workers="A")
        assert [step.command for step in trace.steps[1:]] == [f"RPUSH ended {n}" for n in range(5)]


def test_sets_of_tasks_have_the_same_order_in_every_run():
    async def worker(me):
        tasks = [asyncio.create_task(me.aredis.incr(key)) for key in "abcde"]
        _, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in pending:
            task.cancel()
            await me.aredis.rpush("pending", task.get_name())
        return [await one for one in asyncio.as_completed(map(me.aredis.incr, "zyxw"))]

    trace = simulate(worker, workers="A")
    assert [step.command for step in trace.steps] == [
        "INCRBY a 1",
        *(f"RPUSH pending Task-{n}" for n in (3, 4, 5, 6)),
        *(f"INCRBY {key} 1" for key in "zyxw"),
    ]


def test_an_unretrieved_task_exception_appears_in_the_trace():
    async def worker(me):
        async def helper():
            raise ValueError(await me.aredis.incr("n"))

        task = asyncio.create_task(helper())
        await asyncio.sleep(1)
        return task.done()

    trace = replay(worker, "A2 t", workers="A")
    assert trace.steps[0].notes == ("A2 raised ValueError: 1",)
    assert trace.pending["A"].value is True


def test_work_in_a_thread_does_not_block_the_loop():
    async def worker(me):
        async def beat():
            await asyncio.sleep(0.03)
            return await me.aredis.incr("beats")

        _, beats = await asyncio.gather(asyncio.to_thread(me.work, 0.1), beat())
        return beats, me.now()

    assert ends(worker, "t A3 t") == (1, 0.1)


def test_a_busy_loop_delays_its_tasks():
    async def worker(me):
        async def beat():
            await asyncio.sleep(0.03)
            await me.aredis.incr("beats")

        task = asyncio.create_task(beat())
        await asyncio.sleep(0)
        me.work(0.1)
        await task

    trace = replay(worker, "t t A2", workers="A")
    assert trace.steps[0].notes == ("A2 wakes", "A2 cannot run: its loop is busy")
    assert [step.at_ms for step in trace.steps] == [30, 100, 100]


def test_all_common_ways_to_run_a_loop_are_supported():
    async def incr(me):
        return await me.aredis.incr("n")

    def by_hand(me):
        loop = asyncio.new_event_loop()
        try:
            return loop.run_until_complete(incr(me))
        finally:
            loop.close()

    def as_once(me):
        return asyncio.get_event_loop().run_until_complete(incr(me))

    def in_two_threads(me):
        other = threading.Thread(target=asyncio.run, args=(incr(me),))
        other.start()
        asyncio.run(incr(me))
        other.join()
        return 1

    for worker in (incr, lambda me: asyncio.run(incr(me)), by_hand, as_once):
        assert ends(worker, "A") == 1
    assert explore(in_two_threads, check=anything, workers="A", pauses=0).schedules == 2
    assert explore({"A": (incr, incr)}, check=anything, pauses=0).schedules == 2


# -- redis-py's asynchronous client ----------------------------------------------------------------


def test_async_transactions_and_scripts_take_the_usual_steps():
    async def worker(me):
        async with me.aredis.pipeline() as pipe:
            await pipe.watch("n")
            pipe.multi()
            pipe.incr("n")
            executed = await pipe.execute()
        return (
            executed,
            await me.aredis.eval("return 7", 0),
            await me.aredis.register_script("return 8")(),
        )

    assert ends(worker, "A A A A") == ([1], 7, 8)


def test_the_lock_of_redis_py_waits_in_virtual_time():
    async def worker(me):
        async with me.aredis.lock("lock", timeout=1, sleep=0.2):
            with me.critical_section():
                await me.aredis.incr("work")

    trace = replay(worker, "A B t B A A t B B B")
    assert [step.at_ms for step in trace.steps if str(step.move) == "t"] == [200, 400]
    assert not replay(worker, "A B t B A A t B B B", check=mutual_exclusion).broken


def test_the_default_async_client_retries_after_a_timeout():
    async def worker(me):
        return await me.client(asyncio=True, socket_timeout=0.5).incr("n")

    trace = replay(worker, "A? t t A", workers="A")
    assert trace.pending["A"].value == 2
    assert trace.steps[1].at_ms == 500


def test_a_fault_affects_the_task_that_sent_the_command():
    async def worker(me):
        async def other():
            try:
                await me.aredis.incr("n")
            except redis.TimeoutError:
                return "time-out"
            except redis.ConnectionError:
                return "down"

        answers = await asyncio.gather(other(), other())
        return answers, await me.aredis.get("n")

    assert ends(worker, "A2? A3 A") == (["time-out", None], "2")
    assert ends(worker, "A2 A3~ A3^ A") == ([None, "time-out"], "2")
    assert ends(worker, "A2- A3 A2 A") == ([None, None], "2")
    assert str(replay(worker, "A2 A!", workers="A").pending["A"]) == "crashed"


# -- Unsupported usage and cleanup -----------------------------------------------------------------


async def connects(me):
    await asyncio.open_connection("localhost", 6379)


async def redis_of_its_own(me):
    await redis.asyncio.Redis().get("k")


async def starts_a_program(me):
    await asyncio.create_subprocess_exec("true")


def another_loop(me):
    loop = asyncio.SelectorEventLoop()
    loop.call_soon(loop.stop)
    loop.run_forever()


async def spins(me):
    while True:
        await asyncio.sleep(0)


@pytest.mark.parametrize(
    ("worker", "kind", "output"),
    [
        (connects, NotModelled, "calls create_connection of its event loop, which reaches outside"),
        (redis_of_its_own, NotModelled, "calls create_connection.*client me.aredis"),
        (starts_a_program, NotModelled, "calls subprocess_exec of its event loop"),
        (another_loop, NotModelled, "runs an event loop of another kind.*Use asyncio.run"),
        (spins, WorkerStuckInPython, "without sending a command"),
    ],
)
def test_unsupported_asyncio_usage_has_a_clear_error_message(worker, kind, output):
    with pytest.raises(kind, match=output):
        replay(worker, "", workers="A", partial=True)


def test_a_nested_loop_raises_the_usual_asyncio_error():
    async def worker(me):
        inner = asyncio.sleep(1)
        try:
            asyncio.run(inner)
        finally:
            inner.close()

    trace = replay(worker, "", workers="A")
    assert str(trace.pending["A"]) == (
        "raised RuntimeError: asyncio.run() cannot be called from a running event loop"
    )


def test_using_another_workers_client_is_rejected():
    clients = {}

    async def worker(me):
        await clients.setdefault("first", me.aredis).get("k")

    assert "belongs to worker A" in explore(worker, check=anything).undecided
    with pytest.raises(LabkitError, match="Code outside the workers uses a client"):
        asyncio.run(clients["first"].get("k"))


def test_asyncio_is_unaffected_outside_workers(capfd):
    def state():
        policy = private_apis.LoopPolicy or asyncio
        names = ("sleep", "wait_for", "all_tasks", "as_completed")
        methods = ("new_event_loop", "get_event_loop", "set_event_loop")
        return (
            [getattr(asyncio, name) for name in names],
            [vars(policy)[name] for name in methods],
            asyncio.BaseEventLoop.run_forever,
            sys.get_asyncgen_hooks(),
            asyncio._get_running_loop(),
        )

    async def raises(me):
        async with me.aredis.lock("lock", timeout=1):
            raise ValueError

    async def outside():
        """As in a notebook, whose cells run in an event loop."""
        before = state()
        task = asyncio.create_task(asyncio.sleep(0, "done"))
        assert explore(together(1, 1), check=anything, workers="A", faults="!").schedules == 5
        explore(raises, check=anything)
        assert "reaches outside" in explore(connects, check=anything).undecided
        assert state() == before
        return await task

    before = state()
    assert asyncio.run(outside()) == "done"
    assert state() == before
    assert capfd.readouterr() == ("", "")


def test_a_search_inside_a_task_keeps_each_current_task():
    """Jupyter runs every cell inside a task, and Python 3.14 tracks that task per thread."""

    async def worker(me):
        task = asyncio.current_task()
        me.redis.incr("counter")
        return asyncio.current_task() is task

    def same_task(lab):
        return None if all(lab.returned.get(name) for name in "AB") else "the task has changed"

    async def cell():
        task = asyncio.current_task()
        result = explore(worker, check=same_task, pauses=0)
        assert asyncio.current_task() is task
        return result.schedules, result.violating

    assert asyncio.run(cell()) == (2, 0)


WITHOUT_POLICIES = """
import asyncio

loops = []
functions = {
    "new_event_loop": lambda: asyncio.SelectorEventLoop(),
    "set_event_loop": lambda loop: loops.append(loop),
    "get_event_loop": lambda: asyncio._get_running_loop() or loops[-1],
}
for module in asyncio, asyncio.events:
    vars(module).update(functions)
    for name in [name for name in vars(module) if "policy" in name.lower()]:
        delattr(module, name)

from labkit import explore, serializable

async def count(me):
    assert asyncio.get_event_loop() is asyncio.get_running_loop()
    n = int(await me.aredis.get("n") or 0)
    await asyncio.sleep(3600)
    await me.aredis.set("n", n + 1)

for worker in (
    lambda me: me.redis.incr("n"),
    count,
    lambda me: asyncio.run(count(me)),
    lambda me: asyncio.new_event_loop().run_until_complete(count(me)),
):
    print(explore(worker, check=serializable).verdict)
print(asyncio.run(asyncio.sleep(0, "outside")))
"""


def test_the_workbook_runs_on_a_python_without_event_loop_policies():
    output = subprocess.check_output([sys.executable, "-c", WITHOUT_POLICIES], text=True)
    assert output.splitlines() == ["holds within bounds", *["violated"] * 3, "outside"]
