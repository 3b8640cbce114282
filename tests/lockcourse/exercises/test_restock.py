"""The grader of chapter 06's former exercise, which the notebooks of earlier editions call."""

from contextlib import suppress

import pytest
from redis import RedisError

from lockcourse.exercises import ch06
from lockcourse.locks import COMPARE_AND_DELETE

pytestmark = pytest.mark.slow


def answer(if_busy):
    def job(me, product):
        key, token, db = f"lock:stock:{product}", me.token(), me.shared.db
        if not me.redis.set(key, token, nx=True, ex=10):
            return if_busy
        stock = db.execute("SELECT stock FROM products WHERE id = ?", product).value
        db.execute("UPDATE products SET stock = ? WHERE id = ?", stock + 1, product)
        with suppress(RedisError):
            me.redis.eval(COMPARE_AND_DELETE, 1, key, token)
        return "ack"

    return job


def test_a_correct_answer_passes():
    mark = ch06.restock(answer(if_busy="requeue"))
    assert mark.solved, mark


def test_a_mistake_is_explained():
    mark = ch06.restock(answer(if_busy="ack"))
    assert not mark.solved
    assert "same product" in mark.sentence
