"""Copying from a remote host requires `--sql-host`. The driver is mocked, so nothing connects."""

from unittest.mock import Mock

import pytest

from locklab import LabkitError
from locklab.command.database import load_database
from locklab.stores.mysql.server import MariaServer


def test_a_remote_host_is_rejected_before_connecting(monkeypatch):
    monkeypatch.setattr(MariaServer, "connect", Mock(side_effect=AssertionError("connected")))
    with pytest.raises(LabkitError, match=r"db\.invalid is a remote host"):
        load_database(["mysql://me@db.invalid/shop"], None, None)
