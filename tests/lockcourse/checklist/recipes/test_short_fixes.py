"""Run the snippets of the fixes that need no listing, as the reader sees them."""

import configparser
import fcntl
import functools
import json
import os
import secrets
import shlex
import subprocess
import sys
import textwrap
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest

from lockcourse.checklist.model import catalogue
from locklab.servers import running
from tests.lockcourse.checklist.patterns.harness.databases import open_database, query, statements
from tests.lockcourse.checklist.pull_requests.application import Application, needs
from tests.lockcourse.checklist.recipes import test_django_advice as django_advice
from tests.lockcourse.checklist.views import result_view

pytestmark = [pytest.mark.slow, pytest.mark.server]
app, django = django_advice.app, django_advice.django


def snippets(framework, database="mysql", redis="yes"):
    """The sources for a stack, each under its recipe and answers, such as "replica_lag job"."""
    stack = {"stack_framework": framework, "stack_database": database, "stack_redis": redis}
    return {
        " ".join([recipe.id, *(values[0] for values in fix.when.values())]): snippet.source
        for recipe in catalogue().recipes.values()
        for fix in recipe.fixes
        if fix.code in ("", "single_primary") and (snippet := fix.snippet_for(stack))
    }


def run_python(key, /, work=None, ending="", **names):
    """Run a snippet as a function's body, with `work` in place of the comment for that."""
    lines = (snippets("django")[key] + ending).splitlines()
    body = "\n".join("    work()" if line.endswith(" here.") else line for line in lines)
    names["work"] = work
    exec("def run():\n" + textwrap.indent(body, "    "), names)
    return names["run"]()


def test_a_harmless_double_run_keeps_its_lock():
    answers = {"recipe": "harmless_double_run", "harmless_double_run.second_run": "nothing"}
    lead = result_view(answers)["lead"]
    assert "Keep it" in lead["lock"]["existing"] and "Redlock and fencing" in lead["lock"]["why"]
    for invitation in ("remove", "no lock", "not needed"):
        assert invitation not in str(lead).lower()


def test_a_team_without_redis_shares_its_locks_through_the_database():
    source = snippets("laravel", redis="no")["lock_has_no_effect local"]
    assert source.splitlines()[-1] == "CACHE_STORE=database"


@needs("mysql", "redis")
def test_php(tmp_path):
    sources = {name: snippets(name) for name in ("laravel", "symfony", "php")}
    with running("started") as redis:
        url = urlsplit(redis.url)
        address = {"host": url.hostname or url.path, "port": url.port or 0}
        env = {"SNIPPETS": json.dumps(sources), "REDIS_ADDRESS": json.dumps(address)}
        name, value = sources["laravel"]["lock_has_no_effect local"].splitlines()[-1].split("=")
        script = f"require '{Path(__file__).with_name('short_fixes.php')}';"
        assert Application(tmp_path).run(script, "mysql", env | {name: value}) == "finished"


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.needs(name)) for name in django_advice.SERVERS]
)
def test_sql(name, tmp_path):
    sql = snippets("other", name)
    with closing(open_database(name, tmp_path)) as db:
        db.load("CREATE TABLE orders (id INT);\nCREATE TABLE lessons (id INT, progress INT);")
        db.sql("INSERT INTO lessons VALUES (1, 0)")
        with ThreadPoolExecutor(1) as pool, closing(db.connect()) as b, closing(db.connect()) as a:
            # A report keeps its snapshot beside a writer, and a schema change gives up.
            *report, commit = statements(sql["bulk_job_blocks_site reads"])
            for statement in report:
                query(a, statement)
            query(b, "INSERT INTO orders VALUES (1)")
            assert query(a, report[-1]) == []
            with closing(db.connect()) as migration:
                query(migration, *statements(sql["bulk_job_blocks_site schema"]))
                with pytest.raises(Exception, match=r"(?i)lock (wait )?timeout"):
                    query(migration, "ALTER TABLE orders ADD note TEXT")
            query(a, commit)

            # A late 40 waits for 100 and changes nothing. Meanwhile, the query finds the holder.
            rise = sql["whole_record_saved rising"].replace(":id", "1")
            holder, waiter = (query(one, db.session_query)[0][0] for one in (a, b))
            query(a, "BEGIN")
            query(a, rise.replace(":new", "100"))
            late = pool.submit(query, b, rise.replace(":new", "40"))
            while not late.done() and not db.is_waiting(waiter):
                time.sleep(0.01)
            assert holder in [row[0] for row in db.sql(sql["lock_wait_timeout not_found"])]
            query(a, "COMMIT")
            late.result()
            assert db.sql("SELECT progress FROM lessons") == [(100,)]

        if name != "postgresql":  # Other tests write to this server, so only look the option up.
            assert sql["two_primaries by_design"] == sql["two_primaries failover"]
            options = configparser.ConfigParser()
            options.read_string(sql["two_primaries failover"])
            [(option, value)] = options["mysqld"].items()
            assert value == "ON"
            assert db.sql(f"SHOW GLOBAL VARIABLES LIKE '{option}'") == [(option, "OFF")]


@pytest.mark.needs("redis")
def test_redis():
    with running("started") as server:
        redis = server.client()

        def send(key):
            return redis.execute_command(*shlex.split(snippets("other")[key]))

        assert send("form_submitted_twice tolerable") and not send("form_submitted_twice tolerable")
        assert not send("deleted_record_returns elsewhere") and not redis.exists("cart:42")
        redis.set("cart:42", "old")
        assert send("deleted_record_returns elsewhere") and redis.ttl("cart:42") > 0
        for is_repeat in (False, True):
            redis.incr("views")
            send("reset_loses_new_entries redis")
            assert redis.exists("views") == is_repeat

        sync = functools.partial(run_python, "lock_has_no_effect released", redis=redis, pk=1)
        rivals = []
        assert sync(lambda: rivals.extend([sync(), sync()]))
        assert rivals == [False, False] and not redis.exists("sync:1")


def test_python(tmp_path):
    log = tmp_path / "logs" / "log"
    for line in "ab":
        run_python("directory_already_exists", os=os, path=log.parent)
        run_python("half_written_file appended", fcntl=fcntl, path=log, line=line)
    assert log.read_text("utf-8") == "a\nb\n"
    nonce = run_python("parallel_calls_rejected unique", ending="return nonce", secrets=secrets)
    assert len(bytes.fromhex(nonce)) == 16


@pytest.mark.skipif(sys.platform != "linux", reason="It needs GNU mv.")
def test_the_link_is_replaced_instead_of_followed(tmp_path):
    for build in "ab":
        (tmp_path / "releases" / build).mkdir(parents=True)
        script = f"build={build}; {snippets('other')['half_written_file file_set']}"
        subprocess.run(["sh", "-c", script], cwd=tmp_path, check=True)
        assert (tmp_path / "current").resolve().name == build


@django_advice.on("postgresql")
def test_django(app, redis_server, tmp_path):
    from django.core.cache.backends.redis import RedisCache
    from django.core.files.uploadedfile import SimpleUploadedFile
    from django.db import transaction
    from django.http import HttpResponse
    from django.test import override_settings

    cache = RedisCache(redis_server.url, {})
    run = functools.partial(run_python, transaction=transaction, cache=cache, Order=app.Item, pk=1)

    def add():
        app.items.update(n=app.items.get().n + 1)

    for key in ("lock_has_no_effect row", "replica_lag decision"):
        app.race(*[functools.partial(run, key, add)] * 2)
    assert app.items.get().n == 5

    with app.atomic():
        run("stale_cache_after_update briefly", functools=functools)
        cache.set("product:1", "refilled before the commit")
    assert cache.get("product:1") is None

    names = {"key": secrets.token_hex(), "HttpResponse": HttpResponse}
    first, second = (run("form_submitted_twice tolerable", **names) for _ in range(2))
    assert first is None and second.status_code == 409

    request = SimpleNamespace(FILES={"upload": SimpleUploadedFile("a.csv", b"rows")})
    with override_settings(MEDIA_ROOT=tmp_path):
        path = run("cleanup_deletes_in_use own_request", ending="return path", request=request)
    assert (tmp_path / path).read_bytes() == b"rows"
