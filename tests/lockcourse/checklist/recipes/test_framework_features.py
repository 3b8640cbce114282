"""Run the framework features that a result shows first, as the reader sees them."""

import json
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest

from tests.lock_contract.conftest import server as server
from tests.lockcourse.checklist.patterns.harness.databases import open_database
from tests.lockcourse.checklist.pull_requests.application import Application, needs
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view
from tests.php_stacks import before_symfony_7_3, current_php
from tests.requirements import php_of

pytestmark = [pytest.mark.slow, pytest.mark.needs("current-php")]

MESSENGER = Path(__file__).parents[1] / "patterns/harness/messenger.php"
PRELUDE = r"""
require_once 'Doctrine/DBAL/autoload.php';
foreach (['Cache', 'Clock', 'Filesystem', 'Lock', 'Messenger', 'RateLimiter', 'Scheduler'] as $c) {
    require_once "Symfony/Component/$c/autoload.php";
}
"""
PARTNER = r"""
class CallPartner { function __construct(public int $clientId) {} }
class PartnerApi { public int $calls = 0; function call($message) { $this->calls++; } }
$handler = new CallPartnerHandler($argv[1], $api = new PartnerApi());
function send(int $client, int $count) {
    while ($count--) {
        try { $GLOBALS['handler'](new CallPartner($client)); }
        catch (RecoverableMessageHandlingException) {}
    }
}
"""


def view_with(recipe: str, feature: str, **stack: str) -> dict[str, Any]:
    """A result whose first block of code has this feature."""
    views = (result_view(path | {"stack_framework": "symfony"} | stack) for path in paths(recipe))
    return next(view for view in views if feature in str(view["lead"]["code"][:1]))


def first_code(recipe: str, feature: str, **stack: str) -> str:
    return view_with(recipe, feature, **stack)["lead"]["code"][0]["source"]


def php(code: str, *arguments: str) -> Any:
    command = [str(current_php()), "-ddisplay_errors=stderr", "--", *arguments]
    return json.loads(subprocess.check_output(command, input=f"<?php {PRELUDE}{code}", text=True))


class TestRateLimiter:
    @pytest.fixture(
        params=[
            pytest.param("redis", marks=pytest.mark.needs("redis-server")),
            *(
                pytest.param(name, marks=[pytest.mark.needs(name), pytest.mark.stack(name)])
                for name in ("mysql", "mariadb", "postgresql")
            ),
        ]
    )
    def store(self, request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[tuple[str, str]]:
        """The handler with its listener, and the DSN."""
        if request.param == "redis":
            yield self.code(), request.getfixturevalue("server").url
            return
        with closing(open_database(request.param, tmp_path)) as database:
            database.drop_tables()
            if request.param == "postgresql":
                settings = dict(database.settings)
                settings["dbname"] = f"{settings['dbname']};options='{settings.pop('options')}'"
                scheme = "postgresql"
            else:
                scheme, settings = "mysql", {**database.server.address, "dbname": database.name}
            dsn = f"{scheme}://localhost?{urlencode(settings)}"
            yield self.code(stack_redis="no", stack_database=request.param), dsn

    def code(self, **stack: str) -> str:
        view = view_with("api_rate_limit", "RateLimiterFactory", **stack)
        handler = view["lead"]["code"][0]["source"]
        if current_php() == php_of("trixie"):
            handler = before_symfony_7_3(handler)
        [listener] = view["files"]
        return handler + listener["source"].removeprefix("<?php") + PARTNER

    def test_concurrent_workers_share_each_clients_limit(self, store: tuple[str, str]) -> None:
        code, dsn = store
        assert php(code + "send(8, 1); echo $api->calls;", dsn) == 1
        with ThreadPoolExecutor() as pool:
            calls = pool.map(php, [code + "send(7, 25); echo $api->calls;"] * 4, [dsn] * 4)
        assert sum(calls) == 50
        assert php(code + "send(8, 1); echo $api->calls;", dsn) == 1

    def test_a_refused_message_waits_and_keeps_its_retries(self, store: tuple[str, str]) -> None:
        code, dsn = store
        worker = rf"""
            require '{MESSENGER}';
            send(7, 50);
            $deliveries = 0;
            $result = \Harness\consume(function () use (&$deliveries, $handler) {{
                ++$deliveries <= 150 ? $handler(new CallPartner(7)) : throw new \Exception();
            }}, new KeepRetries());
            $delays = array_slice($result['delays'], 0, 150);
            echo json_encode([$api->calls, $deliveries, min($delays)]);
        """
        calls, deliveries, shortest_delay = php(code + worker, dsn)
        assert (calls, deliveries) == (50, 150 + 4) and shortest_delay > 0.5


def test_only_one_scheduler_starts_a_run_even_after_a_takeover() -> None:
    program = r"""
        use Symfony\Component\{Cache, Clock, Lock};
        use Symfony\Component\Scheduler\{Generator, RecurringMessage, Schedule};
        require_once 'Cron/autoload.php';
        class SendReport {}
        class Provider implements Symfony\Component\Scheduler\ScheduleProviderInterface {
            public $schedule;
            function __construct(public $lockFactory, public $cache) {}
            FEATURE
        }
        $locks = new Lock\LockFactory(new Lock\Store\InMemoryStore());
        [$cache, $clock] = [new Cache\Adapter\ArrayAdapter(), new Clock\MockClock('09:30')];
        [$a, $b] = array_map(
            fn () => new Generator\MessageGenerator(new Provider($locks, $cache), 'main', $clock),
            [1, 2],
        );
        $runs = fn (...$all) => array_map(fn ($one) => iterator_count($one->getMessages()), $all);
        $runs($a, $b);
        $clock->sleep(3600);
        $first = $runs($b, $a);
        $a->getSchedule()->getLock()->release();
        $clock->sleep(3600);
        echo json_encode([$first, $runs($b, $a)]);
    """
    feature = first_code("cron_on_every_server", "getSchedule")
    assert php(program.replace("FEATURE", feature)) == [[0, 1], [1, 0]]


def test_a_reader_keeps_the_whole_old_file_during_dump_file(tmp_path: Path) -> None:
    path = tmp_path / "feed.xml"
    path.write_text("old")
    feature = first_code("half_written_file", "dumpFile")
    with path.open() as reader:
        php(f"[$path, $content] = [$argv[1], 'new'];\n{feature}\necho 0;", str(path))
        assert (reader.read(), path.read_text()) == ("old", "new")


@needs("mysql")
def test_a_chain_waits_for_the_retry_of_its_failed_job(tmp_path: Path) -> None:
    program = r"""
        config(['queue.default' => 'database', 'queue.failed.driver' => 'null']);
        class CreateAccount implements Illuminate\Contracts\Queue\ShouldQueue {
            use Illuminate\Bus\Queueable;
            static $runs = [];
            function handle() { self::$runs[] = static::class; throw_if(count(self::$runs) === 1); }
        }
        class ImportOrders extends CreateAccount {}
        $id = 7;
        DB::transaction(function () use ($id) {
            FEATURE
            same(0, DB::table('jobs')->count());
        });
        $payload = DB::table('jobs')->sole()->payload;
        Artisan::call('queue:work --stop-when-empty --sleep=0');
        same(['CreateAccount'], CreateAccount::$runs);
        Queue::pushRaw($payload); // As queue:retry does.
        Artisan::call('queue:work --stop-when-empty --sleep=0');
        same(['CreateAccount', 'CreateAccount', 'ImportOrders'], CreateAccount::$runs);
    """
    feature = first_code("jobs_out_of_order", "Bus::chain", stack_framework="laravel")
    Application(tmp_path).run(program.replace("FEATURE", feature))


@needs("mysql")
def test_a_chain_on_the_database_queue_can_commit_with_its_data(tmp_path: Path) -> None:
    program = r"""
        config(['queue.default' => 'database', 'queue.connections.database.table' => 'missing']);
        class CreateAccount implements Illuminate\Contracts\Queue\ShouldQueue {
            use Illuminate\Bus\Queueable;
        }
        class ImportOrders extends CreateAccount {}
        DB::statement('CREATE TABLE signups (id INT)');
        function signUp(int $id, Closure $dispatch): bool {
            rescue(fn () => DB::transaction(function () use ($id, $dispatch) {
                DB::table('signups')->insert(['id' => $id]);
                $dispatch($id);
            }));
            return DB::table('signups')->where('id', $id)->exists();
        }
        same(true, signUp(1, function ($id) { AS_SHOWN })); // Saved, but without its jobs.
        same(false, signUp(2, function ($id) { INSIDE }));
    """
    feature = first_code("jobs_out_of_order", "Bus::chain", stack_framework="laravel")
    assert "remove DB::afterCommit()" in feature
    inside = feature.replace("DB::afterCommit(fn", "value(fn")
    Application(tmp_path).run(program.replace("AS_SHOWN", feature).replace("INSIDE", inside))
