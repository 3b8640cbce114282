"""Symfony's listings, on the library notes' Predis client. `--php=trixie` runs them on 6.4."""

import json
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from tests.lock_contract.conftest import server as server
from tests.lock_contract.server import Server
from tests.notebooks.contents import block
from tests.notebooks.listings import listing as notes_listing
from tests.php_stacks import before_symfony_7_3, current_php
from tests.requirements import php_of

pytestmark = [pytest.mark.needs("current-php", "redis-server")]
MESSENGER = Path(__file__).parent / "harness/messenger.php"
Consume = Callable[..., Any]
CALLS = {
    "redis_lock": "handleJob($lockDsn, $work, 7)",
    "renewed_redis_lock": "handleJob($lockDsn, 'report:7', $work)",
}
PRELUDE = """
require 'Predis/autoload.php';
require 'Symfony/Component/Lock/autoload.php';
$url = $lockDsn = $argv[1];
$work = new class {
    public $runs = 0, $fails = false;
    function isStale() { return true; }
    function build() { $this->runs++; return !$this->fails; }
    function isFinished() { return $this->runs && !$this->fails; }
    function runNextStep() { return $this->build(); }
};
"""


def run(url: str, pattern: str, code: str, listing: str = "") -> Any:
    client = notes_listing("notes", "new \\Predis")
    listing = (listing or render(pattern, "symfony").source).removeprefix("<?php")
    own_store = "new \\Symfony\\Component\\Lock\\Store\\RedisStore($GLOBALS['client'])"
    listing = listing.replace("StoreFactory::createStore($lockDsn)", own_store)
    program = f"<?php namespace App; {listing} {PRELUDE} {client} $redis = $client; {code}"
    command = [str(current_php()), "-ddisplay_errors=stderr", "--", url]
    return json.loads(subprocess.check_output(command, input=program, text=True))


@pytest.fixture
def url(server: Server) -> str:
    return server.url


@pytest.fixture
def loading(server: Server) -> Iterator[str]:
    with server.loading():
        yield server.url


def test_no_work_starts_on_a_self_made_predis_client_while_redis_is_loading(loading: str) -> None:
    code = r"""try { buildReport($locks, $work, 7); } catch (\Exception $error) {}
        echo json_encode([$work->runs, str_contains($error ?? '', 'LOADING')]);"""
    assert run(loading, "redis_lock", code) == [0, True]


def test_the_dsn_grants_every_lock_on_symfony_6(loading: str, pytestconfig: pytest.Config) -> None:
    code = r"""
        require_once 'Symfony/Component/Cache/autoload.php';
        use Symfony\Component\Lock\{Exception\LockAcquiringException, Store\StoreFactory};
        $locks = new LockFactory(StoreFactory::createStore($url . '?class=Predis\Client'));
        $acquire = fn () => $locks->createLock('order', autoRelease: false)->acquire();
        try { echo $acquire() + $acquire(); } catch (LockAcquiringException) { echo 0; }"""
    holders = run(loading, "redis_lock", code)
    assert holders == (2 if pytestconfig.getoption("php") == "trixie" else 0)


def test_the_lock_and_a_hand_written_one_exclude_each_other(url: str) -> None:
    """Both run during the deployment that replaces one with the other."""
    code = """
        $byHand = fn ($slot) => (bool) $redis->set("slot:report:$slot", '1', 'NX', 'EX', 60);
        $claim = fn ($slot) => claimSlot($locks, 'report', $slot * 300, 300);
        echo json_encode([$claim(1), $byHand(1), $byHand(2), $claim(2)]);"""
    assert run(url, "redis_time_slot", code) == [True, False, True, False]


def test_the_notes_requeue_a_message_without_using_up_its_retries(url: str) -> None:
    throw = block("notes", "KeepRetries::BUSY")
    if current_php() == php_of("trixie"):
        throw = throw.replace(", retryDelay: 15_000", "")
    imports, throw = throw.split("\n", 1)
    listener = block("notes", "class KeepRetries")
    worker = rf"""
        require '{MESSENGER}';
        $deliveries = 0;
        $handler = function () use (&$deliveries) {{
            if (++$deliveries <= 5) {{ {throw} }}
            throw new \Exception('The work failed.');
        }};
        \Harness\consume($handler, new KeepRetries());
        echo $deliveries;"""
    assert run(url, "", worker, imports + listener) == 5 + 4


@pytest.mark.parametrize(
    "dsn, outcome",
    [
        (":secret@{}/3", 3),
        ("secret@{}", "NOAUTH"),
        ("{}?auth=secret", "NOAUTH"),
        (":secret@{}?dbindex=3", 0),
    ],
)
def test_predis_understands_only_the_dsn_of_the_notes(server: Server, dsn: str, outcome) -> None:
    server.client.config_set("requirepass", "secret")
    code = r"""$reply = $redis->executeRaw(['CLIENT', 'INFO']);
        echo json_encode(preg_match('/ db=(\d+)/', $reply, $db) ? (int) $db[1] : 'NOAUTH');"""
    assert run("redis://" + dsn.format(f"127.0.0.1:{server.port}"), "redis_lock", code) == outcome


class TestMessenger:
    @pytest.fixture(params=["redis_lock", "renewed_redis_lock"])
    def consume(self, url: str, request: pytest.FixtureRequest) -> Consume:
        """In `plan`, each delivery waits (w), fails (f) or succeeds (s)."""

        def consume(
            plan: str,
            listener: str = "new KeepRetries()",
            before_7_3: bool = False,
            first_line: str = "",
            fields: str = "[]",
        ) -> Any:
            listing, delay = render(request.param, "symfony", variant="requeue").source, 1000
            if before_7_3 or request.config.getoption("php") == "trixie":
                listing = before_symfony_7_3(listing)
                [delay] = re.findall(r"`delay: (\d+)`", listing)
            worker = rf"""
                require '{MESSENGER}';
                $other = $locks->createLock('lock:report:7');
                [$plan, $runs, $alerts] = [str_split('{plan}'), 0, 0];
                $handler = function ($message) use ($lockDsn, $work, $other) {{
                    global $plan, $runs, $alerts;
                    $next = array_shift($plan) ?? exit('Too many deliveries');
                    {first_line}
                    $next === 'w' ? $other->acquire() : $other->release();
                    [$work->runs, $work->fails] = [0, $next === 'f'];
                    try {{ {CALLS[request.param]}; }} finally {{ $runs += $work->runs; }}
                }};
                $result = \Harness\consume($handler, {listener}, {delay}, {fields});
                echo json_encode($result + compact('runs', 'alerts'));"""
            return SimpleNamespace(**run(url, request.param, worker, listing))

        return consume

    @pytest.mark.parametrize("before_7_3", [False, True])
    def test_the_delay_does_not_grow(self, consume: Consume, before_7_3: bool) -> None:
        result = consume("w" * 30 + "s", before_7_3=before_7_3)
        assert (result.runs, result.kept, len(result.delays)) == (1, 0, 30)
        assert 4 < min(result.delays) <= max(result.delays) <= 60

    def test_waiting_uses_up_no_retry(self, consume: Consume) -> None:
        result = consume("w" * 12 + "fffs")
        assert (result.runs, result.kept) == (4, 0)
        result = consume("wwwfs", listener="null")
        assert (result.runs, result.kept) == (1, 1)

    def test_waiting_does_not_reset_the_retries(self, consume: Consume) -> None:
        result = consume(("w" * 12 + "f") * 10)
        assert (result.runs, result.kept) == (4, 1)

    def test_other_recoverable_errors_still_back_off(self, consume: Consume) -> None:
        outage = "if ($plan) throw new RecoverableMessageHandlingException('The API is down.');"
        delays = consume("s" * 6, first_line=outage).delays
        assert delays[-1] > 10 * delays[0]

    def test_only_an_old_message_raises_the_alert(self, consume: Consume) -> None:
        """Each delivery is 50 minutes after the last, so the fourth is the first to be late."""
        check = """$now = time() + 3000 * (4 - count($plan));
            $alerts += $now - ($message->queued_at ?? $now) > 7200;"""
        for fields, alerts in ("['queued_at' => time()]", 2), ("[]", 0):
            result = consume("wwwws", first_line=check, fields=fields)
            assert (result.runs, result.alerts) == (1, alerts)


@pytest.mark.parametrize("step", ["throw new \\Exception()", "$this->redis->del('lock:sync')"])
def test_a_message_that_always_fails_or_loses_its_lock_is_kept(url: str, step: str) -> None:
    pattern = "renewed_redis_lock"
    facts = {"framework": "symfony", "loser": "requeue"}
    steps = [one.text for one in load_text(pattern).steps if one.applies(facts)]
    assert "`failure_transport`" in " ".join(steps)
    worker = rf"""
        require '{MESSENGER}';
        $task = new class ($redis) {{
            function __construct(private $redis, public $runs = 0) {{}}
            function isFinished() {{ return false; }}
            function runNextStep() {{ $this->runs++; {step}; }}
        }};
        $result = \Harness\consume(fn () => handleJob($lockDsn, 'sync', $task), new KeepRetries());
        echo json_encode([$task->runs, $result['kept']]);"""
    listing = render(pattern, "symfony", variant="requeue").source
    assert run(url, pattern, worker, listing) == [4, 1]
