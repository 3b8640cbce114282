"""Only the most recently used steppers keep their stores, and all the others stay playable."""

import asyncio
import gc
import weakref

import pytest

from labkit import mariadb, postgres, shop
from labkit.stepper import _OPEN_VIEWS_MAX
from locklab.engine.runtime import time_limit
from locklab.engine.search.store_states import StoreStates
from tests.labkit.test_stepper_challenge import ATTACK, banner, buy_atomically, challenge

pytestmark = pytest.mark.slow


def move_on():
    for _ in range(_OPEN_VIEWS_MAX):
        challenge()


def test_old_challenges_close_and_forget_their_stores(monkeypatch):
    created, closed = [], []
    initial_state = StoreStates.initial_state

    def record(stores, setup):
        created.append(weakref.ref(stores))
        stores.close = lambda: closed.append(True)
        return initial_state(stores, setup)

    with monkeypatch.context() as patch:
        patch.setattr(StoreStates, "initial_state", record)
        old = challenge(ATTACK, fix=buy_atomically)
        old.click("Try the fix")
    move_on()
    gc.collect()
    assert len(closed) == len(created) >= 2
    assert not any(reference() for reference in created)


def test_an_old_challenge_plays_like_a_new_one():
    def play(between_clicks):
        s = challenge(ATTACK[:-2], fix=buy_atomically)
        for button in ("Hint", "A", "Undo", "Redo", "Try the fix", "Back to the original"):
            between_clicks()
            s.click(button)
            assert not s.shows("Error:")
            yield banner(s), s.schedule, s.lines, s.messages.value, s.report.value

    assert list(play(move_on)) == list(play(lambda: None))


@pytest.mark.parametrize(
    "database",
    [
        pytest.param(postgres, marks=pytest.mark.needs("postgresql")),
        pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
    ],
)
def test_an_old_challenge_resumes_inside_a_transaction(database):
    def setup(lab):
        lab.shared.db = database(
            "CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 0)"
        )

    def count(me):
        me.shared.db.execute("BEGIN")
        n = me.shared.db.execute("SELECT n FROM t").value
        me.shared.db.execute("UPDATE t SET n = ? WHERE id = 1", n + 1)
        me.shared.db.execute("COMMIT")

    def both_counted(lab):
        return None if lab.shared.db.execute("SELECT n FROM t").value == 2 else "one was lost"

    screens = [
        challenge("A A B B A", count, setup=setup, check=both_counted)
        for _ in range(_OPEN_VIEWS_MAX + 1)
    ]
    for worker in "ABB":
        for s in screens:
            s.click(worker)
    assert all(s.shows("one was lost") for s in screens)


def test_an_old_challenge_survives_changes_to_what_it_uses():
    notebook = {"setup": shop.store_credit}
    s = challenge("A A", setup=lambda lab: notebook["setup"](lab))
    move_on()
    notebook.clear()
    s.click("B")
    assert s.shows("Error:") and s.schedule == "A A"
    notebook["setup"] = lambda lab: lab.redis.mset({"lock": "C", "credit": 100})
    s.click("B")
    assert s.shows("step 2 of your schedule was not possible") and s.schedule == "A B"


def test_an_abandoned_search_stops_and_can_be_started_again():
    async def searches():
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    async def play():
        s = challenge()
        s.click("Hint")
        move_on()
        await searches()
        assert s.shows("The search stopped")
        s.click("Hint")
        await searches()
        assert s.shows("Next, choose")

    asyncio.run(play())


@pytest.mark.parametrize(
    ("seconds", "verdict"), [(100, "No schedule reaches the goal"), (121, "Time ran out after 120")]
)
def test_the_verdict_on_a_fix_waits_for_a_slow_machine(monkeypatch, seconds, verdict):
    delays = []
    monkeypatch.setattr(time_limit, "_clock", lambda: max(delays, default=0))

    def slow_setup(lab):
        delays.append(seconds)
        shop.store_credit(lab)

    s = challenge(fix=buy_atomically, setup=slow_setup)
    delays.clear()
    s.click("Try the fix")
    assert s.shows(verdict)
