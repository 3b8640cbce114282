"""The graders of released notebook 10 accept correct answers and explain wrong ones."""

import contextlib

import pytest
import redis

from labkit.exercises import nb10

pytestmark = pytest.mark.slow

PHP = """
<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
"""


def gives_back(me):
    if me.redis.decr("free") >= 0:
        me.redis.incr("inside")
    else:
        me.redis.incr("free")


def in_a_script(me):
    me.redis.eval(
        "if tonumber(redis.call('GET', 'free')) > 0 then redis.call('DECR', 'free') "
        "redis.call('INCR', 'inside') end",
        0,
    )


def watched(me):
    with me.redis.pipeline() as pipe:
        pipe.watch("free")
        free = int(pipe.get("free"))
        pipe.multi()
        if free > 0:
            pipe.decr("free")
            pipe.incr("inside")
        with contextlib.suppress(redis.WatchError):  # somebody was quicker
            pipe.execute()


@pytest.mark.parametrize("job", [gives_back, in_a_script, watched])
def test_correct_fixes_pass(job):
    mark = nb10.let_one_in(job)
    assert mark.solved, mark


def looks_first(me):
    if int(me.redis.get("free")) > 0:
        me.redis.decr("free")
        me.redis.incr("inside")


def under_a_lock(me):
    if me.redis.set("lock", me.token(), nx=True, px=100):
        looks_first(me)
        me.redis.delete("lock")


def lock_without_ttl(me):
    if me.redis.setnx("lock", me.token()):
        looks_first(me)
        me.redis.delete("lock")


def never_gives_back(me):
    if me.redis.decr("free") >= 0:
        me.redis.incr("inside")


def never_looks_at_the_sign(me):
    if me.redis.setnx("place", me.name):
        me.redis.decr("free")
        me.redis.incr("inside")


@pytest.mark.parametrize(
    ("job", "sentence"),
    [
        (never_looks_at_the_sign, "a car entered although no space was free"),
        (looks_first, "2 cars are inside, but there is one space"),
        (under_a_lock, "The job fails when one worker is paused"),
        (lock_without_ttl, "A crash blocks the car park"),
        (never_gives_back, "1 inside, and the sign says that -1 are free"),
        (lambda me: None, "no car is inside, although a space was free"),
        (lambda me: me.redis.incr("inside"), "2 cars are inside, but there is one space"),
    ],
)
def test_wrong_fixes_get_specific_feedback(job, sentence):
    mark = nb10.let_one_in(job)
    assert not mark.solved
    assert sentence in mark.sentence


@pytest.mark.needs("php")
def test_a_php_script_is_graded_too():
    wrong = PHP + "if ($redis->get('free') > 0) { $redis->decr('free'); $redis->incr('inside'); }"
    right = PHP + "$redis->incr($redis->decr('free') >= 0 ? 'inside' : 'free');"
    assert "2 cars are inside" in nb10.let_one_in(wrong).sentence
    assert nb10.let_one_in(right).solved


def test_missing_php_suggests_python(monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert "answer in Python" in nb10.let_one_in(PHP).sentence


def test_only_the_unique_key_design_passes():
    solved = {design for design in nb10.DESIGNS if nb10.decide_it(design).solved}
    assert solved == {"a unique key for the open loan of a laptop"}
    assert "Choose one of: look whether" in nb10.decide_it("a lock").sentence
    assert "Choose one of: look whether" in nb10.decide_it().sentence  # all lines are comments


def test_feedback_explains_an_unusual_worker_name():
    _, locked, _ = nb10.DESIGNS
    assert '"A A S S A A" lends it twice (S is the colleague' in nb10.decide_it(locked).sentence
