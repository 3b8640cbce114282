"""On Laravel's scheduler, a skipped run sends no heartbeat, and a dead run's lock can be freed."""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.review.loading import lock
from lockcourse.checklist.shared_texts import shared_text
from lockcourse.checklist.view.lead import listings
from tests.lock_contract.listings import find
from tests.lock_contract.server import Server
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.recipes.snippets import lock_inside_a_task
from tests.lockcourse.checklist.recipes.test_queues_and_schedules import run_laravel
from tests.lockcourse.checklist.views import result_view

Laravel = Callable[..., object]
needs_laravel = pytest.mark.needs("current-php", "redis-server")
HEARTBEAT, FREE = shared_text("skipped_heartbeat"), shared_text("free_task_lock")
FORCE_RELEASE = FREE.split("`")[-2] + ";"
CLEAR_CACHE = "Artisan::call('schedule:clear-cache');"

# One run hangs, and is then killed. Prints what the next run does while it hangs, and after each
# of the REMEDIES: "work" stands for the work with its heartbeat, and "hook" for onSuccess().
HUNG_RUN = r"""
function tick(?Closure $work = null): array {
    $events = collect();
    $work ??= fn () => $events->push('work');
    elapse(getenv('OPTIONS') ? 60 : 0); // onOneServer() allows one run a minute.
    $schedule = new Illuminate\Console\Scheduling\Schedule('UTC');
    app()->instance($schedule::class, $schedule);
    $task = $schedule->call(fn () => run(getenv('TASK'), work: $work, seconds: 1800))
        ->name('sync')->onSuccess(fn () => $events->push('hook'));
    run('$task' . getenv('OPTIONS') . ';', task: $task);
    Artisan::setArtisan(null);
    app()->forgetInstance(Illuminate\Console\Scheduling\ScheduleRunCommand::class);
    Artisan::call('schedule:run');
    return $events->all();
}

DB::disconnect();
if (($holder = pcntl_fork()) === 0) {
    tick(fn () => [redis()->rpush('started', 1), sleep(60)]);
    exit(1);
}
same(true, (bool) redis()->blpop('started', 30));
elapse(getenv('OPTIONS') ? 60 : 0);
$runs = [tick()];
posix_kill($holder, SIGKILL);
pcntl_waitpid($holder, $status);
foreach (json_decode(getenv('REMEDIES')) as $remedy) {
    eval($remedy);
    $runs[] = tick();
}
echo json_encode($runs);
"""


@pytest.fixture
def laravel(tmp_path: Path) -> Iterator[Laravel]:
    with closing(Server(tmp_path)) as server:
        yield partial(run_laravel, server)


@needs_laravel
def test_the_option_fires_no_hook_when_it_skips(laravel: Laravel) -> None:
    source = find("cron_overlaps_itself", "reports:build")
    [option] = re.findall(r"->withoutOverlapping\(\d+\)", source)
    remedies = json.dumps(["", CLEAR_CACHE])
    runs = laravel(HUNG_RUN, TASK="$work();", OPTIONS=option, REMEDIES=remedies)
    assert runs == [[], [], ["work", "hook"]]


@needs_laravel
def test_a_lock_inside_the_task_needs_its_own_heartbeat_and_release(laravel: Laravel) -> None:
    remedies = json.dumps([CLEAR_CACHE, f"$key = 'task-name'; {FORCE_RELEASE}"])
    task = lock_inside_a_task()
    runs = laravel(HUNG_RUN, TASK=task, OPTIONS="->onOneServer()", REMEDIES=remedies)
    assert runs == [["hook"], ["hook"], ["work", "hook"]]


WORK = """new class($work) {
    function __construct(public $work, public $isDone = false) {}
    function isStale() { return true; }
    function build() { ($this->work)(); }
    function isFinished() { return $this->isDone; }
    function runNextStep() { $this->build(); $this->isDone = true; }
}"""
#: Each listing's call, and what frees its lock once the holder is dead.
LISTINGS = {
    "redis_lock": (f"buildReport({WORK}, 1);", f"$key = 'lock:report:1'; {FORCE_RELEASE}"),
    "renewed_redis_lock": (f"runTask('sync', {WORK});", "elapse(TTL_SECONDS);"),
    "file_lock": ("runIfFree('sync', $work);", ""),
    "advisory_lock": (
        "runLocked(connectedPdo(), 'sync', $work);",
        "retry(600, fn () => throw_unless(runLocked(connectedPdo(), 'sync', 'time')),"
        " fn () => usleep(50_000) ?? 1);",  # MySQL needs a moment to notice the closed connection.
    ),
    "fenced_lease": (
        "runWithLease(connectedPdo(), 'sync', $work);",
        "DB::table('leases')->decrement('expires_at', TTL_SECONDS);",
    ),
}


@pytest.mark.needs("current-php", "redis-server", "mysql")
@pytest.mark.parametrize("pattern", LISTINGS)
def test_a_listing_needs_its_own_heartbeat(laravel: Laravel, pattern: str) -> None:
    code = render(pattern, "laravel", "mysql", "skip")
    call, remedy = LISTINGS[pattern]
    script = code.source.removeprefix("<?php")
    script += "DB::unprepared(getenv('SCHEMA') ?: 'DO 1');" + HUNG_RUN
    runs = laravel(script, "mysql", SCHEMA=code.schema, TASK=call, REMEDIES=json.dumps([remedy]))
    assert runs == [["hook"], ["work", "hook"]]


@pytest.mark.parametrize(
    "recipe",
    [
        "cron_overlaps_itself",
        "cron_on_every_server",
        "lock_stays_after_crash",
        "lock_expires_mid_job",
        "chat_message_twice",
    ],
)
def test_a_first_screen_with_such_a_lock_says_so(recipe: str) -> None:
    for path in [*paths(recipe), *paths(recipe, "no-redis")]:
        view = result_view(path | {"stack_framework": "laravel"})
        steps = " ".join(view["lead"]["steps"])
        is_in_a_step = shared_text("task_lock") in steps
        assert (shared_text("task_release") in steps) == is_in_a_step, path
        skips = any(part["variant"] == "skip" for part in listings(view))
        assert steps.count(HEARTBEAT) == (is_in_a_step or skips), path
        assert FREE in steps or not is_in_a_step, path
        details = " ".join(view["steps"])
        assert f"{HEARTBEAT} {FREE}" in details or shared_text("task_lock") not in details, path


def test_the_review_says_so_wherever_it_replaces_the_option() -> None:
    for name, cause in lock("laravel_scheduler").causes.items():
        text = " ".join([cause.fix, *cause.steps])
        assert (f"{HEARTBEAT} {FREE}" in text) == (shared_text("new_schedule_key") in text), name


@needs_laravel
def test_a_closure_needs_the_name_that_the_snippets_give(laravel: Laravel) -> None:
    script = r"""
        $task = (new Illuminate\Console\Scheduling\Schedule('UTC'))->call(fn () => null);
        contains('name is required', thrown(fn () => $task->OPTION())->getMessage());
        $task NAME->OPTION();"""
    options = {"cron_on_every_server": "onOneServer", "cron_overlaps_itself": "withoutOverlapping"}
    for recipe, option in options.items():
        [name] = re.findall(r"->name\(.*?\)", find(recipe, "reports:"))
        laravel(script.replace("OPTION", option).replace("NAME", name))
