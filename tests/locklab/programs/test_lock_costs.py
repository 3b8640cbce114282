"""What makes the check of a program faster changes no verdict."""

import os
from unittest.mock import Mock

import pytest

from locklab import correct_lock, explore, process, serializable_outcome
from locklab.engine.isolation.own_files import OWN_FILES
from locklab.engine.model.verdict import Verdict
from locklab.programs.controller import Controller
from locklab.programs.reply_tree import ReplyTree
from locklab.stores import postgres

pytestmark = pytest.mark.needs("php", "virtual-time")

LOCK = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.0);
$script = 'return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1]) or 0';
$redis->set('k', getenv('LABKIT_WORKER'), ['nx', 'ex' => 60]) or exit;
$began = microtime(true);
sleep(1);
BODY
$redis->eval($script, ['k', getenv('LABKIT_WORKER')], 1);
"""


@pytest.fixture
def php(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def create(source, **options):
        (tmp_path / "job.php").write_text(source)
        return process("php job.php", **options)

    return create


def test_a_sleepers_pauses_are_reduced_if_it_only_stores_the_time(php):
    result = explore(php(LOCK.replace("BODY", "$redis->set('at', time());")), check=correct_lock)
    assert result.verdict is Verdict.HOLDS and result.pauses_reduced


def test_a_sleepers_pauses_are_not_reduced_if_it_reacts_to_the_time(php):
    """A trial run's pause is too long to show this, but the lock's own search does."""
    work = "$redis->incr('n'); if (abs(time() - $began - 60) < 5) $redis->get('n');"
    result = explore(php(LOCK.replace("BODY", work)), check=correct_lock)
    assert result.verdict is Verdict.HOLDS and not result.pauses_reduced


@pytest.mark.parametrize(
    "work",
    [
        "$redis->setex('rate', 10, 3); time(); $redis->incrBy('n', 1 + $redis->get('rate'));",
        "$redis->setex('n', 600, 1); $redis->get('n');"
        "if (time() - $began > 500) $redis->setnx('k', 'late');",
    ],
)
def test_a_sleepers_bug_that_needs_another_pause_is_still_found(php, work):
    result = explore(php(LOCK.replace("BODY", work)), check=correct_lock, first=True)
    assert result.counterexample or result.cause.schedule


def test_a_spare_that_is_never_used_changes_no_file_and_no_verdict(php, tmp_path, monkeypatch):
    startup = r"""<?php
    file_put_contents('started-' . getmypid() . '.txt', 'yes');
    file_put_contents('mail.log', "To: a@example.org\nSubject: Hi\n\nText\n", FILE_APPEND);"""
    source = LOCK.replace("<?php", startup).replace("BODY", "$redis->incr('n');")
    used, resume = set(), Controller.resume

    def record(self, *arguments):
        used.add(f"started-{self.run.pid}.txt")
        return resume(self, *arguments)

    def check(*spares_after):
        monkeypatch.setattr("locklab.programs.reply_tree._SPARES_AFTER", spares_after)
        return explore(php(source), check=correct_lock, pauses=0)

    monkeypatch.setattr(Controller, "resume", record)
    with OWN_FILES.removed_afterwards():  # Otherwise each search would remove its own files.
        with_spares, without = check(1, 1), check()
        assert {file.name for file in tmp_path.glob("started-*")} == used
    assert with_spares.verdict is without.verdict is Verdict.HOLDS
    assert with_spares.program_runs > without.program_runs


@pytest.mark.needs("postgresql")
def test_a_spare_whose_connection_has_timed_out_is_not_used(php, monkeypatch):
    """libpq's timeout runs on the real clock, and nobody answers a spare until it is needed."""
    source = """<?php
    $dsn = 'pgsql:host=127.0.0.1;dbname=' . getenv('DB_DATABASE') . ';port=' . getenv('DB_PORT');
    $db = new PDO($dsn, 'root', '', [PDO::ATTR_TIMEOUT => 2]);
    $db->exec('INSERT INTO sale VALUES (1)');"""
    prestart, late = ReplyTree.prestart, []

    def start_one_early(tree):
        prestart(tree)
        if not late:
            late.append(tree._root.suspended[-1].run.pid)
            os.waitid(os.P_PID, late[0], os.WEXITED | os.WNOWAIT)

    def setup(lab):
        lab.shared.db = postgres("CREATE TABLE sale (item INT)")

    monkeypatch.setattr(ReplyTree, "prestart", start_one_early)
    result = explore(php(source, database="db"), setup=setup, check=serializable_outcome)
    assert result.verdict is Verdict.HOLDS


def test_the_trees_of_all_start_times_share_a_limit_on_suspended_processes():
    started = []

    def start(variant):
        started.append(Mock(max_suspended=2))
        return started[-1]

    live = {}
    for start_ms in range(1, 6):
        tree = ReplyTree(start, start_ms, live=live)
        tree.prestart()
        tree.prestart()
    assert [each.terminate.called for each in started] == [True] * 4 + [False] * 6


def test_a_phase_without_its_own_progress_reports_its_program_runs(php, monkeypatch):
    monkeypatch.setattr("locklab.engine.progress.Reporter.is_due", False)
    monkeypatch.setattr("locklab.engine.progress.Reporter.is_overdue", True)
    messages = []
    worker = php(LOCK.replace("BODY", "$redis->incr('n');"))
    result = explore(worker, check=serializable_outcome, pauses=0, progress=messages.append)
    assert f"still working, {result.program_runs} program runs" in messages[-1]
