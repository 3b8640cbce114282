"""Two requests need the provider's customer record for a new user."""

from contextlib import suppress

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant


def setup(lab):
    lab.sql("INSERT INTO users VALUES (7, NULL)")
    lab.state["customers"] = {}


def create(worker, key):
    customers = worker.lab.state["customers"]
    return worker.step(
        f"Create a customer with key {key}" if key else "Create a customer",
        lambda: customers.setdefault(key or len(customers), f"customer-{len(customers) + 1}"),
    )


def check_out(worker):
    return worker.call("customer_id_for", worker.db, 7, lambda key: create(worker, key))


def check_out_after_key_expired(worker):
    return worker.call("customer_id_for", worker.db, 7, lambda key: create(worker, None))


def check_out_after_failure(worker):
    with suppress(CodeError):
        worker.call("customer_id_for", worker.db, 7, lambda key: False)
    return check_out(worker)


def check_then_create(worker):
    customer = worker.sql("SELECT customer_id FROM users WHERE id = 7")[0][0]
    if customer is None:
        customer = create(worker, None)
        worker.sql(f"UPDATE users SET customer_id = '{customer}' WHERE id = 7")
    return customer


def check_stored_id(lab):
    stored = lab.value("SELECT customer_id FROM users")
    assert set(lab.results.values()) == {stored}, "A request uses a customer that is not stored."
    return "Both requests use the same customer."


def check(lab):
    customers = len(lab.state["customers"])
    assert customers == 1, f"The user has {customers} customer records at the provider."
    return check_stored_id(lab)


CASES = [
    Case("new_user", check_out, check, setup, naive=check_then_create, symmetric=True),
    Case("expired_key", check_out_after_key_expired, check_stored_id, setup, symmetric=True),
    Case("failed_call", check_out_after_failure, check, setup, workers="A"),
]
MUTANTS = [
    Mutant("django", 'Q(customer_id=None) | Q(customer_id="")', "", case="expired_key"),
    Mutant("python", 'f"customer-for-user-{user_id}"', "None"),
    Mutant("php", " AND customer_id IS NULL", "", case="expired_key"),
    Mutant("laravel", "->whereNull('customer_id')", "", case="expired_key"),
    Mutant("laravel", "!is_string($created)", "false", case="failed_call"),
]
