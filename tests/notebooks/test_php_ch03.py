"""Run the PHP and SQL in chapter 03, and its import loops from the library notes."""

import re

import pytest

from tests.notebooks.listings import listing
from tests.project.source import ROOT
from tests.requirements import php_of

pytestmark = pytest.mark.needs("current-php")

SYMFONY = r"""
require 'Symfony/Component/Lock/autoload.php';
require 'Symfony/Component/Cache/autoload.php';
$lockDsn = $redisPort ? "redis://$redisHost:$redisPort" : "redis://$redisHost";
$store = new \Symfony\Component\Lock\Store\RedisStore($redis);
$factory = new \Symfony\Component\Lock\LockFactory($store);
"""
SERIALIZER = """
$redis->setOption(Redis::OPT_SERIALIZER, Redis::SERIALIZER_PHP);
$redis->setOption(Redis::OPT_PREFIX, 'shop:');
"""


@pytest.fixture(params=["phpredis", "serializer", "symfony", "laravel"])
def run_import(request, php):
    """Import two batches. `$takeOver()` gives the lock to another worker for an hour."""
    program = None
    if request.param == "symfony":
        setup, run = SYMFONY, listing("notes", "$refresh();")
        acquire = "$GLOBALS['factory']->createLock('lock:import', 3600, false)->acquire();"
    elif request.param == "laravel":
        # Laravel 10 has no refresh().
        setup, run, program = "bootLaravel();", listing("03", "Cache::lock"), php_of("testing")
        acquire = "Cache::lock('lock:import', 3600)->get();"
    else:
        setup = listing("notes", "function renewLock")
        setup += SERIALIZER if request.param == "serializer" else ""
        run = "importCatalog($redis, $batches, $import);"
        acquire = "acquireLock($redis, 'lock:import', 3_600_000);"

    def execute(before="", during=""):
        return php(
            setup,
            f"""
            [$batches, $ttls, $error] = [[1, 2], [], null];
            $takeOver = function () use ($redis) {{ $redis->del('lock:import'); {acquire} }};
            $import = function () use ($redis, $takeOver, &$ttls) {{
                $ttls[] = $redis->ttl('lock:import');
                {during}
            }};
            {before}
            try {{ {run} }} catch (LockBusy) {{}}
            catch (RuntimeException $e) {{ $error = $e::class; }}
            echo json_encode([$ttls, $error, $redis->ttl('lock:import')]);
            """,
            program=program,
        )

    return execute


def test_each_batch_resets_the_ttl_and_the_lock_is_released(run_import):
    ttls, error, final_ttl = run_import(during="$redis->persist('lock:import');")
    assert [0 < ttl <= 10 for ttl in ttls] == [True, True]
    assert (error, final_ttl) == (None, -2)


def test_a_busy_lock_skips_the_import(run_import):
    assert run_import(before="$takeOver();")[:2] == [[], None]


def test_a_lost_lease_stops_the_import_and_leaves_the_new_lock_alone(run_import):
    ttls, error, final_ttl = run_import(during="$takeOver();")
    assert len(ttls) == 1
    assert error.endswith(("RuntimeException", "LockConflictedException"))
    assert final_ttl > 10


def test_an_expired_lease_is_not_revived(run_import):
    ttls, error, _ = run_import(during="$redis->del('lock:import');")
    assert len(ttls) == 1 and error


each_packing = pytest.mark.parametrize(
    "packing",
    [
        "'serializer' => Redis::SERIALIZER_PHP",
        "'compression' => Redis::COMPRESSION_LZ4",
        "'compression' => Redis::COMPRESSION_ZSTD",
    ],
)


@each_packing
@pytest.mark.upstream_bug
def test_laravels_refresh_fails_with_a_serializer_or_compression(php, packing):
    code = f"""
    bootLaravel(['options' => [{packing}]]);
    $lock = Cache::lock('lock:import', 600);
    echo json_encode([$lock->get(), $lock->refresh(), $lock->release()]);
    """
    assert php(code, program=php_of("testing")) == [True, False, True]


@each_packing
def test_the_lock_connection_of_the_notes_renews_a_lock_from_before_the_deployment(php, packing):
    notes = (ROOT / "docs/library-notes.md").read_text("utf-8")
    added = ", ".join(re.findall(r"Add `(.+?)` to the copy", notes))
    code = f"""
    bootLaravel(['options' => [{packing}]]);
    Cache::lock('lock:import', 600, 'owner')->get();
    bootLaravel(['options' => [{packing}], {added}]);
    $lock = Cache::restoreLock('lock:import', 'owner');
    echo json_encode([$lock->refresh(9000), $redis->ttl('lock:import') > 600, $lock->release()]);
    """
    assert php(code, program=php_of("testing")) == [True, True, True]
