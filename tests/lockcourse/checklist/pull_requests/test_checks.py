"""Each pull request applies, and its printed check is violated before it and holds after it."""

import itertools
import re
import shlex

import pytest

from lockcourse.checklist.pull_requests import pull_requests
from tests.lockcourse.checklist.pull_requests.application import (
    Application,
    like_mysql,
    needs,
    on_each,
)

#: Phrases that show that the check fails through the intended race, and not through another fault.
RACES = {
    "cache-stampede": ['"POST REPORT_URL/sales []" happened twice'],
    "lock-expires": ["happened twice", "Expired lease", "Pass a TTL above your slowest run"],
    "oauth-refresh": ['refresh_token=refresh-1" happened twice'],
    "two-editors": ["the query returns the row (1)", "both got 200"],
    "charged-twice": ["POST PAYMENT_URL/charges", "happened twice"],
    "double-submit": ["returns the row (2)", "both got 302"],
    "webhook-twice": ["balance 100", "both got 204"],
    "find-or-create": ["Check-then-act", '"customers"'],
    "invoice-numbers": ["INV-0042"],
    "job-before-commit": ["Job before commit", "-> no rows"],
    "last-item": ["stock -1"],
    "overlapping-bookings": ["both got 201", "The room is taken."],
}
#: Their reports name no pattern, because the trace fits several or the lock's library has the fix.
WITHOUT_ADVICE = {"cache-stampede", "double-submit", "lock-expires", "oauth-refresh", "two-editors"}


def check(application, name, database):
    printed = shlex.split(pull_requests()[name].command(database))
    return application.explore(*printed[2:], database=None)


def own_dialect(change):
    """A fix that needs no database can still have a check that names one."""
    return dict(itertools.pairwise(change.check)).get("--dialect")


def runs(count=None):
    """Each pull request on its first `count` databases, or once if it needs none."""
    return [
        pytest.param(
            name, database, marks=like_mysql(database) if database else needs(own_dialect(change))
        )
        for name, change in pull_requests().items()
        for database in change.databases[:count] or [None]
    ]


@pytest.mark.parametrize(("name", "database"), runs(1))
def test_the_check_finds_the_race_and_suggests_this_change(name, database, tmp_path):
    search = check(Application(tmp_path), name, database)
    search.expect("violated", *RACES[name])
    fixes = {result.code.partition("/")[0] for result in pull_requests()[name].results}
    suggested = set(re.findall(r"locklab decide (\w+)", search.report))
    assert suggested == (set() if name in WITHOUT_ADVICE else fixes), search.report


@pytest.mark.parametrize(("name", "database"), runs())
def test_the_check_holds_after_the_change(name, database, tmp_path):
    check(Application(tmp_path, name), name, database).expect("holds")


@pytest.mark.parametrize(
    "name", [name for name, change in pull_requests().items() if "/migrations/" in change.diff]
)
@on_each()
def test_its_migrations_roll_back(name, database, tmp_path):
    application = Application(tmp_path, name)
    # Without an index of its own, MySQL's foreign key takes over the new unique index.
    tables = "database/migrations/2025_01_02_000000_create_shop_tables.php"
    application.replace(tables, "('company_id')->index()", "('company_id')")
    code = """
        $added = DB::table('migrations')->where('migration', 'like', '2026%')->count();
        same(true, $added > 0);
        same(0, Artisan::call('migrate:rollback', ['--step' => $added]));
        same(0, Artisan::call('migrate'), 'A forgotten table, column or index would fail here.');
    """
    application.run(code, database)


ROWS = {
    "payments": """['order_id' => 1, 'attempt' => 1, 'idempotency_key' => Str::uuid(),
        'amount' => 1, 'card_token' => 'a']""",
    "submissions": "['token' => Str::uuid(), 'hash' => 'a']",
}


@pytest.mark.parametrize(
    "name, table", [("charged-twice", "payments"), ("double-submit", "submissions")]
)
@on_each()
def test_a_rollback_in_production_keeps_its_records(name, table, database, tmp_path):
    code = f"""
        $rollBack = fn () => Artisan::call('migrate:rollback', ['--step' => 1, '--force' => true]);
        DB::table('{table}')->insert({ROWS[table]});
        $app['env'] = 'production';
        same(true, str_contains(thrown($rollBack)->getMessage(), 'would lose'));
        same(1, DB::table('{table}')->delete());
        same([0, false], [$rollBack(), Schema::hasTable('{table}')]);
    """
    Application(tmp_path, name).run(code, database)
