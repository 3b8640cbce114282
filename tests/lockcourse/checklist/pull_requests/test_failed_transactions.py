"""A request saves nothing after a deadlock, a timeout or error 1020, and the next is atomic."""

import json
from pathlib import Path

import pytest

from lockcourse.checklist.model.schema import for_stack
from lockcourse.checklist.pull_requests import pull_requests
from tests.lockcourse.checklist.patterns.harness import rollbacks
from tests.lockcourse.checklist.pull_requests.application import (
    MARIADB_TRANSACTION,
    Application,
    needs,
)
from tests.php_stacks import SUITE

pytestmark = pytest.mark.slow

EMAIL = "ana@example.test"
FORM = {"email": EMAIL, "message": "Hi", "submission": "6f1c2a9e-3b7d-4c58-9e21-0a5d8f4b7c13"}
STAY = {"guest": EMAIL, "check_in": "2026-03-01", "check_out": "2026-03-05"}
REQUESTS = {
    "charged-twice": ("POST", "/api/orders/1/pay", {"card_token": "tok_1"}),
    "double-submit": ("POST", "/tickets", FORM | {"_token": "csrf"}),
    "find-or-create": ("POST", "/api/customers", {"email": EMAIL, "name": "Ana"}),
    "invoice-numbers": ("POST", "/api/companies/1/invoices", {"order_id": 2}),
    "job-before-commit": ("POST", "/api/products/1/checkout"),
    "last-item": ("POST", "/api/products/1/orders", {"quantity": 1}),
    "oauth-refresh": ("POST", "/api/accounts/1/sync"),
    "overlapping-bookings": ("POST", "/api/rooms/1/bookings", STAY),
    "two-editors": ("PUT", "/api/articles/1", {"body": "New", "version": 1}),
    "webhook-twice": ("POST", "/api/webhooks/top-up", {"id": "evt_1", "wallet": 1, "amount": 5}),
}
#: Edits for Laravel 10, which lacks a trait, and would need DBAL 3 to change a column.
BACKPORTS = {
    "job-before-commit": (
        "app/Jobs/SendReceipt.php",
        "use Queueable;",
        r"use \Illuminate\Bus\Queueable, \Illuminate\Foundation\Bus\Dispatchable;",
    ),
    "webhook-twice": (
        "database/migrations/2026_01_01_000000_make_webhook_event_id_unique.php",
        "['mysql', 'mariadb']",
        "[]",
    ),
}


def marks(suite: str, database: str) -> list[pytest.MarkDecorator]:
    """Laravel 10 handles these errors in its own way, and needs a helper for MariaDB's 1020."""
    is_preferred = (suite, database) in {("testing", "mysql"), ("trixie", "mariadb")}
    return [needs(database), pytest.mark.stack(suite, database, preferred=is_preferred)]


@pytest.mark.needs("laravel-10")
@pytest.mark.parametrize(
    ("name", "suite", "database"),
    [
        pytest.param(name, suite, db, marks=marks(suite, db))
        for name, change in pull_requests().items()
        for suite in ("testing", "trixie")
        for db in change.databases
        if db != "postgresql"
    ],
)
def test_each_statement_fails(
    name: str, suite: str, database: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(SUITE, suite)
    application = Application(tmp_path, name)
    if suite == "trixie" and name in BACKPORTS:
        application.replace(*BACKPORTS[name])
    faults = [rollbacks.TIMEOUT, rollbacks.DEADLOCK]
    faults += [rollbacks.CONFLICT] if database == "mariadb" else []
    settings = {
        "REQUEST": REQUESTS[name],
        "FAULTS": [fault.statement(database) for fault in faults],
        "PROCEDURES": [fault.procedure for fault in faults if database == "mysql"],
    }
    env = {key: json.dumps(value) for key, value in settings.items()}
    env |= {"LOCKING": rollbacks.LOCKING.pattern, "TOKEN_URL": "/token", "PAYMENT_URL": "/pay"}
    script = f"require '{MARIADB_TRANSACTION}'; require '{Path(__file__).parent}/rollbacks.php';"
    failures = application.run(script, database, env | {"CALLERS": '["none"]'})

    change = pull_requests()[name]
    texts = for_stack(change.steps + change.notes, {"stack_database": database})
    is_advised = "mariadbTransaction()" in " ".join(texts)
    if (suite, database) == ("trixie", "mariadb") and is_advised:
        application.use_mariadb_transaction()
    assert failures + application.run(script, database, env | {"CALLERS": '["catches", "throws"]'})
