"""The grader of chapter 06's former exercise accepts different fixes, and explains mistakes."""

from contextlib import suppress

import pytest
from redis import RedisError

from lockcourse.exercises import ch06
from lockcourse.locks import COMPARE_AND_DELETE

pytestmark = pytest.mark.slow


def answer(key="lock:stock:{product}", busy="requeue", down="requeue", ttl=10, release="owner"):
    def job(me, product):
        name, token, db = key.format(product=product, worker=me.name), me.token(), me.shared.db
        try:
            if not me.redis.set(name, token, nx=True, ex=ttl):
                return busy
        except RedisError:
            if down == "raise":
                raise
            if down != "continue":
                return down
        stock = db.execute("SELECT stock FROM products WHERE id = ?", product).rows[0][0]
        db.execute("UPDATE products SET stock = ? WHERE id = ?", stock + 1, product)
        with suppress(RedisError):
            if release == "owner":
                me.redis.eval(COMPARE_AND_DELETE, 1, name, token)
            elif release == "delete":
                me.redis.delete(name)
        return "ack"

    return job


def atomic_update(me, product):
    me.shared.db.execute("UPDATE products SET stock = stock + 1 WHERE id = ?", product)
    return "ack"


def atomic_update_if_redis_is_down(me, product):
    key, token = f"lock:stock:{product}", me.token()
    with suppress(RedisError):
        if not me.redis.set(key, token, nx=True, ex=10):
            return "requeue"
    atomic_update(me, product)
    with suppress(RedisError):
        me.redis.eval(COMPARE_AND_DELETE, 1, key, token)
    return "ack"


def retry_then(last_attempt):
    def job(me, product):
        if answer()(me, product) == "ack":
            return "ack"
        me.sleep(0.5)
        return last_attempt(me, product)

    return job


def ignore_database_errors(me, product):
    with suppress(Exception):
        return answer()(me, product)
    return "ack"


@pytest.mark.parametrize("job", [answer(), answer(down="raise"), retry_then(answer())])
def test_correct_answers_pass(job):
    mark = ch06.restock(job)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("job", "feedback"),
    [
        (lambda me, product: "ack", "runs alone"),
        (lambda me, product: "requeue", "runs alone"),
        (answer(busy="ack"), "same product"),
        (answer(busy=None), "returned None"),
        (answer(key="lock:{worker}"), "same product"),
        (answer(key="lock"), "different products"),
        (answer(down="continue"), "unavailable"),
        (answer(down="ack"), "unavailable"),
        (retry_then(answer(busy="ack")), "slow checkout"),
        (answer(key="lock:restock:{product}"), "slow checkout"),
        (atomic_update, "slow checkout"),
        (atomic_update_if_redis_is_down, "must fail closed"),
        (ignore_database_errors, "did not reach the database"),
        (answer(ttl=None), "needs a TTL"),
        (answer(ttl=86_400), "needs a TTL"),
        (answer(release="delete"), "deleted a lock"),
        (answer(release=None), "not released"),
    ],
)
def test_mistakes_are_explained(job, feedback):
    mark = ch06.restock(job)
    assert not mark.solved
    assert feedback in mark.sentence


def test_a_refused_job_must_not_change_the_ttl_of_the_holder():
    def job(me, product):
        key, token = f"lock:stock:{product}", me.token()
        if not me.redis.pipeline().setnx(key, token).expire(key, 10).execute()[0]:
            return "requeue"
        atomic_update(me, product)
        with suppress(RedisError):
            me.redis.eval(COMPARE_AND_DELETE, 1, key, token)
        return "ack"

    assert "changed the TTL of a lock held by" in ch06.restock(job).sentence
