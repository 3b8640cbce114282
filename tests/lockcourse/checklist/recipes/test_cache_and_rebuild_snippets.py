"""Run the snippets for caches, table rebuilds and migrations, with a rival in the middle."""

import re
import secrets
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from threading import Event
from types import SimpleNamespace
from typing import Any

import pytest

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.pull_requests import pull_requests
from locklab.servers import running
from tests.lockcourse.checklist.patterns.harness.django_runtime import django_db
from tests.lockcourse.checklist.pull_requests.application import Application, needs, on_each
from tests.lockcourse.checklist.recipes import test_django_advice as django_advice
from tests.lockcourse.checklist.recipes.lengths import first_screens
from tests.lockcourse.checklist.recipes.snippets import snippet_replacing

pytestmark = [pytest.mark.slow, pytest.mark.server]
app, django = django_advice.app, django_advice.django
GENERATION = "versioned_cache_key/redis_generation"


def try_migration_lock(database: str) -> str:
    if database == "postgresql":
        return "SELECT pg_try_advisory_xact_lock(724001)"
    return "SELECT IS_FREE_LOCK('migrations')"


@pytest.fixture
def cache(monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    django_db()
    from django.core.cache.backends.redis import RedisCache
    from django.test import override_settings

    with running("started") as server, override_settings(REDIS_URL=server.url):
        monkeypatch.setattr("django.core.cache.cache", cache := RedisCache(server.url, {}))
        yield cache


@pytest.mark.needs("redis")
@pytest.mark.parametrize("listing", ["single_flight", "single_flight/serve_stale"])
def test_django_builds_a_report_once(listing: str, cache: Any) -> None:
    code: dict[str, Any] = {}
    exec(snippet_replacing(listing, "django", "postgresql"), code)
    report, waiting = code["sales_report"], Event()
    rivals: list[Future[str]] = []
    code["time"] = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _: waiting.set())

    def build_beside_a_rival() -> str:
        code["build_report"] = lambda: "second"
        rivals.append(pool.submit(report))
        assert waiting.wait(10) and code["redis"].ttl("lock:sales") > 0
        return "first"

    with ThreadPoolExecutor(1) as pool:
        code["build_report"] = build_beside_a_rival
        assert [report(), rivals[0].result()] == ["first", "first"]

    if listing.endswith("serve_stale"):
        cache.delete("fresh:sales")
        waiting.clear()
        code["build_report"] = lambda: f"after {report()}"
        assert report() == report() == "after first" and not waiting.is_set()

    cache.delete("sales")
    code["build_report"] = lambda: code["redis"].delete("lock:sales") and "outlasted the lock"
    assert report() == "outlasted the lock"

    # A waiting request takes the value as soon as it is cached, even if the lock stays busy.
    cache.delete("sales")
    code["redis"].set("lock:sales", "another request")
    code["time"].sleep = lambda _: cache.set("sales", "from the previous holder")
    assert report() == "from the previous holder"


@pytest.mark.needs("redis")
@pytest.mark.parametrize(
    "listing, old_report",
    [
        ("single_flight", None),
        ("single_flight/serve_stale", None),
        ("single_flight/serve_stale", "old"),
    ],
)
def test_django_raises_the_error_of_a_rebuild_that_outlasts_its_lock(
    listing: str, old_report: str | None, cache: Any
) -> None:
    def fail_late() -> None:
        code["redis"].set("lock:sales", "successor")
        raise OSError("The query failed.")

    code: dict[str, Any] = {"build_report": fail_late}
    source = snippet_replacing(listing, "django", "postgresql")
    exec(re.sub(r"deadline = .*", "deadline = 0", source), code)
    if old_report:
        cache.set("sales", old_report)
    with pytest.raises(OSError, match="query failed"):
        code["sales_report"]()

    if old_report:
        assert code["sales_report"]() == old_report
    else:
        with pytest.raises(TimeoutError):
            code["sales_report"]()
    assert code["redis"].get("lock:sales") == b"successor"


@pytest.mark.needs("redis")
@django_advice.on("sqlite")
def test_django_ignores_the_prices_of_a_slow_reader(app: Any, cache: Any) -> None:
    from django.db import transaction

    reader, writer = snippet_replacing(GENERATION, "django", "sqlite").split("\n\n")
    names = {"cache": cache, "secrets": secrets, "transaction": transaction}

    def read(price: int, meanwhile: str = "") -> int:
        rows = SimpleNamespace(values_list=lambda *_: exec(meanwhile, names) or [(1, price)])
        exec(reader, scope := names | {"Product": SimpleNamespace(objects=rows)})
        return scope["prices"][1]

    assert [read(39, meanwhile=writer), read(29)] == [39, 29]
    with app.atomic():
        exec(writer, names)
        assert read(19) == 29
    assert read(19) == 19


@django_advice.on("postgresql", "mysql")
def test_django_migrates_under_the_lock(app: Any) -> None:
    from django.core.management import call_command

    free = []

    def probe(*arguments: str, **options: bool) -> None:
        free.append(app.server.sql(try_migration_lock(app.name))[0][0])

    code: dict[str, Any] = {}
    exec(snippet_replacing("locked_migration", "django", app.name), code)
    code["call_command"] = probe
    call_command(code["Command"]())
    probe()
    assert free == [False, True]


@django_advice.on("postgresql")
def test_django_replaces_all_rows_or_none(app: Any) -> None:
    from django.db import IntegrityError, transaction

    source = snippet_replacing("atomic_swap", "django", app.name)
    for names, expected in [("a", "a"), ("", "a"), ("bb", "a"), ("b", "b")]:
        rows = ({"name": name} for name in names)
        with suppress(ValueError, IntegrityError):
            exec(source, {"Price": app.Serial, "rows": rows, "transaction": transaction})
        assert app.Serial.objects.get().name == expected


@on_each(differs_on=["postgresql"])
def test_laravel(database: str, tmp_path: Path) -> None:
    script = r"""
        use App\Models\Product;

        config(['cache.stores.array.driver' => 'array', 'cache.default' => 'array']);
        $rival = DB::connectUsing('rival', Arr::except(DB::getConfig(), 'name'));
        DB::listen(function ($query) use (&$afterQuery) {
            $query->connectionName !== 'rival' && $afterQuery && $afterQuery($query->sql);
        });

        $read = function () { READER return (int) $prices[1]; };
        $write = function ($price) { Product::query()->update(['price' => $price]); WRITER };
        $write(39);
        $afterQuery = fn ($sql) => str_starts_with($sql, 'select') && $write(29);
        same(39, $read());
        $afterQuery = null;
        same(29, $read(), "A slow reader's value must not be served.");
        same([29, 19], [DB::transaction(fn () => $write(19) ?? $read()), $read()]);

        Schema::create('prices', fn ($table) => $table->integer('cents'));
        $rebuild = function ($rows) { REBUILD };
        $visible = fn () => $rival->table('prices')->pluck('cents')->all();
        $rebuild([['cents' => 1]]);
        $afterQuery = fn () => same([1], $visible());
        thrown(fn () => $rebuild([]));
        thrown(fn () => $rebuild([['cents' => null]]));
        $rebuild([['cents' => 2]]);
        same([2], $visible());

        COMMAND
        Artisan::setArtisan(null); // Makes Artisan load the new command.
        $isFree = fn () => (bool) $rival->scalar("PROBE");
        $migration = '<?php return new class extends Illuminate\Database\Migrations\Migration {};';
        file_put_contents('database/migrations/2030_01_01_000000_new.php', $migration);
        $afterQuery = fn ($sql) => stripos($sql, 'lock(') || same(false, $isFree());
        $applied = $rival->table('migrations')->count();
        same([0, true], [Artisan::call('migrate:locked'), $isFree()]);
        same($applied + 1, $rival->table('migrations')->count());
    """
    reader, writer = snippet_replacing(GENERATION, "laravel", database).split("\n\n")
    parts = {
        "READER": reader,
        "WRITER": writer,
        "REBUILD": snippet_replacing("atomic_swap", "laravel", database),
        "COMMAND": snippet_replacing("locked_migration", "laravel", database),
        "PROBE": try_migration_lock(database),
    }
    script = re.sub("|".join(parts), lambda match: parts[match[0]], script)
    Application(tmp_path).run(script, database)


@needs()
def test_the_step_for_laravel_without_flexible_serves_the_old_report(tmp_path: Path) -> None:
    change = pull_requests()["cache-stampede"]
    remember, refresh = re.findall("`([^`]*86400[^`]*)`", change.steps[-1])
    body = "\n".join(re.findall(r"(?m)^\+(.*)", change.excerpt))
    body = re.sub(r"(?s)flexible\(\n.*?\n\)", remember, body).replace("{", "{" + refresh)
    script = r"""
        $dashboard = new class(Cache::repository(new Illuminate\Cache\ArrayStore)) {
            public $builds = 0, $meanwhile;
            function __construct(private $cache) {}
            function show() { $cache = $this->cache; BODY }
            function buildReport() {
                throw_if($this->builds === 3, 'The source is down.');
                $this->meanwhile = $this->builds++ === 2 ? $this->show() : null;
                return $this->builds;
            }
        };
        // The second request builds too, because the first one sets no marker.
        same([1, 2, 2], [$dashboard->show(), $dashboard->show(), $dashboard->show()]);
        Illuminate\Support\Carbon::setTestNow(now()->addSeconds(301));
        same([3, 2, 3], [$dashboard->show(), $dashboard->meanwhile, $dashboard->show()]);
        Illuminate\Support\Carbon::setTestNow(now()->addSeconds(301));
        same(3, $dashboard->show(), 'A failed rebuild must not fail the request.');
    """
    Application(tmp_path).run(script.replace("BODY", body), None)


@pytest.mark.parametrize("recipe", ["cache_stampede", "stale_cache_after_update"])
def test_a_result_that_moves_a_key_or_keeps_it_longer_redirects_its_users(recipe: str) -> None:
    affected = {"single_flight/serve_stale", "versioned_cache_key", GENERATION}
    for answers, view in first_screens(recipe):
        is_affected = any(part["code_id"] in affected for part in view["parts"])
        mentions = " ".join(view["lead"]["steps"]).count("every other read and warm-up")
        assert mentions == is_affected, answers


@pytest.mark.needs("node")
def test_the_browser_ignores_a_late_reply() -> None:
    [snippet] = catalogue().recipes["browser_shows_old_response"].fixes[0].snippets
    script = """
        const replies = [], show = console.log;
        const fetchResults = (query) => new Promise((done) => replies.unshift(() => done(query)));
        search("old");
        search("new");
        replies.forEach((reply) => reply());
    """
    assert subprocess.check_output(["node", "-e", snippet.source + script], text=True) == "new\n"
