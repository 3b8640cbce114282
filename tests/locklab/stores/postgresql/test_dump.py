"""A URL cannot pass pg_dump a host that `--sql-host` has not allowed. Nothing connects."""

from unittest.mock import Mock

import pytest

from locklab import LabkitError
from locklab.stores.postgresql import dump


@pytest.mark.parametrize(
    "path",
    [
        "host=db.invalid dbname=shop",
        "host%3Ddb.invalid",
        "postgres://db.invalid/shop",
        "shop?host=/missing,db.invalid",
    ],
)
def test_a_second_host_in_the_url_is_rejected(path, monkeypatch):
    run = Mock(return_value=Mock(returncode=0, stdout="CREATE TABLE t (n int);"))
    monkeypatch.setattr(dump.subprocess, "run", run)
    monkeypatch.setattr(dump.shutil, "which", lambda name: name)
    with pytest.raises(LabkitError, match="one host and a plain database name"):
        dump.dump_database(f"postgresql://localhost/{path}", None)
    run.assert_not_called()
