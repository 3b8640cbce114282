"""The flash sale accepts atomic sales and rejects designs that rely on a lock alone."""

import contextlib
import re

import pytest
import redis

from lockcourse.exercises import ch10
from tests.project.source import ROOT

pytestmark = pytest.mark.slow

SELL = """if tonumber(redis.call('GET', 'stock')) > 0 then
redis.call('DECR', 'stock') redis.call('RPUSH', 'orders', 'customer') end"""
CONNECT = "<?php $r = new Redis(); $r->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));"


def lua(me):
    me.redis.eval(SELL, 0)


def watch(me):
    with me.redis.pipeline() as pipe, contextlib.suppress(redis.WatchError):
        pipe.watch("stock")
        if int(pipe.get("stock")) > 0:
            pipe.multi()
            pipe.decr("stock").rpush("orders", me.name).execute()


def unconditional(me):
    me.redis.pipeline().decr("stock").rpush("orders", me.name).execute()


def multi_without_watch(me):
    if int(me.redis.get("stock")) > 0:
        unconditional(me)


def decrement_first(me):
    if me.redis.decr("stock") >= 0:
        me.redis.rpush("orders", me.name)
    else:
        me.redis.incr("stock")


def never_releases(me):
    if me.redis.setnx("lock", me.name):
        lua(me)


def waits_for_expiry(me):
    if me.redis.set("lock", me.name, nx=True, ex=10):
        lua(me)


def protects_only_the_last_item(me):
    if int(me.redis.get("stock")) > 1:
        unconditional(me)
    else:
        lua(me)


def locked(sell, ttl):
    def buy(me):
        if me.redis.set("lock", me.token(), nx=True, ex=ttl):
            try:
                sell(me)
            finally:
                me.redis.delete("lock")

    return buy


@pytest.mark.parametrize("answer", [lua, watch])
def test_correct_answers_pass(answer):
    mark = ch10.flash_sale(answer)
    assert mark.solved, mark
    assert ("can be turned away" in mark.sentence) == (answer is watch)


@pytest.mark.parametrize(
    ("script", "error"),
    [
        ("\nreturn redis.call('GET', 'stock') > 0", "Line 2 .*: attempt to compare .* string"),
        ("if then", "Line 1 of your Lua script failed: unexpected symbol near 'then'"),
    ],
)
def test_a_lua_error_names_its_line(script, error):
    mark = ch10.flash_sale(lambda me: me.redis.eval(script, 0))
    assert re.match(error, mark.sentence)


@pytest.mark.parametrize(
    ("answer", "feedback"),
    [
        (None, "Pass a Python function"),
        (lambda me: None, "turned away"),
        (lambda me: me.redis.incr("orders"), "must be a Redis list"),
        (never_releases, "turned away"),
    ],
)
def test_wrong_answers_get_specific_feedback(answer, feedback):
    mark = ch10.flash_sale(answer)
    assert not mark.solved
    assert feedback in mark.sentence


@pytest.mark.parametrize(
    ("answer", "scenario"),
    [
        (waits_for_expiry, "release your lock"),
        (protects_only_the_last_item, "not for three"),
        (unconditional, "sold out"),
        (multi_without_watch, "race condition"),
        (decrement_first, "half done"),
        (locked(multi_without_watch, 10**8), "pauses"),
        (locked(lua, 10**8), "still blocked"),
    ],
)
def test_each_scenario_catches_its_mistake(answer, scenario, only_scenario):
    only_scenario(scenario)
    mark = ch10.flash_sale(answer)
    assert not mark.solved
    assert scenario in mark.sentence


@pytest.mark.needs("php")
def test_a_whole_php_script_is_graded_the_same_way(only_scenario):
    only_scenario("pauses")
    lock = "$r->set('lock', bin2hex(random_bytes(16)), ['nx', 'ex' => 10])"
    sell = "if ($r->get('stock') > 0) $r->multi()->decr('stock')->rPush('orders', 'x')->exec();"
    mark = ch10.flash_sale(f"{CONNECT} if ({lock}) {{ {sell} $r->del('lock'); }}")
    assert not mark.solved
    assert "pauses" in mark.sentence


@pytest.mark.needs("php")
def test_the_php_starter_fails_and_the_solution_passes():
    assert "race condition" in ch10.flash_sale(ROOT / "notebooks/php/10-flash-sale.php").sentence
    assert ch10.flash_sale(ROOT / "notebooks/php/solutions/10-flash-sale.php").solved
