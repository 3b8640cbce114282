"""The claims of the one-hour notebook that its own outputs do not show."""

import ast
import re
import subprocess
import sys
from types import SimpleNamespace
from typing import Any

import pytest
import redis

from labkit import correct_lock, explore, mariadb, only_the_owner_releases, replay
from lockcourse.publish.browser.definitions import needed
from locklab.engine.model.errors import NoServer
from locklab.engine.report import HOLDS, VIOLATED
from tests.notebooks.contents import NOTEBOOKS, block, prose, sources
from tests.notebooks.test_execution import chapter_on_mysql, run_cell

__all__ = ["chapter_on_mysql"]

(HOUR,) = (path for path in NOTEBOOKS if path.stem == "one-hour")
(LOCK,) = (code for code in sources(HOUR, "code") if "def acquire(" in code)
(STAMPEDE,) = (code for code in sources(HOUR, "code") if "redis.lock(" in code)
PRINTED = ["True", "False", "False", "True"]


@pytest.mark.slow
def test_the_lock_runs_when_pasted_into_a_script():
    result = subprocess.run([sys.executable, "-c", LOCK], capture_output=True, text=True)
    assert re.findall("True|False", result.stdout) == PRINTED, result.stderr
    assert "labkit" not in LOCK


@pytest.mark.slow
def test_the_lock_passes_the_checkers_lock_rules():
    cell = {}
    exec(LOCK, cell)

    def worker(me):
        if token := cell["acquire"](me.redis, "lock:report", 10):
            me.redis.set("report", "total")
            cell["release"](me.redis, "lock:report", token)

    assert explore(worker, check=correct_lock).verdict == HOLDS


def test_the_lock_and_redis_pys_own_work_on_a_real_server(redis_server, capsys):
    with redis.Redis.from_url(redis_server.url) as client:
        exec(LOCK.replace("FakeRedis(decode_responses=True)", "real"), {"real": client})
        assert re.findall("True|False", capsys.readouterr().out) == PRINTED
        cell = {"many_requests": dict}
        exec(STAMPEDE, cell)
        ttls = []
        me = SimpleNamespace(redis=client, work=lambda _: ttls.append(client.pttl("lock:report")))
        assert cell["get_report_with_lock"](me) and cell["get_report_with_lock"](me)
        assert len(ttls) == 1 and 0 < ttls[0] <= 3_000


@pytest.mark.needs("postgresql", "mysql")
def test_the_fixes_hold_with_pauses_and_on_mysql(chapter_on_mysql):
    hour = chapter_on_mysql("one")
    invariants = [hour.credit_adds_up, only_the_owner_releases.on("lock:credit")]
    assert explore(hour.buy_with_fence, setup=hour.with_fence, check=invariants).verdict == HOLDS

    hour.database = hour.postgres = mariadb
    for worker, check, faults, expected in [
        (hour.buy_with_lock, hour.invariants, "", VIOLATED),
        (hour.buy_without_lock, hour.invariants, "", HOLDS),
        (hour.buy_without_lock, hour.paid_once, "", VIOLATED),
        (hour.pay, hour.paid_once, "!?", HOLDS),
    ]:
        result = explore(worker, setup=hour.with_payments, check=check, faults=faults, first=True)
        assert result.verdict == expected, worker.__name__

    hour.CUSTOMERS.append("UPDATE customers SET credit = 20")
    retried = replay(hour.pay, "A A A A B B B B", setup=hour.with_payments, check=hour.paid_once)
    assert retried.broken is None and "not enough credit" in str(retried)


@pytest.mark.needs("postgresql")
def test_fencing_can_reject_the_holder_but_loses_no_money() -> None:
    hour: dict[str, Any] = {}
    for statement in needed("buy_with_fence, with_fence, credit_adds_up", sources(HOUR, "code")):
        exec(ast.unparse(statement.node), hour)
    schedule, check = "A t B B B A A A B B A", hour["credit_adds_up"]
    trace = replay(hour["buy_with_fence"], schedule, setup=hour["with_fence"], check=check)
    assert trace.broken is None
    assert "A returned True" in str(trace) and "B returned False" in str(trace)


def test_laravels_lock_has_the_ttl_and_the_short_wait_that_the_text_explains() -> None:
    in_python = re.findall(r"timeout=(\d+)", STAMPEDE)
    in_laravel = re.findall(r"(?:'lock:report',|block\()\s+(\d+)", block("one", "Cache::lock("))
    assert in_python == in_laravel == ["3", "6"]


def test_the_six_questions_are_those_of_chapter_10():
    expected = re.findall(r"(?m)^\*\*\d\. (.+?\?)\*\*", prose(HOUR.with_name("10-decide.ipynb")))
    assert len(expected) == 6
    assert re.findall(r"(?m)^\d\. \*\*(.+?\?)\*\*", prose(HOUR)) == expected


@pytest.mark.slow
def test_without_postgresql_it_runs_up_to_section_8_under_a_note(monkeypatch, capsys):
    monkeypatch.setattr("locklab.stores.postgresql.server.databases", dict)
    hour, results = {"__name__": "__main__"}, []
    with pytest.raises(NoServer):
        for index, source in enumerate(sources(HOUR, "code")):
            results.append(str(run_cell(source, f"<cell {index}>", hour)))
    assert "def pay(" in source
    assert "70 is left" in results[1] and "No schedule fails" in results[-1]
    assert capsys.readouterr().out.count("Its transactions differ") == 1
