"""Run the snippets that queue a job after a commit, in Laravel and Django."""

from contextlib import closing, suppress
from types import SimpleNamespace

import pytest

from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.databases import open_database
from tests.lockcourse.checklist.patterns.harness.django_runtime import django_connection
from tests.lockcourse.checklist.pull_requests.application import Application, needs

pytestmark = pytest.mark.slow

#: The job's own queue, `redis`, gets a second connection, so that it is outside the transaction.
LARAVEL = r"""
    use App\Jobs\SendReceipt;
    use App\Models\Order;

    config([
        'database.connections.rival' => ['name' => 'rival'] + DB::getConfig(),
        'queue.connections.redis' => ['connection' => 'rival', 'after_commit' => false]
            + config('queue.connections.database'),
    ]);

    function check(Closure $snippet): void {
        $visible = fn () => DB::connection('rival')->table('jobs')->count();
        $order = Order::first()->replicate()->fill(['receipt_sent' => false]);
        $order->save();
        foreach (['rollBack' => 0, 'commit' => 1] as $end => $jobs) {
            DB::beginTransaction();
            $snippet($order);
            same([0, 0], [DB::table('jobs')->count(), $visible()]);
            DB::$end();
            same($jobs, $visible());
        }
        Artisan::call('queue:work database --once --sleep=0');
        same([true, 0], [(bool) $order->fresh()->receipt_sent, $visible()]);
    }
"""


def snippets(code, framework):
    fixes = [fix for recipe in catalogue().recipes.values() for fix in recipe.fixes]
    own = [snippet for fix in fixes if fix.code == code for snippet in fix.snippets]
    sources = [snippet.source for snippet in own if framework in snippet.when["framework"]]
    assert sources
    return sources


@needs("mysql")
def test_laravel_runs_only_the_jobs_of_committed_changes(tmp_path):
    sources = snippets("dispatch_after_commit", "laravel")
    checks = [f"check(function ($order) {{ {source} }});" for source in sources]
    Application(tmp_path).run(LARAVEL + "\n".join(checks))


def test_django_queues_the_task_after_the_outermost_commit(tmp_path, monkeypatch):
    from django.db import transaction

    [source], queued = snippets("dispatch_after_commit", "django"), []

    @transaction.atomic
    def save(pk):
        task = SimpleNamespace(delay=queued.append)
        exec(source, {"order": SimpleNamespace(pk=pk), "send_receipt": task})

    with closing(open_database("sqlite", tmp_path)) as db, closing(django_connection(db)) as one:
        monkeypatch.setattr(transaction, "connections", {"default": one})
        with suppress(LookupError), transaction.atomic():
            save(1)
            raise LookupError
        with transaction.atomic():
            save(2)
            assert queued == []
    assert queued == [2]
