"""A request reads a price list while jobs rebuild it."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO generations VALUES ('prices', 1, 1)")
    lab.sql("INSERT INTO prices VALUES (1, 1, 100), (1, 2, 100)")


def read(worker):
    rows = worker.call("read_prices", worker.db)
    worker.lab.state.setdefault("reads", []).append([cents for _, cents in rows])


def rebuild(worker):
    def load():
        cents = worker.lab.state["newest"] = worker.lab.state.get("newest", 100) + 10
        return [[1, cents], [2, cents]]

    return read(worker) if worker.name == "B" else worker.call("rebuild_prices", worker.db, load)


def rebuild_in_place(worker):
    if worker.name == "B":
        worker.lab.state["reads"] = [worker.sql("SELECT cents FROM prices")]
    else:
        worker.sql("DELETE FROM prices")
        worker.sql("INSERT INTO prices VALUES (1, 1, 110), (1, 2, 110)")


def check(lab):
    for prices in lab.state.get("reads", []):
        assert len(prices) == 2 and len(set(prices)) == 1, "B read an incomplete price list."
    live = lab.sql("SELECT cents FROM prices JOIN generations ON generation = live")
    assert list(live) == [(lab.state["newest"],)] * 2, "The newest build is not live."
    return "B reads a complete price list, and the new one goes live afterwards."


CASES = [
    Case("reader", rebuild, check, setup=setup, naive=rebuild_in_place, timeline_steps=5),
    Case("two builds", rebuild, check, workers="AC", symmetric=True),
]
MUTANTS = [
    Mutant("python", "live < ?", "live <> ?", case="two builds"),
    Mutant("php", "generation < ?", "generation <> ?", case="two builds"),
]
