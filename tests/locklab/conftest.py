import pytest

from locklab.stores.server_store import ServerDatabase


@pytest.fixture
def every_statement_runs(monkeypatch):
    """A test that repeats a statement after a restore must get the server's own reply."""
    monkeypatch.setattr(ServerDatabase, "_run_once", ServerDatabase._run)
