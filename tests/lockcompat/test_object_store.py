"""Versioned objects, and locks that are released when their process exits."""

from lockcompat.stores.object_store import objects
from locklab import assert_holds, explore


def setup(lab):
    lab.shared.disk = objects(page="")


def test_a_version_check_prevents_lost_updates():
    def add(me, *, compares=True):
        while True:
            text, version = me.shared.disk.read("page")
            if me.shared.disk.write("page", text + me.name, version if compares else None):
                return

    def both(lab):
        return None if len(lab.shared.disk.read("page").text) == 2 else "one of them is gone"

    assert_holds(add, check=both, setup=setup, pauses=0)
    blind = explore(lambda me: add(me, compares=False), check=both, setup=setup, pauses=0)
    assert blind.counterexample


def test_a_lock_is_released_when_its_process_exits():
    """This includes a crash, after which the waiting worker acquires the lock."""

    def add(me):
        while not me.shared.disk.lock("lock"):
            me.sleep(0.01)
        text = me.shared.disk.read("page").text
        me.shared.disk.write("page", text + me.name)

    def all_who_came_to_an_end(lab):
        text = lab.shared.disk.read("page").text
        return None if {*lab.returned} <= {*text} else f"{lab.returned} and {text!r}"

    assert_holds(add, check=all_who_came_to_an_end, setup=setup, pauses=0, faults="!")
