"""Every recommended lock keeps the contract. `--php=trixie` uses Laravel 10 and Symfony 6.4."""

import re
from contextlib import contextmanager
from dataclasses import replace

import pytest

from lockcourse.checklist.code.folders import code_file, code_ids, languages, read
from tests.lock_contract.listings import ENTRIES, LISTINGS, SNIPPETS, find, in_one_language
from tests.lock_contract.rules import Contract
from tests.lock_contract.worker import Worker

ACQUIRES = re.compile(r"Cache::lock|\.lock\(|createLock\(|= acquireLock\(")
needs_servers = pytest.mark.needs("current-php", "redis-server")


@pytest.fixture
def listing(name, pytestconfig):
    needs_new_laravel = name in ("03-Cache-lock", "06b-Cache-flexible")
    if needs_new_laravel and pytestconfig.getoption("php") == "trixie":
        pytest.skip("Laravel 10 has neither refresh() nor flexible().")
    listing = LISTINGS[name]
    return replace(listing, source=re.sub(r"(OUTAGE_\w+ =) \d+", r"\1 1", listing.source))


@needs_servers
@pytest.mark.parametrize("name", in_one_language(LISTINGS))
def test_outages_expiry_and_idle_connections(listing, server):
    with Worker(listing, server) as worker:
        contract = Contract(listing, worker)
        contract.check()
        contract.idle_connection_is_harmless()


@needs_servers
@pytest.mark.parametrize("name", in_one_language(LISTINGS))
def test_a_failover(listing, server):
    if listing.stack == "django" and listing.fails_open:  # These snippets create their own client.
        listing = replace(listing, source=f"{listing.source}\nredis = client")
    with Worker(listing, server, failover_options=True) as worker:
        Contract(listing, worker).recovers_from_a_failover()


@needs_servers
@pytest.mark.parametrize("name", in_one_language(LISTINGS))
def test_stalls(listing, server):
    with Worker(listing, server, timeout=0.3) as worker:
        contract = Contract(listing, worker)
        contract.fault_before_the_acquire("stalled")
        contract.fault_during_the_work("stalled")


@needs_servers
@pytest.mark.parametrize(
    "name", in_one_language(name for name in LISTINGS if name.endswith(("-laravel", "-symfony")))
)
def test_on_predis(name, server, pytestconfig):
    listing = LISTINGS[name]
    if listing.stack == "symfony" and pytestconfig.getoption("php") == "trixie":
        pytest.skip("Before Symfony 7.3, Predis must not come from a DSN.")
    with Worker(listing, server, client="predis") as worker:
        contract = Contract(listing, worker)
        contract.check()
        worker.call(during=server.idle)
        contract.right_answers()
        contract.recovers_from_a_failover()


@needs_servers
def test_symfonys_waiters_take_a_value_while_the_lock_is_busy(server):
    listing = LISTINGS["single_flight-symfony"]
    with Worker(listing, server) as worker:
        held = worker.call().data
        cached = server.snapshot()

        @contextmanager
        def cached_meanwhile():
            yield
            server.restore(held | cached)

        outcome = worker.call(data=held, before=cached_meanwhile, seconds=1)
        assert (outcome.runs, outcome.result) == (0, "100")


@needs_servers
def test_symfonys_pool_does_not_rebuild_early_without_the_lock(server):
    """After a build of weeks, get() would almost always rebuild an entry of a minute early."""
    setup = r"""$pool->save((function ($item) {
        $item->newMetadata = ['expiry' => time() + 60, 'ctime' => 2 ** 31 - 1];
        return $item->set('cached');
    })->call($item = $pool->getItem('report'), $item));"""
    listing = replace(LISTINGS["single_flight-symfony"], setup=setup)
    for call, result in (listing.call, "cached"), ("return $pool->get('report', $work);", "100"):
        with Worker(replace(listing, call=call), server) as worker:
            assert result in {worker.call().result, worker.call().result}


@needs_servers
@pytest.mark.parametrize("name", ["single_flight/access_token", "redis_lock/take_turns-refresh"])
def test_tokens_are_not_read_through_a_client_that_returns_its_errors(name, server):
    listing = LISTINGS[f"{name}-symfony"]
    listing = replace(listing, call=f"$redis = $cache; {listing.call}")
    with Worker(listing, server, client="predis") as worker:
        assert "hides errors" in worker.call().error


@needs_servers
@pytest.mark.parametrize(
    "stack, old, new, message",
    [
        ("laravel", "rescue(", "value(", "exception was lost"),
        ("laravel", "$lock->get()", "rescue($lock->get(...))", "counted as busy"),
        ("symfony", "error_log(", "strlen(", "nothing was logged"),
        ("php", r"catch (\RedisException", r"catch (\Error", "exception was lost"),
        ("python", "import RedisError", "import LockError as RedisError", "exception was lost"),
    ],
)
def test_a_listing_without_its_safeguard_breaks_the_contract(server, stack, old, new, message):
    listing = LISTINGS[f"redis_lock/busy_reply-{stack}"]
    listing = replace(listing, source=listing.source.replace(old, new))
    with Worker(listing, server) as worker, pytest.raises(AssertionError, match=message):
        Contract(listing, worker).check()


@needs_servers
@pytest.mark.parametrize("stack", ["python", "laravel"])
def test_a_client_without_its_setup_stays_on_the_old_primary(server, monkeypatch, stack):
    monkeypatch.setattr("tests.lock_contract.worker.block", lambda *_: "")
    listing = LISTINGS[f"redis_lock/busy_reply-{stack}"]
    with Worker(listing, server, client="predis") as worker:
        contract = Contract(listing, worker)
        with pytest.raises(AssertionError, match="A free lock fails.*read only replica"):
            contract.recovers_from_a_failover()


def test_no_snippet_is_left_out():
    """A fragment, such as one line that sets a TTL, has no release to check."""
    known = {find(one["place"], one.get("quote", "")) for one in ENTRIES["snippets"]}
    known |= {find(*mistake) for mistake in ENTRIES["mistakes"]}
    releases = re.compile(r"finally|with .*lock\(|block\(\s*\d+,")
    whole = [one for one in SNIPPETS if ACQUIRES.search(one[1]) and releases.search(one[1])]
    assert [(place, code) for place, code in whole if code not in known] == []


def test_no_pattern_is_left_out():
    for pattern in {*code_ids()} - {*ENTRIES["patterns"]}:
        for stack in languages(pattern):
            assert not ACQUIRES.search(read(pattern, code_file(pattern, stack))), pattern
