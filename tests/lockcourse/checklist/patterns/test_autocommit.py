"""Python drivers disable autocommit by default, which would leave a claim or result unsaved."""

import sqlite3
from contextlib import closing
from unittest.mock import Mock

import pytest

from lockcourse.checklist.code.rendering import render


@pytest.mark.parametrize(
    "pattern, preparation, call",
    [
        ("at_most_once", "record_delivery(db, 'a', 'b')", "send_at_most_once(db, 'a', service)"),
        (
            "reconciliation",
            "record_request(db, 'a', 'b')",
            "send_or_reconcile(db, 'a', service, id)",
        ),
        ("transactional_outbox", "add_to_outbox(db, 'a')", "relay_outbox(db, service)"),
        ("idempotency_key", "", "call_once(db, 'a', 'b', service, service)"),
        ("fetch_latest", "", "fetch_latest(db, 'a', service)"),
    ],
)
def test_connection_without_autocommit_is_rejected(pattern, preparation, call):
    code, service = render(pattern, "python", "sqlite"), Mock()
    with closing(sqlite3.connect(":memory:")) as db:
        db.executescript(code.schema)
        names = {"db": db, "service": service}
        db.execute("BEGIN")
        exec(code.source + preparation, names)
        db.commit()
        with pytest.raises(RuntimeError, match="autocommit"):
            exec(call, names)
    assert not service.mock_calls
