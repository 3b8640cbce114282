"""A timeout in the code is found whichever part of a worker's conduct it changes."""

from datetime import datetime, timedelta

import pytest

from locklab import explore, one_effect_per_key, process
from locklab.engine.model import shapes
from locklab.engine.model.commands import RETURNED, Ended
from locklab.engine.model.events import Event
from locklab.engine.model.log import Email
from locklab.engine.search.conduct import Conduct
from locklab.stores import sqlite


def holds_or_takes_over(me):
    """The commands are the same whether or not the lock is stale."""
    if me.redis.set("locked_at", int(me.now()), nx=True):
        return True
    return me.now() - int(me.redis.get("locked_at")) >= 600


def test_an_effect():
    def charge(me):
        if holds_or_takes_over(me):
            me.event("effect", key="charge")

    assert explore(charge, check=one_effect_per_key).verdict == "violated"


@pytest.mark.parametrize(("won", "lost"), [("won", "busy"), (1, 0)])
def test_a_result(won, lost):
    def one_winner(lab):
        return "both won" if set(lab.returned.values()) == {won} else None

    result = explore(lambda me: won if holds_or_takes_over(me) else lost, check=one_winner)
    assert result.verdict == "violated"


def test_an_effect_after_sql():
    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE job (at TEXT)", "INSERT INTO job VALUES (NULL)")

    def charge(me):
        db = me.shared.db
        if not db.execute("UPDATE job SET at = ? WHERE at IS NULL", datetime.now()).rowcount:
            locked_at = datetime.fromisoformat(db.execute("SELECT at FROM job").value)
            if datetime.now() - locked_at < timedelta(minutes=10):
                return
        me.event("effect", key="charge")

    assert explore(charge, setup=setup, check=one_effect_per_key).verdict == "violated"


def test_a_conduct_keeps_emails_apart_from_effects_and_notes():
    receipt = Email("Receipt", ("ana@example.com",), "", None, True)
    events = [Event("note", email=receipt), Event("note"), Event("effect")]
    conduct = Conduct.of((), events, None, str)
    assert conduct.emails == ('the email "Receipt" to ana@example.com',)
    assert len(conduct.effects) == 1


def test_a_status_tells_zero_from_other_numbers_but_not_those_from_each_other():
    zero, one, two = (Conduct.of((), (), Ended(RETURNED, n), str).result.status for n in range(3))
    assert zero != one == two == RETURNED


@pytest.mark.needs("php", "virtual-time")
def test_an_effect_of_a_program(tmp_path):
    (tmp_path / "charge.php").write_text(r"""<?php
        $redis = new Redis();
        $redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
        if ($redis->set('locked_at', time(), ['nx']) || time() - $redis->get('locked_at') >= 600) {
            echo "labkit: effect charge\n";
        }""")
    worker = process(["php", str(tmp_path / "charge.php")])
    assert explore(worker, check=one_effect_per_key, first=True).verdict == "violated"


@pytest.mark.parametrize(
    ("early", "late", "are_alike"),
    [
        ("posted 1 second ago", "posted 3 weeks ago", True),
        ("Thu, Jan 1, 9 am", "Saturday, February 7, 3 pm", True),
        ("busy for 2 minutes", "done for 2 minutes", False),
    ],
)
def test_showing_the_time_is_no_timeout(early, late, are_alike):
    mask = shapes.without_numbers_or_dates
    assert (mask(early) == mask(late)) is are_alike
