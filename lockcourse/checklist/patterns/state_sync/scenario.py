"""Two price changes are pushed to a marketplace."""

from lockcourse.checklist.code.scenario import Case, Mutant

PRICES = {"A": "price 10", "B": "price 12"}


def marketplace(worker):
    def send(item_id, state, version):
        worker.step(f"set {item_id} to {state}", lambda: worker.lab.state.update(copy=state))

    return send


def change_price(worker):
    worker.call("set_desired_state", worker.db, "item-1", PRICES[worker.name])
    return worker.call("push_state", worker.db, "item-1", marketplace(worker))


def send_own_price(worker):
    worker.call("set_desired_state", worker.db, "item-1", PRICES[worker.name])
    marketplace(worker)("item-1", PRICES[worker.name], None)


def check(lab):
    ours, theirs = lab.value("SELECT state FROM desired_states"), lab.state["copy"]
    assert ours == theirs, f"The database has {ours}, but the marketplace keeps {theirs}."
    return "The marketplace ends with the same price as the database."


CASES = [
    Case("two_pushes", change_price, check, naive=send_own_price, timeline_steps=2, symmetric=True)
]
MUTANTS = [
    Mutant("python", "version == sent_version", "True"),
    Mutant("php", "version + 1", "version"),
]
