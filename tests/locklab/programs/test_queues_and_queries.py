"""A report blames neither the queue for a job's race, nor a race for what also fails serially."""

from functools import partial

import pytest

from locklab import replay, serializable_outcome
from locklab.command.invariants import _returns_no_rows
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.queue_commands import queue_steps
from locklab.command.report.races import operations
from locklab.engine.program import Program
from locklab.engine.replay import executing
from locklab.engine.serial_repeat import _with_wrong_data
from locklab.stores import sqlite

pytestmark = pytest.mark.slow

TWICE = _returns_no_rows("SELECT n FROM letters GROUP BY n HAVING COUNT(*) > 1")


def shop(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE parts (id INT PRIMARY KEY, done INT)",
        "CREATE TABLE letters (n INT)",
        "INSERT INTO parts VALUES (1, 0), (2, 0)",
    )
    lab.redis.rpush("queues:default", 1, 2)


def finish(me):
    sql = me.shared.db.execute
    sql("UPDATE parts SET done = 1 WHERE id = ?", int(me.redis.lpop("queues:default")))
    if not sql("SELECT id FROM parts WHERE done = 0").rows:
        sql("INSERT INTO letters VALUES (1)")


def test_two_jobs_that_both_seem_to_be_the_last():
    found = diagnose(replay(finish, "A B " * 4, setup=shop, check=serializable_outcome))
    assert found.advice is Advice.WRITE_AND_CHECK
    assert found.explanation.startswith('A (step 3) and B (step 4) both wrote "parts"')
    assert found.divergence.read.command.name == "SELECT" and not {1, 2} & found.steps


@pytest.mark.parametrize(
    ("commands", "steps"),
    [
        (["LPOP queues:default", "SET queue:lock 1"], {1}),
        (["LINDEX queues:default 0", "LPOP queues:default"], set()),
        (["RPUSH winners 1"], set()),
    ],
    ids=["a pop", "a read before the pop", "another list"],
)
def test_only_a_queue_that_is_used_atomically_is_left_out(commands, steps):
    def worker(me):
        for each in commands:
            me.redis.execute_command(*each.split())

    trace = replay(worker, "A " * len(commands), setup=shop, partial=True)
    assert queue_steps(trace, operations(trace)) == steps


def send(me, checks=False):
    if not me.shared.db.execute("SELECT n FROM letters").rows or not checks:
        me.shared.db.execute("INSERT INTO letters VALUES (1)")


@pytest.mark.parametrize(("checks", "serial"), [(False, "A A B B"), (True, None)])
def test_a_query_is_tried_on_the_serial_runs(checks, serial):
    worker = partial(send, checks=checks)
    found = replay(worker, "A B A B", setup=shop, check=TWICE)
    assert diagnose(found).anomaly != "no race"
    program = Program(worker, "AB", shop, TWICE)
    with executing(program, ()) as execution:
        schedule = _with_wrong_data(program, execution.space, found)
    assert (schedule and str(schedule)) == serial


@pytest.mark.parametrize(
    ("check", "advice"),
    [
        (TWICE, Advice.RECORD_IF_ONCE),
        (_returns_no_rows("SELECT id FROM parts"), Advice.CHECK_SERIAL_RUN),
    ],
    ids=["repeated work", "the initial data"],
)
def test_a_query_that_fails_one_at_a_time(check, advice):
    found = diagnose(replay(send, "B B A A", setup=shop, check=check))
    assert found.advice is advice
    assert "one at a time (B, then A)" in found.explanation


def test_an_unexplained_overlap_is_not_called_serial():
    assert not diagnose(replay(finish, "A B " * 4, setup=shop, check=TWICE)).anomaly
