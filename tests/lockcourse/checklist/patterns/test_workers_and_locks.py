"""Jobs that wait for a lock, on real workers that are configured only from the first screen.

Waiting must lead to one run, and work that always fails must stop after a few.
"""

import fcntl
import re
import subprocess
import sys
import textwrap
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
import redis
from celery import Celery

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.view.text import first_screen_text
from locklab.servers import running
from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view
from tests.php_stacks import current_php

pytestmark = pytest.mark.slow
HARNESS = Path(__file__).parent / "harness"


def screen(framework, recipe="same_job_twice_at_once", **choices):
    """The first screen for a queued job."""
    answers = {"stack_framework": framework, "stack_database": "mysql", "stack_redis": "yes"}
    answers |= {f"{recipe}.{key}": one for key, one in {"second_run": "requeue", **choices}.items()}
    return result_view(answers | {"recipe": recipe})["lead"]


def quoted(lead, start):
    """The code between backticks in a screen's steps that starts with `start`."""
    [code] = {
        one for one in re.findall("`(.*?)`", " ".join(lead["steps"])) if one.startswith(start)
    }
    return code


def replace_once(source, pattern, replacement):
    source, count = re.subn(pattern, replacement, source, flags=re.S)
    assert count == 1, pattern
    return source


def broken_rules(text):
    if "retryUntil" in text and not ("$maxExceptions" in text and "backoff" in text):
        yield "retryUntil() overrides $tries, so it needs $maxExceptions and a backoff."
    if re.search(r"max_retries\s*=\s*None|(raise|set)\s+`max_retries", text):
        yield "max_retries is what stops a failing task."


@pytest.mark.parametrize("framework", ["laravel", "django", "python"])
def test_no_screen_removes_the_limit_on_failures(framework):
    texts = {
        str(path): first_screen_text(result_view(path | {"stack_framework": framework}))
        for recipe in catalogue().recipes
        for path in paths(recipe)
    }
    for code in code_ids():  # The general interview can show steps that no recipe does.
        steps = load_text(code).steps
        texts[code] = " ".join(
            one.text for one in steps if framework in one.when.get("framework", [framework])
        )
    assert [(key, rule) for key, text in texts.items() for rule in broken_rules(text)] == []


# Celery

CELERY_APP = """
import celery.signals
from django.conf import settings
from redis import Redis

settings.configure(REDIS_URL="{url}")
counts = Redis.from_url(settings.REDIS_URL)
app = celery.Celery("shop", broker=settings.REDIS_URL, include={modules})
celery.signals.before_task_publish.connect(lambda **_: counts.incr("open"), weak=False)


@celery.signals.task_postrun.connect
def record(state, **_):
    counts.rpush("states", state)
    counts.decr("open")


@app.task(name="next_in_chain")
def next_in_chain(*_):
    counts.rpush("runs", "next")
"""
CELERY_MODELS = """
import fcntl
import threading

from celery import current_task

from . import counts


class Account:
    def get(self, pk):
        return self

    def has_work(self):
        return True  # A sync from a remote service cannot tell.

    def unfinished_steps(self):
        yield self
        if counts.get("trouble") == b"lost lock":
            counts.delete("lock:account:1")
            yield self

    def sync(self):
        counts.rpush("runs", current_task.request.retries)
        if counts.get("trouble") == b"error":
            raise ConnectionError
        if counts.get("trouble") == b"calls itself" and counts.delete("trouble"):
            counts.set("lock:account:2", "other", px=300)
            fcntl.flock(file := open("2.0.lock", "w"), fcntl.LOCK_EX)
            threading.Timer(0.3, file.close).start()
            current_task(*["account:2", "2"][-len(current_task.request.args) :])
            counts.rpush("runs", "outer call finished")

    run = sync


Account.objects = Account()
Job = Account
"""
#: The task for a screen whose steps say how to call its listing. All such steps are alike.
TASK_FROM_STEPS = """
from celery import shared_task
from celery.exceptions import Ignore

from .models import Account


@shared_task(bind=True)
def sync_account(self, path):
    def work():
        # Your task's whole body
        Account().sync()

    deadline = time.monotonic() + 30
    while not run_if_free(path, work):
        if not ({has_caller}):
            {requeue}
            {stop}
        if time.monotonic() > deadline:
            raise TimeoutError(path)
        time.sleep(0.05)
"""
AGE_ALERT = """, {argument}=None):
    if {argument} and time.time() - {argument} > 2 * 3600:
        logging.error("Task %s is overdue.", self.request.id)
"""
DESIGNS = {"lock": "waste", "renewed_lock": "waste_unbounded", "file_lock": "damage"}
#: How the reader's task already retries its errors.
STYLES = ("no_retries", "own_except", "autoretry")


def celery_task(design, style):
    """The screen's code with the reader's retries, and with waits of 0.05 seconds."""
    lead = screen("django", harm=DESIGNS[design], connection="one_machine")
    source = lead["code"][0]["copy"]
    if design == "file_lock":
        source += TASK_FROM_STEPS.format(
            has_caller=quoted(lead, "self.request"),
            requeue=quoted(lead, "self.signature"),
            stop=quoted(lead, "raise"),
        )
    alert = AGE_ALERT.format(argument=quoted(lead, "queued_at"))
    source = "import logging, time\n" + replace_once(
        source, r"(\(self, [\w, ]+)\):\n", rf"\1{alert}"
    )
    options = f"bind=True, name='{design}_{style}', default_retry_delay=0.05"
    if style == "autoretry":
        options += ", autoretry_for=[Exception]"
    if style == "own_except":
        source = replace_once(
            source,
            r"(?<=whole body)[^\n]*\n((?: {8}[^\n]*\n)+)",
            lambda body: (
                f"\n        try:\n{textwrap.indent(body[1], '    ')}"
                "        except Exception as error:\n            raise self.retry(exc=error)\n"
            ),
        )
    source = replace_once(source, "bind=True", options)
    return re.sub(r"countdown=\w+", "countdown=0.05", source)


class Shop:
    """An application with a task for each design and style, and its `celery worker`."""

    def __init__(self, stack, folder):
        server = stack.enter_context(running("started"))
        self.redis = stack.enter_context(redis.Redis.from_url(server.url, decode_responses=True))
        settings = self.redis.connection_pool.connection_kwargs
        address = settings.get("path") or (settings["host"], settings["port"])
        port = stack.enter_context(FaultyProxy(address)).port
        url = f"redis://:{settings.get('password') or ''}@127.0.0.1:{port}"
        self.folder = folder
        tasks = {f"{one}_{style}": celery_task(one, style) for one in DESIGNS for style in STYLES}
        app = CELERY_APP.format(url=url, modules=[f"shop.{name}" for name in tasks])
        (folder / "shop").mkdir()
        for name, source in {"__init__": app, "models": CELERY_MODELS, **tasks}.items():
            (folder / f"shop/{name}.py").write_text(source, "utf-8")
        self.app = stack.enter_context(Celery(broker=url, set_as_current=False))
        command = [sys.executable, "-m", "celery", "-A", "shop", "worker", "--pool", "threads"]
        command += ["--without-mingle", "--without-gossip", "--logfile", "worker.log"]
        self.worker = stack.enter_context(subprocess.Popen(command, cwd=folder))
        stack.callback(self.worker.kill)

    def arguments(self, design):
        path = str(self.folder / "account-1")
        return {"lock": [1], "renewed_lock": ["account:1", 1], "file_lock": [path]}[design]

    def hold_lock(self, design, stack):
        if design == "file_lock":
            file = stack.enter_context((self.folder / "account-1.0.lock").open("w"))
            fcntl.flock(file, fcntl.LOCK_EX)
        else:
            stack.enter_context(self.redis.lock("lock:account:1", timeout=60))

    def wait_until(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            is_alive = self.worker.poll() is None and time.monotonic() < deadline
            assert is_alive, (self.folder / "worker.log").read_text("utf-8")[-3000:]
            time.sleep(0.01)

    def run(self, design, style, trouble="", **keywords):
        """Let a task wait five times. Return its runs' retry counts, once no message is left."""
        self.redis.delete("runs", "states")
        self.redis.mset({"open": 1, "trouble": trouble})
        with ExitStack() as stack:
            self.hold_lock(design, stack)
            task = self.app.signature(f"{design}_{style}", self.arguments(design), keywords)
            (task | self.app.signature("next_in_chain")).delay()
            self.wait_until(lambda: self.redis.llen("states") >= 5)
            assert not self.redis.exists("runs")
        self.wait_until(lambda: self.redis.get("open") == "0" or self.redis.llen("runs") > 10)
        return self.redis.lrange("runs", 0, -1)


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with ExitStack() as stack:
        yield Shop(stack, tmp_path_factory.mktemp("celery"))


@pytest.mark.needs("redis")
class TestCelery:
    @pytest.mark.parametrize("style", STYLES)
    @pytest.mark.parametrize("design", DESIGNS)
    def test_a_busy_lock_leads_to_one_run_before_the_rest_of_the_chain(self, shop, design, style):
        assert shop.run(design, style) == ["0", "next"]

    @pytest.mark.parametrize("style", STYLES)
    @pytest.mark.parametrize("design", DESIGNS)
    def test_failing_work_gets_exactly_its_own_retries(self, shop, design, style):
        assert shop.run(design, style, "error") == list("0" if style == "no_retries" else "0123")
        assert shop.redis.lindex("states", -1) == "FAILURE"

    @pytest.mark.parametrize("style", STYLES)
    def test_a_task_that_always_loses_its_lock_stops(self, shop, style):
        assert shop.run("renewed_lock", style, "lost lock") == list("0123")

    @pytest.mark.parametrize("design", ["lock", "renewed_lock"])
    def test_waiting_between_retries_does_not_reset_them(self, shop, design):
        shop.redis.delete("runs", "states")
        shop.redis.mset({"open": 1, "trouble": "error"})
        with ExitStack() as stack:
            shop.hold_lock(design, stack)
            shop.app.send_task(f"{design}_own_except", shop.arguments(design), retries=2)
            shop.wait_until(lambda: shop.redis.llen("states") >= 2)
        shop.wait_until(lambda: shop.redis.get("open") == "0")
        assert shop.redis.lrange("runs", 0, -1) == ["2", "3"]

    @pytest.mark.parametrize("design", DESIGNS)
    def test_a_task_that_calls_itself_finishes_its_own_work(self, shop, design):
        runs = shop.run(design, "no_retries", "calls itself")
        assert runs == ["0", "0", "outer call finished", "next"]

    @pytest.mark.parametrize("design", DESIGNS)
    def test_an_old_task_raises_the_alert_on_each_delivery_and_still_runs(self, shop, design):
        def alerts(age):
            log = shop.folder / "worker.log"
            log.write_text("", "utf-8")
            assert shop.run(design, "autoretry", queued_at=time.time() - age) == ["0", "next"]
            return log.read_text("utf-8").count("is overdue")

        assert alerts(3600) == 0
        assert alerts(7201) >= 6

    def test_without_a_queue_a_task_waits_for_the_lock(self, shop):
        shop.redis.delete("runs", "trouble")
        script = """if True:
            from shop import app, counts
            from shop.lock_own_except import sync_account
            from shop.renewed_lock_own_except import handle_job

            app.conf.update(task_always_eager=True, task_eager_propagates=True)
            for task, arguments in (sync_account, [1]), (handle_job, ["account:1", 1]):
                for call in task.delay, task:
                    assert counts.lock("lock:account:1", timeout=0.2).acquire(blocking=False)
                    call(*arguments)"""
        subprocess.run([sys.executable, "-c", script], cwd=shop.folder, check=True, timeout=60)
        assert shop.redis.lrange("runs", 0, -1) == ["0"] * 4


# Laravel

LARAVEL_JOB = r"""<?php
namespace App;
use Illuminate\Queue\Middleware\WithoutOverlapping;
use Illuminate\Support\Facades\Queue;
IMPORTS

require 'APPLICATION';
config(['cache.stores.redis.driver' => 'array', 'queue.connections.jobs.retry_after' => 600]);

class Article {
    static function where() { return new self(); }
    function lazyById() { return [$this]; }
}
class Sync extends QueuedJob {
    public $accountId = 42, $finished = false;
    function isFinished() { return $this->finished; }
    function runNextStep() { $this->index(); $this->finished = true; }
    function index() { ($GLOBALS['work'])(); }
    MEMBERS
}

/** Runs a worker that dies inside the job, and so never releases its lock. */
function crash(callable $start) {
    ($GLOBALS['dead'][] = new \Fiber($start))->start();
}
/** Prints what happens until the queue is empty, for at most two days. */
function drain() {
    for ($minute = 0; $minute < 2880 && Queue::size(); $minute++) {
        crash(work(...));
    }
    echo Queue::size() ? 'unfinished' : 'empty', "\n";
}
Queue::failing(fn () => print "failed\n");
"""


def laravel_job(design):
    """The members of a job class and their imports, from the screen alone."""
    imports, listing = r"use Illuminate\Support\Facades\{Cache, Log};", ""
    if design == "middleware":
        snippet = screen("laravel", harm="waste")["code"][0]["source"]
        return snippet + "function handle() { $this->index(); }", imports
    if design == "listing":
        lead = screen("laravel", harm="waste_unbounded")
        imports, listing = (block["copy"] for block in lead["code"])
        body = "$this->handleJob('sync:42', $this, $this);"
    else:
        lead = screen("laravel", "lock_expires_mid_job", harm="waste")
        body = re.sub("(?m)^(@@.*|-.*|[+])", "", lead["code"][0]["source"])
    members = f"""
        public {quoted(lead, "$maxExceptions")};
        public {quoted(lead, "$backoff")};
        function retryUntil() {{ return {quoted(lead, "now()")}; }}
        function handle() {{ {body} }}"""
    return members + listing, imports


def run_php(folder, source, *arguments):
    (folder / "script.php").write_text(source, "utf-8")
    command = [current_php(), "script.php", *arguments]
    php = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    assert php.returncode == 0, php.stdout + php.stderr
    return php.stdout.split()


@pytest.mark.needs("current-php")
class TestLaravel:
    @pytest.fixture(params=["middleware", "listing", "diff"])
    def run(self, request, tmp_path):
        if request.param != "middleware" and request.config.getoption("--php") == "trixie":
            pytest.skip("Laravel 10 can renew only a lock in Redis, and this test has none.")
        members, imports = laravel_job(request.param)
        job = LARAVEL_JOB.replace("APPLICATION", str(HARNESS / "laravel_application.php"))
        return lambda script: run_php(
            tmp_path,
            job.replace("IMPORTS", imports).replace("MEMBERS", members) + script,
            '["mysql:"]',
        )

    def test_failing_work_backs_off_and_stops(self, run):
        script = r"""
            $work = fn () => throw new \DomainException();
            Sync::dispatch();
            work();
            echo Queue::pop() ? "immediately\n" : "later\n";
            drain();"""
        error = "DomainException"
        assert run(script) == [error, "later", error, "failed", error, "empty"]

    def test_a_job_outlasts_the_lock_of_a_crashed_holder_and_runs_once(self, run):
        script = r"""
            $work = \Fiber::suspend(...);
            Sync::dispatch();
            crash(work(...));
            Queue::clear('default');
            $work = fn () => print "done\n";
            Sync::dispatch();
            app('queue.worker')->runNextJob('jobs', 'default', new \Illuminate\Queue\WorkerOptions);
            echo "waiting\n";
            drain();"""
        assert run(script) == ["waiting", "done", "empty"]

    def test_a_job_that_kills_its_workers_stops_within_hours(self, run):
        """Running out of memory is no exception, so only the deadline ends this job."""
        script = r"""
            $work = function () { echo "killed\n"; \Fiber::suspend(); };
            Sync::dispatch();
            drain();"""
        output = run(script)
        assert 1 < output.count("killed") <= 18
        assert output[-3:] == ["failed", "MaxAttemptsExceededException", "empty"]
