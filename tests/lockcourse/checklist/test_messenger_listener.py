"""A pattern that asks for the Messenger listener prints it, once."""

import pytest

from lockcourse.checklist.view.shared_steps import STEPS
from lockcourse.command.commands import main

LISTENER = (STEPS / "CloseLostTransaction.php").read_text("utf-8")


@pytest.mark.parametrize("database, count", [("mysql", 1), ("mariadb", 1), ("postgresql", 0)])
def test_only_mysql_and_mariadb_get_it(
    database: str, count: int, capsys: pytest.CaptureFixture[str]
) -> None:
    main(["decide", "idempotent_consumer", "--framework", "symfony", "--database", database])
    assert capsys.readouterr().out.count(LISTENER) == count
