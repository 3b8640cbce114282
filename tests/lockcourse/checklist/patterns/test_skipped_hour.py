"""A refresh keeps its tokens if MySQL rejects a time in the hour that daylight saving skips."""

from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from lockcourse.checklist.code.folders import LANGUAGES
from locklab.stores.mysql import installation
from locklab.stores.mysql.server import MariaServer, start_private_server
from tests.lockcourse.checklist.patterns.harness import databases
from tests.lockcourse.checklist.patterns.harness.catalogue import in_each_language
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.pull_requests import application
from tests.lockcourse.checklist.pull_requests.test_oauth_refresh import PROVIDER, URLS

PRODUCTS = {"mysql": installation.MYSQL, "mariadb": installation.MARIADB}
#: It skips 02:00 to 03:00 on 2027-03-28. Unlike a name, this needs no time zone database.
BERLIN = "CET-1CEST,M3.5.0,M10.5.0/3"


@cache
def server_in_berlin(database: str) -> MariaServer:
    program = installation.find(PRODUCTS[database])
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", BERLIN)
        return start_private_server(program, "--skip-grant-tables", "--default-time-zone=SYSTEM")


@pytest.fixture(autouse=True)
def use_server_in_berlin(database: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in databases, application:
        monkeypatch.setattr(module, f"{database}_server", lambda: server_in_berlin(database))


@pytest.mark.parametrize(
    "language, database",
    [
        pytest.param(language, name, marks=in_each_language(language, name))
        for language in LANGUAGES
        for name in PRODUCTS
    ],
)
def test_the_listing_keeps_the_tokens(language: str, database: str) -> None:
    def work(worker: Any) -> None:
        def refresh(token: str) -> dict[str, object]:
            assert token == f"r{len(spent)}", "The refresh token was lost."
            spent.append(token)
            number = len(spent)
            return {"access_token": f"a{number}", "refresh_token": f"r{number}", "expires_in": 3600}

        def token_at(hour: int) -> str:
            lab.advance(datetime(2027, 3, 28, hour, 30, tzinfo=UTC).timestamp() - lab.now)
            return worker.call("get_access_token", worker.db, 1, refresh)

        spent: list[str] = []
        lab.sql("ALTER TABLE oauth_tokens MODIFY expires_at TIMESTAMP NULL")
        lab.sql("INSERT INTO oauth_tokens VALUES (1, 'a0', 'r0', '2020-01-01')")
        assert token_at(1) == "a1"
        assert lab.sql("SELECT access_token, YEAR(expires_at) FROM oauth_tokens") == [("a1", 2020)]
        assert [token_at(9), token_at(9)] == ["a2", "a2"]
        lab.sql("ALTER TABLE oauth_tokens ADD CHECK (expires_at < '2027-03-28 12:00')")
        with pytest.raises(CodeError, match=r"(?i)constraint"):  # No other error is hidden.
            token_at(12)

    case = Case("skipped hour", work, lambda lab: "", workers="A")
    with Lab("locked_refresh", case, language, database) as lab:
        lab.run()


@application.on_each(*PRODUCTS)
def test_the_pull_request_keeps_the_tokens(database: str, tmp_path: Path) -> None:
    """Its `expires_at` is a DATETIME, but `timestamps()` makes `updated_at` a TIMESTAMP."""
    script = r"""
        require_once 'GuzzleHttp/autoload.php'; // Debian's Laravel 10 does not load it.
        Illuminate\Support\Carbon::setTestNow('2027-03-28 02:30');
        $expire();
        same(['access-2', 'refresh-2'], [$account->token(), $stored()]);
        same([null, 'access-2'], [$account->fresh()->expires_at, $account->fresh()->access_token]);

        Illuminate\Support\Carbon::setTestNow('2027-03-28 09:00');
        same(['access-3', 'access-3'], [$account->token(), $account->token()]);

        $expire();
        DB::statement('ALTER TABLE accounts ADD CHECK (expires_at IS NULL)');
        same(true, thrown($account->token(...)) instanceof PDOException, 'Any other error.');
    """
    application.Application(tmp_path, "oauth-refresh").run(PROVIDER + script, database, URLS)
