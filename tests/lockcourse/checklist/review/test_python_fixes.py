"""The fixes for redis-py's lock and Django's `cache.add()`, on a real Redis."""

import logging
import subprocess
import sys
import textwrap
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest
import redis
from redis.exceptions import LockError, LockNotOwnedError

from lockcourse.checklist.review.loading import Cause, lock
from locklab.servers import Server
from tests.faulty_proxy import FaultyProxy

REDIS_PY, DJANGO = lock("redis_py").causes, lock("django_add").causes
KEY, CACHE_KEY = "order:42", ":1:order:42"
TESTED: set[str] = set()


def fixes(*causes: Cause) -> pytest.MarkDecorator:
    """Run a test with each cause, and record that its code has a test."""
    TESTED.update(cause.code for cause in causes)
    return pytest.mark.parametrize("cause", causes, ids=lambda cause: cause.id)


class Worker(SimpleNamespace):
    """The variables that the fixes use."""

    def run(self, code: str, **more: Any) -> dict[str, Any]:
        names = {"redis": redis, "logging": logging, "order_id": 42, **vars(self), **more}
        exec(code, names)
        return names

    def elapse(self, seconds: int, key: str = KEY) -> None:
        if (ttl := self.client.ttl(key)) > 0:
            self.client.expire(key, ttl - seconds)


@pytest.fixture
def worker(redis_server: Server) -> Iterator[Worker]:
    from django.core.cache.backends.redis import RedisCache

    address = redis_server.client().get_connection_kwargs()
    with FaultyProxy(address.get("path") or (address["host"], address["port"])) as proxy:
        url = f"redis://127.0.0.1:{proxy.port}"
        with redis.Redis.from_url(url) as client:
            yield Worker(
                proxy=proxy,
                redis_url=url,
                settings=SimpleNamespace(CACHES={"default": {"LOCATION": url}}),
                client=client,
                cache=RedisCache(url, {}),
                lock=client.lock(KEY, timeout=600),
                work=Mock(),
            )


@pytest.fixture(autouse=True)
def quick_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let each poll take a simulated second, and fail a wait that lasts a minute."""
    clock = Mock(sleep=Mock(side_effect=range(60)))
    clock.monotonic = lambda: clock.sleep.call_count
    monkeypatch.setattr("redis.lock.mod_time", clock)


def in_django(settings: str, code: str) -> list[str]:
    """Return the words that a new process prints, because Django's settings are global."""
    setup = f"import django.conf; django.conf.settings.configure({settings}); django.setup()\n"
    return subprocess.check_output([sys.executable, "-c", setup + code], text=True).split()


@pytest.fixture
def orm(real: Callable[..., Any]) -> Callable[..., list[str]]:
    from psycopg.conninfo import conninfo_to_dict

    database = real(
        "PostgreSQL",
        "CREATE TABLE shop_order (id INT PRIMARY KEY, total INT, processed BOOLEAN)",
        "INSERT INTO shop_order VALUES (42, 0, FALSE)",
    )
    options = conninfo_to_dict(database.dsn.removeprefix("pgsql:").replace(";", " "))
    entry = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "OPTIONS": options}
    shop = textwrap.dedent("""
        import sys
        from django.db import models, transaction
        class Order(models.Model):
            total, processed = models.IntegerField(), models.BooleanField()
            class Meta: app_label = "shop"
        def work(order):
            order.total += 1
            order.save()
            print(order.total)
        order_id, order = 42, Order.objects.get()
    """)
    return lambda *lines: in_django(f"DATABASES={ {'default': entry} }", shop + "\n".join(lines))


def test_all_code_has_a_test() -> None:
    assert {
        cause.code for cause in [*REDIS_PY.values(), *DJANGO.values()] if not cause.is_shared
    } - {""} == TESTED


def test_a_lock_expires_only_with_a_timeout(worker: Worker) -> None:
    def slow_build(_: int) -> None:
        worker.elapse(600)
        assert worker.lock.acquire(blocking=False)

    code = REDIS_PY["abandoned"].code.replace("lock:report:", "order:")
    build_report, reports = worker.run(code)["build_report"], Mock(build=slow_build)
    worker.client.lock(KEY).acquire()
    assert worker.client.ttl(KEY) == -1
    with pytest.raises(TimeoutError):
        build_report(worker.client, reports, 42)
    worker.client.delete(KEY)
    assert build_report(worker.client, reports, 42)
    assert worker.lock.owned()


@fixes(DJANGO["foreign_release"])
def test_a_slow_task_leaves_the_next_lock_alone(worker: Worker, cause: Cause) -> None:
    def slow_work() -> None:
        assert not worker.cache.add(KEY, 1)
        worker.elapse(1800, CACHE_KEY)
        assert worker.cache.add(KEY, 1)

    worker.cache.add(KEY, 1)
    slow_work()
    assert worker.cache.delete(KEY)
    worker.run(cause.code, work=slow_work)
    with pytest.raises(TimeoutError):
        worker.run(cause.code)


@pytest.mark.slow
@fixes(DJANGO["foreign_release"])
def test_the_lock_covers_the_work(
    worker: Worker, cause: Cause, caplog: pytest.LogCaptureFixture
) -> None:
    def second_worker() -> None:
        with pytest.raises(TimeoutError):
            worker.run(cause.code)

    assert not worker.lock.locked()
    worker.run(cause.code, work=second_worker)
    with pytest.raises(ZeroDivisionError):
        worker.run(cause.code, work=lambda: 1 / 0)
    assert not worker.client.keys()
    worker.run(cause.code, work=lambda: worker.proxy.arm("drop", 0))
    assert "Could not release" in caplog.text


@pytest.mark.slow
@fixes(REDIS_PY["repeated"])
def test_one_run_per_period(worker: Worker, cause: Cause) -> None:
    runs = []
    for now in (0, 1, 299, 300):
        worker.run(cause.code, time=Mock(time=Mock(return_value=now)))
        runs.append(worker.work.call_count)
    assert runs == [1, 1, 1, 2]


@pytest.mark.slow
def test_the_error_after_an_expiry(worker: Worker) -> None:
    with pytest.raises(LockNotOwnedError) as error, worker.lock:
        worker.elapse(800)
    assert error.value.message in REDIS_PY["expired"].tell


@pytest.mark.slow
@fixes(DJANGO["abandoned"], DJANGO["expired"])
def test_the_ttl_of_add(worker: Worker, cause: Cause) -> None:
    for timeout, ttl in ([], pytest.approx(300, abs=30)), ([None], -1), ([0], -2):
        assert worker.cache.add(KEY, 1, *timeout)
        assert worker.client.ttl(CACHE_KEY) == ttl
        worker.cache.delete(KEY)
    for is_free in (True, False, True):
        assert worker.run(cause.code)["acquired"] == is_free
        worker.elapse(1000, CACHE_KEY)


@pytest.mark.slow
@fixes(REDIS_PY["check_first"], DJANGO["check_first"])
def test_only_one_worker_acquires(worker: Worker, cause: Cause) -> None:
    assert not any(worker.lock.locked() or worker.cache.get(KEY) for _ in "AB")
    worker.run(cause.code)
    with pytest.raises(RuntimeError, match="Another worker"):
        worker.run(cause.code, lock=worker.client.lock(KEY))


@pytest.mark.slow
@fixes(REDIS_PY["contended"])
def test_a_nested_wait_ends(worker: Worker, cause: Cause) -> None:
    worker.run(cause.code)
    with pytest.raises(TimeoutError):
        worker.run(cause.code)
    with pytest.raises(LockError) as error, worker.client.lock(KEY, blocking_timeout=1):
        pass
    assert error.value.message in cause.tell
    with pytest.raises(StopIteration):  # The default wait outlasts the simulated clock.
        worker.lock.acquire()


@pytest.mark.slow
@fixes(REDIS_PY["unreleased"])
def test_another_process_needs_the_token(worker: Worker, cause: Cause) -> None:
    sender, receiver = cause.code.split("\n\n")
    worker.lock.acquire()
    with pytest.raises(LockError, match="unlocked"):
        worker.client.lock(KEY).release()
    worker.run(receiver, token="an earlier holder's")
    assert worker.lock.owned()
    worker.run(receiver, token=worker.run(sender)["token"], lock=None)
    assert not worker.lock.locked()


@pytest.mark.slow
def test_another_thread_needs_a_shared_token(worker: Worker) -> None:
    with ThreadPoolExecutor() as pool:
        with worker.lock:
            error = pool.submit(worker.lock.release).exception()
            assert f"`{error}`" in REDIS_PY["unreleased"].tell
        with worker.client.lock(KEY, timeout=60, thread_local=False) as shared:
            assert pool.submit(shared.reacquire).result()


@pytest.mark.slow
def test_the_cache_can_destroy_a_lock(worker: Worker) -> None:
    with pytest.raises(LockNotOwnedError), worker.lock:
        worker.cache.clear()
    with pytest.raises(LockNotOwnedError), worker.client.lock(CACHE_KEY):
        worker.cache.set(KEY, "report")
    assert not worker.cache.add(KEY, 1)


@pytest.mark.slow
def test_a_lost_reply_is_not_a_busy_lock(worker: Worker) -> None:
    def acquire(client: redis.Redis) -> bool:
        with client:
            client.delete(KEY)
            worker.proxy.arm("drop", 0)
            return client.lock(KEY).acquire(blocking=False)

    assert not acquire(redis.Redis("127.0.0.1", worker.proxy.port))
    with pytest.raises(redis.ConnectionError):
        acquire(redis.Redis.from_url(worker.redis_url))
    assert "from_url(" in " ".join(REDIS_PY["connection"].steps)


CELERY_APP = """
import celery, django.conf
django.conf.settings.configure(REDIS_URL=URL)
app = celery.Celery(broker=URL, backend=URL)

class Report:
    class objects:
        def get(pk):
            redis.incr(f"runs:{pk}")
            if pk == "failing":
                raise OSError
            return Report
    def is_stale():
        return False

@celery.signals.task_postrun.connect
def finish_the_other_holder(**_):
    redis.delete("lock:report:waiting")
"""


@pytest.mark.slow
@pytest.mark.parametrize(("uses_retry", "runs"), [(True, 121), (False, 4)])
def test_a_wait_leaves_the_retry_limit_of_other_jobs_alone(
    worker: Worker, tmp_path: Path, uses_retry: bool, runs: int
) -> None:
    from celery import Celery

    options = "bind=True, autoretry_for=(OSError,), max_retries=3, default_retry_delay=0"
    assert DJANGO["dropped"].code == REDIS_PY["dropped"].code
    code = REDIS_PY["dropped"].code.replace("from .models import Report", "")
    code = code.replace("bind=True", options) + "\nRETRY_SECONDS = 0"
    if uses_retry:
        requeue = "job = current.signature_from_request("
        code = code.replace(requeue, "raise current.retry(max_retries=120, ")
    (tmp_path / "shop.py").write_text(f"URL = {worker.redis_url!r}{CELERY_APP}{code}", "utf-8")
    worker.client.set("lock:report:waiting", "another worker")
    command = [sys.executable, "-m", "celery", "-A", "shop", "worker", "--pool", "solo"]
    with (
        Celery(broker=worker.redis_url, backend=worker.redis_url, set_as_current=False) as app,
        subprocess.Popen(command, cwd=tmp_path) as process,
    ):
        try:
            for job in "waiting", "failing":
                app.send_task("shop.build_report", [job]).get(timeout=120, propagate=False)
        finally:
            process.kill()
    assert [int(worker.client.get(f"runs:{job}")) for job in ("waiting", "failing")] == [1, runs]


@pytest.mark.slow
@fixes(REDIS_PY["redelivered"])
def test_the_broker_leaves_a_running_task_alone(worker: Worker, cause: Cause) -> None:
    from celery import Celery

    for code, copies in ("", 1), (cause.code, 0):
        worker.client.flushdb()
        app = Celery(broker=worker.redis_url, broker_transport_options={}, set_as_current=False)
        worker.run(code, app=app)
        with app.connection_for_read() as connection, connection.SimpleQueue("jobs") as queue:
            queue.put("task")
            worker.client.zincrby("unacked_index", -3601, queue.get_nowait().delivery_tag)
            queue.channel.qos.restore_visible(interval=1)
            assert worker.client.llen("jobs") == copies


@pytest.mark.slow
@fixes(DJANGO["unshared"])
def test_processes_share_the_cache(worker: Worker, cause: Cause) -> None:
    add = "from django.core.cache import cache; print(cache.add('order:42', 1))"
    shared = cause.code.replace("redis://your-host:6379/1", worker.redis_url)
    assert worker.redis_url in shared
    assert in_django("", add) + in_django("", add) == ["True", "True"]
    assert in_django(shared, add) + in_django(shared, add) == ["True", "False"]


@pytest.mark.slow
@pytest.mark.needs("postgresql")
@fixes(DJANGO["repeated"])
def test_finished_work_is_not_repeated(orm: Callable[..., list[str]], cause: Cause) -> None:
    failed = f"work = lambda order: sys.exit()\n{cause.code}"
    assert orm("work(order)", "work(order)", failed) == ["1", "2"]
    assert orm(cause.code, cause.code) == ["3"]


@pytest.mark.slow
@pytest.mark.needs("postgresql")
@fixes(REDIS_PY["stale_read"])
def test_the_holder_reads_again(orm: Callable[..., list[str]], cause: Cause) -> None:
    other_holder = "Order.objects.update(total=10)"
    assert orm(other_holder, "work(order)", other_holder, cause.code) == ["1", "11"]
    nested = f"try: transaction.atomic(lambda: exec({cause.code!r}))()"
    assert orm(nested, "except RuntimeError: print('refused')") == ["refused"]


@pytest.mark.slow
@pytest.mark.needs("postgresql")
@fixes(REDIS_PY["stale_read"])
def test_a_view_opts_out_of_atomic_requests(orm: Callable[..., list[str]], cause: Cause) -> None:
    decorator = cause.steps[0].partition("`@")[2].partition("`")[0]
    assert orm(
        "from django.core.handlers.base import BaseHandler",
        "from django.views import View",
        "transaction.get_connection().settings_dict['ATOMIC_REQUESTS'] = True",
        f"class Pay(View): dispatch = lambda self, request: exec({cause.code!r})",
        f"for view in Pay.as_view(), {decorator}(Pay.as_view()):",
        "    try: BaseHandler().make_view_atomic(view)(None)",
        "    except RuntimeError: print('refused')",
    ) == ["refused", "1"]
