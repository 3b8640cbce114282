"""The webhook's failures and its migration, which its printed check does not cover."""

from pathlib import Path

import pytest

from lockcourse.checklist.pull_requests import pull_requests
from tests.lockcourse.checklist.pull_requests.application import Application, needs, on_each

pytestmark = pytest.mark.slow

CASES = r"""
use App\Models\{Wallet, WebhookEvent};

$deliver = fn ($id, $wallet = 1) => status(
    'POST', '/api/webhooks/top-up', ['id' => $id, 'wallet' => $wallet, 'amount' => 50]
);
$state = fn () => [WebhookEvent::count(), Wallet::find(1)->balance];

same([204, 204, 204], [$deliver('evt_a'), $deliver('evt_a'), $deliver('evt_A')]);
same([2, 100], $state(), 'IDs are case-sensitive.');

same([422, 422, 422], [$deliver(null), $deliver(['evt']), $deliver(str_repeat('x', 256))]);
same(404, $deliver('evt_b', wallet: 9));
DB::transaction(fn () => same(500, $deliver('evt_b')));
// An observer refuses the change, or the change violates another unique index.
foreach ([fn () => false, fn () => DB::table('wallets')->insert(['id' => 1, 'balance' => 0])]
    as $failure) {
    Wallet::updating($failure);
    same(500, $deliver('evt_b'));
    Wallet::flushEventListeners();
}
same([2, 100], $state(), 'A failed delivery leaves no ID behind.');
disconnectWhileIdle();
same([204, [3, 150]], [$deliver('evt_b'), $state()]);

// The migration keeps the evidence of earlier duplicates, and can be run again without them.
Artisan::call('migrate:rollback', ['--step' => 1]);
$duplicate = WebhookEvent::create(['event_id' => 'evt_b']);
$error = thrown(fn () => Artisan::call('migrate'));
same([true, [4, 150]], [$error instanceof Illuminate\Database\QueryException, $state()]);
same([204, [4, 150]], [$deliver('evt_b'), $state()], 'The code can be live without its index.');
$duplicate->delete();
Artisan::call('migrate');
same([204, [3, 150]], [$deliver('evt_b'), $state()]);
"""


@on_each(differs_on=["mariadb", "postgresql"])
def test_only_a_committed_credit_uses_up_an_id(tmp_path, database):
    Application(tmp_path, "webhook-twice").run(CASES, database)


@needs("mysql")
def test_a_crash_or_a_lost_reply_at_any_step_does_no_damage(tmp_path):
    """A second delivery would make this search several times longer."""
    check = pull_requests()["webhook-twice"].check
    options = ["--workers", "A", "--faults", "!?", "--cut"]
    Application(tmp_path, "webhook-twice").explore(*check, *options).expect("holds")


@on_each("mariadb")
def test_two_events_for_one_wallet_both_succeed(tmp_path: Path, database: str) -> None:
    request, *options = pull_requests()["webhook-twice"].check
    requests = f"A={request}", f"B={request.replace('evt_1', 'evt_2')}"
    options += ["--check", "SELECT * FROM wallets WHERE balance <> 100"]
    application = Application(tmp_path, "webhook-twice")
    application.explore(*requests, *options, database=database).expect("holds")
