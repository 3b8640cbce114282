"""Each shared fencing and lease invariant has a worker that violates it and one that does not."""

import pytest

from lockcourse.bugs.cases.lease_loss import loss_is_reported
from lockcourse.bugs.rules import (
    holder_is_not_refused,
    no_false_alarm,
    one_writer_per_token,
    tokens_never_decrease,
    trusted_lease_is_held,
    writes_in_acquisition_order,
)
from lockcourse.locks import COMPARE_AND_DELETE
from locklab import explore
from locklab.stores import fenced_row, service


def stores(lab):
    lab.shared.row = fenced_row(0)
    lab.shared.plain = fenced_row(0, compare="nothing")
    lab.shared.mail = service(refuses=False)


def numbered(write):
    def worker(me):
        write(me, me.redis.incr("fence"))

    return worker


def reports(me, row, number):
    accepted = getattr(me.shared, row).write(me.name, number)
    me.event("accepted" if accepted else "refused", number=number)


def granted_and(row):
    def worker(me):
        number = me.redis.incr("fence")
        me.event("granted", number=number)
        reports(me, row, number)

    return worker


def takes(me, and_then):
    if me.redis.set("lock", f"{me.name}-1", nx=True, px=100):
        return and_then(me)


def ends(me):
    held = me.redis.eval(COMPARE_AND_DELETE, 1, "lock", f"{me.name}-1")
    return "done" if held else "lost"


def says_done(me):
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", f"{me.name}-1")
    return "done"


def frees_it_twice(me):
    for _ in range(2):
        if not me.redis.eval(COMPARE_AND_DELETE, 1, "lock", f"{me.name}-1"):
            me.event("lost")


def frees_it_late(me):
    if not me.redis.eval(COMPARE_AND_DELETE, 1, "lock", f"{me.name}-1"):
        me.event("lost")


def works_and_is_sure(me):
    me.redis.incr("work")
    me.event("valid")


def is_sure_and_works(me):
    me.event("valid")
    me.redis.incr("work")


TOYS = [
    (
        tokens_never_decrease,
        numbered(lambda me, n: me.shared.plain.write(me.name, n)),
        numbered(lambda me, n: me.shared.row.write(me.name, n)),
        "A B B A",
        "A's UPDATE data SET value = 'A', fence = 1 WHERE id = 1 was accepted after token 2",
    ),
    (
        tokens_never_decrease,
        numbered(lambda me, n: me.shared.mail.send(me.name, n)),
        numbered(lambda me, n: me.shared.row.raise_to(n)),
        "A B B A",
        'A\'s SEND "A" with token 1 was accepted after token 2',
    ),
    (
        holder_is_not_refused,
        lambda me: takes(me, lambda me: reports(me, "row", 0)),
        lambda me: takes(me, lambda me: reports(me, "plain", 0)),
        "A A",
        "A holds the lock, but its write is rejected",
    ),
    (
        trusted_lease_is_held,
        lambda me: takes(me, works_and_is_sure),
        lambda me: takes(me, is_sure_and_works),
        "A t A",
        "A relies on its lease, but no longer holds the lock",
    ),
    (
        one_writer_per_token,
        lambda me: reports(me, "plain", 7),
        lambda me: reports(me, "row", 7),
        "A B",
        "B's write is accepted with A's fencing token, 7",
    ),
    (
        writes_in_acquisition_order,
        granted_and("plain"),
        granted_and("row"),
        "A B B A",
        "A's write is accepted after one by B, a later holder",
    ),
    (
        loss_is_reported,
        lambda me: takes(me, says_done),
        lambda me: takes(me, ends),
        "A t A",
        "A reported success although it had lost its lease",
    ),
    (
        no_false_alarm,
        lambda me: takes(me, frees_it_twice),
        lambda me: takes(me, frees_it_late),
        "A A A",
        "A reports its lock as lost, but A has already released it",
    ),
    (
        no_false_alarm,
        lambda me: takes(me, lambda me: me.event("lost")),
        lambda me: takes(me, frees_it_late),
        "A",
        "A reports its lock as lost, but A still holds it",
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(("rule", "breaker", "keeper", "schedule", "sentence"), TOYS)
def test_an_invariant_fails_for_the_buggy_worker_and_holds_for_the_correct_one(
    rule, breaker, keeper, schedule, sentence
):
    broken = explore(breaker, check=rule, setup=stores).counterexample
    assert (str(broken.schedule), broken.reason) == (schedule, sentence)
    # The toys about a lost lease leave the shared setup's rows alone.
    kept = explore(keeper, check=rule, setup=stores, accept="model:no-change")
    assert kept.verdict == "holds within bounds"
    assert kept.schedules > 1
