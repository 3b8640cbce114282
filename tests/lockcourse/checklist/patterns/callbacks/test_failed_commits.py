"""After a conflict at COMMIT, the after-commit callbacks of that attempt must never run."""

import pytest

from lockcourse.checklist.code.rendering import render
from tests.notebooks.conftest import php, php_command, real, redis_server
from tests.requirements import php_of

__all__ = ["php", "php_command", "real", "redis_server"]
pytestmark = [
    pytest.mark.needs("current-php", "laravel-10"),
    pytest.mark.parametrize("suite", ["trixie", "testing"]),
]

SCHEMA = (
    "CREATE TABLE counters (id INT PRIMARY KEY, n INT)",
    "INSERT INTO counters VALUES (1, 0), (2, 0)",
)
#: The default connection is named "shop". `work(2)` loses a write skew in its first two attempts.
HARNESS = """
bootLaravel();
$emails = [];

function email(string $name): void {
    DB::afterCommit(fn () => $GLOBALS['emails'][] = $name);
}
function work(int $conflicts): callable {
    $attempt = 0;
    return function () use ($conflicts, &$attempt) {
        DB::table('counters')->sum('n');
        DB::table('counters')->where('id', 1)->increment('n');
        email('attempt ' . ++$attempt);
        DB::transaction(fn () => email("nested $attempt"));
        if ($attempt <= $conflicts) {
            (new PDO($GLOBALS['dsn']))->exec('BEGIN ISOLATION LEVEL SERIALIZABLE;
                SELECT SUM(n) FROM counters; UPDATE counters SET n = n + 1 WHERE id = 2; COMMIT');
        }
    };
}
"""


@pytest.fixture
def emails_after(php, real, tmp_path, suite):
    """Run PHP beside the printed listing, and return the emails that it sent, sorted."""
    listing = tmp_path / "listing.php"
    listing.write_text(render("serializable_transaction", "laravel", "postgresql").source, "utf-8")
    options = {"dsn": real("PostgreSQL", *SCHEMA).dsn, "program": php_of(suite)}
    start, end = f"{HARNESS} require '{listing}';", "echo json_encode($emails);"
    return lambda code: sorted(php(start, code, end, **options))


def test_run_serializable_sends_only_for_the_attempt_that_commits(emails_after):
    assert emails_after("runSerializable(work(2));") == ["attempt 3", "nested 3"]


def test_the_last_failed_attempt_leaves_nothing_for_the_next_transaction(emails_after):
    assert emails_after("""
        $work = work(TRANSACTION_ATTEMPTS);
        try { runSerializable($work); } catch (PDOException) { email('sorry'); }
        DB::transaction(fn () => email('next'));
    """) == ["next", "sorry"]


def test_an_outer_transaction_keeps_its_callbacks(emails_after):
    assert emails_after("""
        config(['database.connections.audit' => ['driver' => 'sqlite', 'database' => ':memory:']]);
        DB::connection('audit')->transaction(function () {
            email('other connection');
            runSerializable(work(1));
        });
        DB::transaction(function () {
            email('same connection');
            try { runSerializable(work(1)); } catch (LogicException) { email('refused'); }
        });
    """) == ["attempt 2", "nested 2", "other connection", "refused", "same connection"]


@pytest.mark.upstream_bug
def test_laravels_own_retries_keep_the_callbacks_of_a_failed_commit(emails_after):
    assert emails_after("""
        DB::unprepared("SET default_transaction_isolation = 'serializable'");
        DB::transaction(work(1), 5);
    """) == ["attempt 1", "attempt 2", "nested 1", "nested 2"]
