"""Two workers find an expired access token, and the refresh token works only once."""

from datetime import UTC, datetime
from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

RESPONSE = {"access_token": "access-2", "refresh_token": "refresh-2", "expires_in": 3600}


def setup(lab, expires_at=0):
    if lab.language == "django":  # Its model has a DateTimeField.
        expires_at = f"'{datetime.fromtimestamp(expires_at, UTC):%Y-%m-%d %H:%M:%S}'"
    lab.sql(
        "INSERT INTO oauth_tokens (account_id, access_token, refresh_token, expires_at)"
        f" VALUES (1, 'access-1', 'refresh-1', {expires_at})"
    )


def refresh(worker, token):
    def rotate():
        worker.lab.effects.append(token)
        return "new tokens" if worker.lab.effects == ["refresh-1"] else "invalid_grant"

    if worker.step(f"refresh with {token}", rotate) == "invalid_grant":
        raise CodeError("RuntimeException", "invalid_grant")
    return RESPONSE


def get_token(worker, rejected=None):
    try:
        return worker.call("get_access_token", worker.db, 1, partial(refresh, worker), rejected)
    except CodeError as error:
        if error.message != "invalid_grant":
            raise
        return "error"


def refresh_without_lock(worker):
    [(token, expires_at)] = worker.sql("SELECT refresh_token, expires_at FROM oauth_tokens")
    if expires_at < worker.lab.now:
        try:
            refresh(worker, token)
        except CodeError:
            return "error"
        worker.sql(
            "UPDATE oauth_tokens SET access_token = 'access-2', refresh_token = 'refresh-2',"
            f" expires_at = {int(worker.lab.now) + 3600}"
        )
    return "access-2"


def check(lab):
    stored = lab.value("SELECT refresh_token FROM oauth_tokens")
    if lab.crashed and stored == "refresh-1":
        assert set(lab.results.values()) == {"error"}, "The loss of the token goes unnoticed."
        return "The crash lost the new token, so the account must be reconnected."
    assert lab.effects == ["refresh-1"], "The token is refreshed twice, and the provider refuses."
    assert stored == "refresh-2", "The new refresh token is lost."
    assert set(lab.results.values()) == {"access-2"}, "A worker uses the expired token."
    return "The token is refreshed once, and both workers use the new one."


CASES = [
    Case(
        "expired",
        get_token,
        check,
        setup,
        naive=refresh_without_lock,
        timeline_steps=3,
        symmetric=True,
    ),
    Case(
        "rejected early",
        partial(get_token, rejected="access-1"),
        check,
        lambda lab: setup(lab, expires_at=int(lab.now) + 1800),
        symmetric=True,
    ),
]
MUTANTS = [
    Mutant("python", "        if is_usable:", "        if False:"),
    Mutant("python", " and access_token != rejected", "", case="rejected early"),
    Mutant(
        "php", "$tokens->access_token !== $rejected", "$rejected === null", case="rejected early"
    ),
    Mutant("php", " FOR UPDATE", "", "mysql"),
    Mutant("laravel", "->lockForUpdate()", "", "mysql"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
]
