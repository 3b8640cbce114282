"""Run the PHP blocks of chapter 05b on PostgreSQL and MariaDB."""

import pytest

from tests.notebooks.listings import listing
from tests.notebooks.sql_shop import mariadb_only, shop

__all__ = ["shop"]
pytestmark = pytest.mark.needs("current-php")


def test_pay_later_locks_the_customer_and_enforces_the_limit(shop):
    assert shop(
        listing("05b", "function payLater"),
        """
        Statement::$before['INSERT'] = fn () => $GLOBALS['held'] = customerIsLocked();
        $out = [payLater($db, 1, 41, 60), $held, payLater($db, 1, 42, 41),
                payLater($db, 1, 43, 40), attempt(fn () => payLater($db, 9, 44, 1))];
        """,
    ) == [True, True, False, True, "Unknown customer"]


def test_deadlock_errors_retry_the_whole_transaction(shop):
    laravel = listing("05b", "DB::transaction($work")
    assert shop(
        f"function laravel($db, $work) {{ {laravel} return $result; }}",
        """
        $deadlock = $driver === 'mysql'
            ? "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213"
            : "DO 'BEGIN RAISE ''deadlock detected'' USING ERRCODE = ''40P01''; END'";
        foreach ([[$deadlock, 2], [$deadlock, 3], ['invalid SQL', 1]] as [$sql, $failures]) {
            $runs = 0;
            $work = function () use ($db, $sql, $failures, &$runs) {
                $db->exec('UPDATE customers SET credit = credit - 30');
                return ++$runs <= $failures ? $db->exec($sql) : 'done';
            };
            $out[] = [attempt(fn () => laravel($db, $work)), $runs, credit()];
        }
        """,
    ) == [["done", 3, 70], ["database error", 3, 70], ["database error", 1, 70]]


@mariadb_only
def test_advisory_lock_excludes_others_and_is_released_after_an_error(shop):
    assert shop(
        listing("notes", "function withAdvisoryLock"),
        """
        $rival = fn () => withAdvisoryLock($other, 'debt', fn () => 'acquired', wait: 0);
        $out = [attempt(fn () => withAdvisoryLock($db, 'debt', $rival)), $rival()];
        """,
    ) == ["Could not acquire debt", "acquired"]


@mariadb_only
def test_laravels_advisory_lock_surrounds_the_commit_or_refuses(shop):
    assert shop(
        f"function laravel($name, $work) {{ {listing('notes', 'DB::scalar')} return $result; }}",
        """
        $isFree = fn () => $other->query("SELECT IS_FREE_LOCK('debt')")->fetchColumn();
        $work = function () use ($other, $isFree, &$out) {
            $other->exec('UPDATE customers SET credit = 70');
            DB::afterCommit(function () use ($isFree, &$out) { $out[] = $isFree(); });
            return DB::table('customers')->value('credit');  // GET_LOCK took no snapshot.
        };
        $out[] = laravel('debt', $work);
        $out[] = attempt(fn () => laravel('debt', fn () => throw new RuntimeException('failed')));
        $out[] = $isFree();
        $out[] = DB::transaction(fn () => attempt(fn () => laravel('debt', $work)));
        """,
    ) == [0, 70, "failed", 1, "Do not call this inside a transaction"]


def test_a_retried_laravel_transaction_runs_only_the_last_after_commit_callback(shop):
    assert shop(
        """
        $work = function () use (&$out, &$runs) {
            $run = ++$runs;
            DB::afterCommit(function () use (&$out, $run) { $out[] = $run; });
            return $run < 3 ? throw new PDOException('deadlock detected') : true;
        };
        """,
        listing("05b", "DB::transaction($work"),
    ) == [3]


@mariadb_only
def test_get_lock_survives_commit_and_rollback(shop):
    assert shop("""
        foreach (['commit', 'rollBack'] as $end) {
            $db->beginTransaction();
            $db->query("SELECT GET_LOCK('$end', 0)");
            $db->$end();
            $out[] = $other->query("SELECT GET_LOCK('$end', 0)")->fetchColumn();
        }
    """) == [0, 0]
