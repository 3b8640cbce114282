"""The acquire-and-release exercise in old copies of chapter 02, in Python and PHP."""

import os
import random
import time
import uuid
from pathlib import Path

import pytest
from redis import WatchError

from lockcourse.exercises import ch02
from tests.lockcourse.exercises.test_ch02 import assert_graded, edited
from tests.notebooks.contents import block

pytestmark = pytest.mark.slow(portable=True)

#: The files that readers of those copies have.
PHP = Path(__file__).with_name("php")
RELEASE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0"


def acquire_with(new_token=lambda me: me.token(), *, ignore_reply=False, **options):
    def acquire(me, key, ttl_ms):
        token = new_token(me)
        reply = me.redis.set(key, token, **{"nx": True, "px": ttl_ms, **options})
        return token if reply or ignore_reply else None

    return acquire


def acquire_then_reset_ttl(me, key, ttl_ms):
    token = acquire_with()(me, key, ttl_ms)
    me.redis.pexpire(key, ttl_ms)
    return token


def release(me, key, token):
    return me.redis.eval(RELEASE, 1, key, token)


def release_with_watch(me, key, token):
    with me.redis.pipeline() as pipe:
        pipe.watch(key)
        if pipe.get(key) != token:
            return False
        pipe.multi()
        pipe.delete(key)
        try:
            return pipe.execute() == [1]
        except WatchError:
            return False


@pytest.mark.parametrize("answer", [release, release_with_watch])
def test_safe_answer_passes(answer):
    mark = ch02.lock(acquire_with(lambda me: uuid.uuid4().hex), answer)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("answer", "feedback"),
    [
        (lambda *_: None, "returned no token"),
        (lambda *_: "token", "did not create"),
        (acquire_with(px=None), "no TTL"),
        (acquire_with(px=None, ex=ch02.TTL_MS), "2,500,000 ms"),
        (acquire_with(nx=False), "only if it does not exist"),
        (acquire_then_reset_ttl, "changed B's lock"),
        (acquire_with(ignore_reply=True), "must return None"),
        (lambda *args: acquire_with()(*args) or False, "For a busy lock, return None"),
        (acquire_with(lambda me: me.name), "same token"),
        (acquire_with(lambda me: str(me.now())), "same token"),
        (acquire_with(lambda me: str(time.time_ns())), "same token"),
        (acquire_with(lambda me: random.randint(1, 100)), "too short"),
        (acquire_with(lambda me: random.getrandbits(32)), "too short"),
    ],
)
def test_wrong_acquire_is_explained(answer, feedback):
    mark = ch02.lock(answer, release)
    assert not mark.solved
    assert feedback in mark.sentence


@pytest.mark.parametrize(
    ("answer", "feedback"),
    [
        (None, "Pass two functions"),
        (lambda *_: True, "left its own lock"),
        (lambda me, key, token: me.redis.delete(key), "deleted B's lock"),
        (lambda me, key, token: me.redis.get(key) == token and me.redis.delete(key), "atomic"),
        (lambda *args: release(*args) or True, "already expired"),
        (lambda *args: release(*args) and None, "did not return True"),
        (lambda *args: 1 / release(*args), "ZeroDivisionError"),
    ],
)
def test_wrong_release_is_explained(answer, feedback):
    mark = ch02.lock(acquire_with(), answer)
    assert not mark.solved
    assert feedback in mark.sentence


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.needs("php")
@pytest.mark.parametrize("functions", [["acquireLock"], ["acquireLock", "callRedis"]])
def test_the_chapters_php_lock_passes(functions):
    mark = ch02.lock("\n<?php\n" + "".join(block("02", f"function {name}") for name in functions))
    assert mark.solved, mark


@pytest.mark.sample(1)
@pytest.mark.slow
@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("old", "new", "feedback"),
    [
        (", 'px' => $ttlMs", "", "no TTL"),
        ("bin2hex(random_bytes(16))", "(string) getmypid()", "same token"),
        ("bin2hex(random_bytes(16))", "(string) rand()", "too short"),
        (" == ARGV[1]", "", "deleted B's lock"),
        ("=== 1;", "===", "syntax error"),
        ("function releaseLock", "function unlock", "releaseLock"),
    ],
)
def test_wrong_php_is_explained(old, new, feedback):
    mark = ch02.lock(block("02", "function acquireLock").replace(old, new))
    assert not mark.solved
    assert feedback in mark.sentence


@pytest.mark.parametrize(
    ("command", "server"), [(["DELEX", "IFEQ"], "Redis 8.4"), (["DELIFEQ"], "Valkey 9")]
)
def test_a_newer_servers_release_passes_and_names_the_server(command, server):
    def release(me, key, token):
        return me.redis.execute_command(command[0], key, *command[1:], token) == 1

    mark = ch02.lock(acquire_with(), release)
    assert mark.solved, mark
    assert f"needs {server} or later" in mark.sentence


def test_delex_without_a_condition_is_a_plain_delete():
    mark = ch02.lock(acquire_with(), lambda me, key, _: me.redis.execute_command("DELEX", key))
    assert not mark.solved
    assert "deleted B's lock" in mark.sentence


@pytest.mark.parametrize(
    ("new_token", "rejected"),
    [
        (lambda me: me.token(), False),
        (lambda me: os.urandom(8).hex(), False),
        (lambda me: str(uuid.uuid4()), False),
        (lambda me: f"checkout-{random.randint(1, 9999)}-on-web-server", True),
    ],
)
def test_only_tokens_that_barely_differ_are_rejected(new_token, rejected):
    mark = ch02.lock(acquire_with(new_token), release)
    assert mark.solved != rejected, mark


def test_a_shared_counter_is_rejected():
    mark = ch02.lock(acquire_with(lambda me: str(me.redis.incr("lock:counter"))), release)
    assert not mark.solved
    assert "a Redis counter can repeat" in mark.sentence


@pytest.mark.repeat
@pytest.mark.slow
@pytest.mark.needs("php")
def test_a_token_may_combine_the_process_id_with_uniqid():
    token = "gethostname() . ':' . getmypid() . ':' . uniqid('', true)"
    php = block("02", "function acquireLock").replace("bin2hex(random_bytes(16))", token)
    assert ch02.lock(php).solved


@pytest.mark.needs("php")
def test_the_php_starter_of_old_copies_fails():
    assert_graded(ch02.lock(PHP / "02-lock.php"), "no TTL")


EVAL = "$redis->eval($script, [$key, $redis->_pack($token)], 1)"
WATCH = """$redis->watch($key) && $redis->get($key) === $token
    ? ($redis->multi()->del($key)->exec()[0] ?? 0) : 0"""
LOCKS = {
    "unchanged": ("",),
    "DELEX": ("", (EVAL, "$redis->rawCommand('DELEX', $key, 'IFEQ', $token)")),
    "DELIFEQ": ("", (EVAL, "$redis->rawCommand('delifeq', $key, $token)")),
    "WATCH": ("", (EVAL, WATCH)),
    "binary token": ("", ("bin2hex(random_bytes(16))", "random_bytes(16)")),
    "false when busy": ("return None (null in PHP)", ("$token : null", "$token : false"),
                        ("?string", "string|false")),
    "seconds": ("2,500,000 ms", ("'px'", "'ex'")),
    "GET, then DEL": ("atomic", (EVAL, "$redis->get($key) === $token ? $redis->del($key) : 0")),
    "no key count": ("KEYS is empty", ("_pack($token)], 1)", "_pack($token)])"),
                     ("callRedis($redis, $release)", "$release()")),
    "token kept for the process": ("same token", ("$token = bin", "static $token; $token ??= bin")),
}  # fmt: skip


@pytest.mark.sample(1)
@pytest.mark.parametrize("name", LOCKS)
@pytest.mark.needs("php")
def test_a_variation_of_the_php_solution_is_graded(name):
    feedback, *replacements = LOCKS[name]
    source = (PHP / "solutions" / "02-lock.php").read_text()
    assert_graded(ch02.lock(edited(source, replacements)), feedback)
