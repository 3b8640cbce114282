"""The advice on named locks and queued jobs, on Laravel's own connections, queue and worker."""

import json
import re
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from lockcourse import checklist
from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from tests.lockcourse.checklist.patterns.harness.catalogue import databases
from tests.lockcourse.checklist.patterns.harness.databases import open_database
from tests.php_stacks import current_php

APPLICATION = Path(__file__).parent / "harness" / "laravel_application.php"
on_mysql = pytest.mark.needs("current-php", "mysql")
each_server = pytest.mark.parametrize(
    "database",
    [
        pytest.param(name, marks=[pytest.mark.needs("current-php", name), pytest.mark.slow])
        for name in ("mysql", "postgresql")
    ],
)


@pytest.fixture
def run(tmp_path):
    """Run PHP after a pattern's listing, with a table `runs`, and return the words it prints."""

    def run_script(pattern, script, database="mysql", variant=""):
        code = render(pattern, "laravel", database, variant)
        header = f"<?php namespace App; require '{APPLICATION}';"
        script = f"namespace App; use Illuminate\\Support\\Facades\\DB; {script}"
        path = tmp_path / "script.php"
        path.write_text(code.source.replace("<?php", header, 1) + script, "utf-8")
        with closing(open_database(database, tmp_path)) as db:
            db.load(code.schema + "CREATE TABLE runs (id INT);")
            command = [current_php(), path, json.dumps(db.pdo)]
            result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout.split()

    return run_script


#: PHP that runs `$work` under each named lock.
LOCKED = {
    "advisory_lock": "runLocked(DB::getPdo(), 'a', $work);",
    "advisory_lock/debounce": """
        require_once 'GuzzleHttp/autoload.php'; // Debian's Laravel 10 does not load it.
        config(['services.provider.url' => 'https://provider.example.test']);
        $http = \\Illuminate\\Support\\Facades\\Http::class;
        $http::fake(fn () => $http::response(status: $work() ? 200 : 500));
        requestRefresh('reindex:a');
        refreshIfRequested('reindex:a');""",
    "advisory_lock/foreign_code": """
        completeOnce(DB::getPdo(), new class ($work) {
            function __construct(private $work) {}
            function reload() {}
            function isCompleted() { return false; }
            function complete() { ($this->work)(); }
        }, 1);""",
}


@each_server
@pytest.mark.parametrize("pattern", LOCKED)
def test_laravel_cannot_commit_after_losing_a_named_lock(run, pattern, database):
    script = """
        $insert = fn () => DB::table('runs')->insert(['id' => 1]);
        $work = function () use ($insert) {
            killConnection();
            foreach ([$insert, fn () => DB::transaction($insert), $insert] as $write) {
                try { $write(); } catch (\\Exception) { echo "refused\n"; }
            }
            return true;
        };
        try { LOCKED } catch (\\Exception) { echo "failed\n"; }
        echo DB::table('runs')->count(); // Laravel reconnects again."""
    output = run(pattern, script.replace("LOCKED", LOCKED[pattern]), database)
    assert output == ["refused"] * 3 + ["failed", "0"]


@on_mysql
@pytest.mark.slow
def test_laravel_reads_from_the_primary_only_under_a_named_lock(run):
    script = """
        DB::table('runs')->insert(['id' => 1]);
        DB::setReadPdo($replica = new \\PDO('sqlite::memory:'));
        $replica->exec('CREATE TABLE runs (id INT)');
        $count = fn () => print DB::table('runs')->count() . "\n";
        runLocked(DB::getPdo(), 'a', function () use ($count) {
            runLocked(DB::getPdo(), 'nested', $count);
            $count();
        });
        $count();"""
    assert run("advisory_lock", script) == ["1", "1", "0"]


def test_laravel_code_that_requeues_says_how_to_allow_attempts():
    facts = {"framework": "laravel", "loser": "requeue"}
    for pattern in code_ids():
        text = load_text(pattern)
        code = render(pattern, "laravel", databases(pattern)[0], text.loser_for(facts).variant)
        if "$job->release(" in code.source:
            shown = [step for step in text.steps if step.applies(facts)]
            assert any("`retryUntil()`" in step.text for step in shown), pattern


RETRY_UNTIL = "public $maxExceptions = 3; function retryUntil() { return now()->addHour(); }"


@on_mysql
@pytest.mark.slow
@pytest.mark.parametrize(
    "settings, work, expected",
    [
        ("", "print 'done'", ["MaxAttemptsExceededException"]),
        (RETRY_UNTIL, "print 'done'", ["done"]),
        (RETRY_UNTIL, "false", ["RuntimeException"] * 3),
    ],
    ids=["default", "as advised", "failing"],
)
def test_requeued_laravel_job_needs_retry_until(run, settings, work, expected):
    script = f"""
        class Import extends QueuedJob {{
            {settings}
            function handle() {{ runWithLease(DB::getPdo(), 'import', fn () => {work}, $this); }}
        }}
        acquireLease(DB::getPdo(), 'import');
        Import::dispatch();
        foreach (range(1, 10) as $minute) {{
            work();
            $minute === 5 && DB::table('leases')->update(['expires_at' => 0]);
        }}"""
    assert run("fenced_lease", script, variant="requeue") == expected


@on_mysql
@pytest.mark.slow
@pytest.mark.parametrize(
    "dispatch, indexed",
    [
        ("Reindex::dispatch()", ["1"]),
        pytest.param("Reindex::dispatch()->afterCommit()", ["1"], marks=pytest.mark.upstream_bug),
        ("DB::afterCommit(fn () => Reindex::dispatch())", ["1", "2"]),
    ],
)
def test_unique_laravel_job_must_be_dispatched_inside_after_commit(run, dispatch, indexed):
    script = f"""
        use Illuminate\\Contracts\\Queue\\ShouldBeUniqueUntilProcessing;
        use Illuminate\\Queue\\Middleware\\WithoutOverlapping;

        class Reindex extends QueuedJob implements ShouldBeUniqueUntilProcessing {{
            public $uniqueFor = 600;
            {RETRY_UNTIL}
            function middleware() {{ return [(new WithoutOverlapping('a'))->expireAfter(60)]; }}
            function handle() {{ echo DB::connection('other')->table('runs')->value('id'), "\n"; }}
        }}
        DB::table('runs')->insert(['id' => 1]);
        Reindex::dispatch();
        DB::transaction(function () {{
            DB::table('runs')->update(['id' => 2]);
            {dispatch};
            work(); // The waiting job starts before the commit.
        }});
        work();"""
    assert run("advisory_lock/debounce", script) == indexed


def advised(recipe, start):
    """The PHP that a recipe quotes, so that the test runs what the reader is told to write."""
    text = (Path(checklist.__file__).parent / "recipes" / f"{recipe}.toml").read_text("utf-8")
    return next(code for code in re.findall(r"`([^`\n]+)`", text) if code.startswith(start))


@on_mysql
@pytest.mark.slow
@pytest.mark.parametrize(
    "edit, expected",
    [
        pytest.param(("", ""), ["expired", "done"], id="as advised"),
        pytest.param(("$job->release(15)", ""), ["expired"], id="skipped"),
        pytest.param(("$key, 600", "$key"), ["expired"], id="no expiry"),
    ],
)
def test_laravel_job_waits_for_the_lock_of_a_crashed_worker(run, edit, expected):
    [snippet] = checklist.model.catalogue().recipes["same_job_twice_at_once"].fixes[0].snippets
    script = f"""
        use Illuminate\\Queue\\Middleware\\WithoutOverlapping;
        use Illuminate\\Support\\Facades\\Cache;

        class Sync extends QueuedJob {{
            public $accountId = 42;
            {snippet.source.replace(*edit)}
            function handle() {{ echo "done\n"; }}
        }}
        [$overlap] = (new Sync())->middleware();
        $holder = new \\Fiber(fn () => $overlap(new Sync(), \\Fiber::suspend(...)));
        $holder->start(); // It never reaches its release.
        Sync::dispatch();
        foreach (range(1, 12) as $minute) {{
            $minute === 10 && print "expired\n";
            work();
        }}"""
    assert run("advisory_lock", script) == expected


@on_mysql
@pytest.mark.slow
@pytest.mark.parametrize("suffix, expected", [("", ["overlap"]), ("->shared()", [])])
def test_laravel_job_classes_exclude_each_other_only_with_a_shared_key(run, suffix, expected):
    script = f"""
        class Sync extends QueuedJob {{}}
        class Export extends QueuedJob {{}}
        $overlap = (new \\Illuminate\\Queue\\Middleware\\WithoutOverlapping(42)){suffix};
        $export = fn () => $overlap->handle(new Export(), fn () => print 'overlap');
        $overlap->handle(new Sync(), $export);"""
    assert run("advisory_lock", script) == expected


@on_mysql
@pytest.mark.slow
@pytest.mark.parametrize("retry_after, expected", [(90, ["start"] * 2), (660, ["start"])])
def test_laravel_redelivers_a_running_job_after_retry_after(run, retry_after, expected):
    script = f"""
        class Import extends QueuedJob {{
            public $tries = 2;
            function handle() {{
                echo "start\n";
                // Another worker polls during the two minutes of the first attempt.
                if ($this->attempts() === 1) {{ work(); work(); }}
            }}
        }}
        config(['queue.connections.jobs.retry_after' => {retry_after}]);
        Import::dispatch();
        work();"""
    assert run("advisory_lock", script) == expected


@each_server
def test_laravel_workers_skip_each_others_rows(run, database):
    lock = "->" + load_text("skip_locked").equivalents["laravel"].split("`")[1]
    script = f"""
        DB::table('tasks')->insert([['payload' => 'first'], ['payload' => 'second']]);
        $next = fn ($db) => print $db->table('tasks')->where('done', 0)
            ->orderBy('failures')->orderBy('id'){lock}->first()->payload . "\n";
        DB::transaction(fn ($db) => $next($db) && DB::connection('other')->transaction($next));"""
    assert run("skip_locked", script, database) == ["first", "second"]
