"""Parts from which the tests of `correct_lock` build their workers."""

import time
import uuid

RELEASE = 'return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1]) or 0'


def acquire(me, key="k"):
    return me.redis.set(key, me.name, nx=True, ex=60)


def release(me, key="k"):
    me.redis.eval(RELEASE, 1, key, me.name)


def wait(me):
    return acquire(me) or time.sleep(1) or acquire(me)


def fill(me):
    me.redis.set("report", "total", ex=600)


def fill_with_time(me):
    me.redis.set("report", f"{time.time()} {uuid.uuid4()}", ex=600)


def send(me):
    time.sleep(2)
    me.event("effect", key="sync")


def enter(me):
    with me.critical_section():
        time.sleep(2)


def count(me):
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)


def nothing(me):
    pass


def correct(work, refused=nothing, after=nothing, acquire=acquire):
    def worker(me):
        if not acquire(me):
            return refused(me)
        work(me)
        release(me)
        after(me)

    return worker


def unless_cached(worker):
    return lambda me: None if me.redis.get("report") else worker(me)


def release_and_wake(me, token="1", reset='redis.call("DEL", KEYS[2])', signal="signal"):
    script = f"""if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end
        {reset} redis.call("LPUSH", KEYS[2], ARGV[2]) return redis.call("DEL", KEYS[1])"""
    me.redis.eval(script, 2, "k", signal, me.name, token)


def woken(work, release=release_and_wake, timeout=5, after_wait=acquire, signal="signal"):
    """A worker that waits once in BLPOP, and fails if it then has no lock."""

    def worker(me):
        if not acquire(me):
            me.redis.blpop(signal, timeout)
            if not after_wait(me):
                raise TimeoutError
        work(me)
        release(me)

    return worker
