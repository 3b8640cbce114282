"""Chapter 02's exercise, in which a request hands its lock to a queued job."""

import re

import pytest

from lockcourse.exercises import ch02
from tests.notebooks.contents import NOTEBOOKS, block, sources
from tests.project.source import ROOT

(NOTEBOOK,) = (path for path in NOTEBOOKS if path.name.startswith("02-"))
PHP = ROOT / "notebooks" / "php"


def cell(containing):
    (source,) = (source for source in sources(NOTEBOOK, "code") if containing in source)
    return source


def edited(source, replacements):
    for old, new in replacements:
        assert old in source
        source = source.replace(old, new, 1)
    return source


def grade_python(source):
    names = {}
    answer = source.partition("exercises.ch02")[0]
    definitions = ["import random, time, uuid", cell("logger = "), cell("RELEASE = ")]
    exec("\n".join([*definitions, answer]), names)
    return ch02.export_lock(names["request_export"], names["run_export"])


def assert_graded(mark, feedback):
    """An empty `feedback` means that the answer is correct."""
    assert mark.solved == (not feedback), mark
    assert feedback in mark.sentence, mark


def test_the_starters_bug_is_described_without_its_fix():
    assert grade_python(cell("def request_export")).sentence.endswith("exports forever.")


@pytest.mark.slow
def test_the_feedback_names_the_starters_mistakes_one_by_one():
    source = cell("def request_export")
    for feedback, *fix in [
        ("no TTL", ("setnx(key, account_id)", "set(key, account_id, nx=True, ex=600)"),
         ("me.redis.expire(key, 600)", "")),
        ("never acquired one", ("raise RuntimeError", "return False #")),
        ("stored the same value", ("key, account_id,", "key, token := me.token(),"),
         ("account_id})", 'account_id, "token": token})'),
         ('str(job["account_id"])', 'job["token"]')),
        ("still contains the token",
         ("me.redis.delete(key)", "me.redis.eval(RELEASE, 1, key, token)")),
        ("one atomic operation",
         ("me.redis.delete(key)", 'me.redis.eval(RELEASE, 1, key, job["token"])')),
        ("",),
    ]:  # fmt: skip
        assert_graded(grade_python(source), feedback)
        source = edited(source, fix)


ACQUIRE = "me.redis.set(key, token, nx=True, ex=600)"
UNDO, RELEASE = "release_or_log(me, key, token)", 'release_or_log(me, key, job["token"])'
EXPORT, TOKEN = 'export(job["account_id"])', "me.token()"
IN_PYTHON = {
    "UUID and milliseconds": ("", (TOKEN, "str(uuid.uuid4())"), ("ex=600", "px=600_000")),
    "DELEX": ("", (RELEASE, 'me.redis.execute_command("DELEX", key, "IFEQ", job["token"])')),
    "the chapter's finally": ("after queueing its job", ("except RuntimeError:", "finally:"),
                              (f"{UNDO}\n        return False", UNDO)),
    "one key for all accounts": ("without having acquired", (":{account_id}", "")),
    "GET, then SET": ("arrive together",
                      (ACQUIRE, "(not me.redis.get(key) and me.redis.set(key, token, ex=600))")),
    "busy request renews": ("changed A's lock",
                            ("return False", "me.redis.expire(key, 600); return False")),
    "the chapter's TTL": ("its TTL is 10 seconds", ("ex=600", "ex=10")),
    "always busy": ("one job in the queue", (ACQUIRE, "False")),
    "true when busy": ("without queueing a job", ("return False", "return True")),
    "no result": ("no request reported", ("return True", "return")),
    "keeps the lock without a job": ("no job to release it", (UNDO, "pass")),
    "GET, then DEL without a job": ("after a failed dispatch",
                                    (UNDO, "me.redis.get(key) == token and me.redis.delete(key)")),
    "new token in the job": ("left the lock", ('job["token"]', TOKEN)),
    "token read from Redis": ("deleted B's lock", ('job["token"]', 'me.redis.get(key) or ""')),
    "token not dispatched": ("KeyError", (', "token": token', "")),
    "no finally": ("export throws", ("    finally:", "    except KeyError: pass\n    else:")),
    "releases first": ("without having exported", (EXPORT, f"{RELEASE}; {EXPORT}")),
    "late job gives up": ("never called export",
                          (EXPORT, f'me.redis.get(key) == job["token"] and {EXPORT}')),
    "name as the token": ("same token twice", (TOKEN, "me.name")),
    "small random token": ("too short", (TOKEN, "str(random.randrange(10**9))")),
}  # fmt: skip
#: The scenario that exposes an answer, if several others come first.
SCENARIOS = {
    "keeps the lock without a job": "queue is down",
    "GET, then DEL without a job": "after a failed dispatch",
    "token read from Redis": "waits in the queue",
    "late job gives up": "waits in the queue",
    "name as the token": "single request",
    "small random token": "single request",
    "token in a global": "J, runs",
    "renamed function": "J, runs",
}


@pytest.mark.slow
@pytest.mark.parametrize("name", IN_PYTHON)
def test_a_python_answer_is_graded(name, only_scenario):
    only_scenario(SCENARIOS.get(name, ""))
    feedback, *replacements = IN_PYTHON[name]
    solution = block("02", "def request_export", "python")
    assert_graded(grade_python(edited(solution, replacements)), feedback)


def test_a_longer_ttl_than_the_task_asks_for_is_refused():
    solution = block("02", "def request_export", "python")
    answer = edited(solution, [("ex=600", "ex=6000")])
    assert_graded(grade_python(answer), "its TTL is 6,000 seconds")


IN_PHP = {
    "seconds": ("its TTL is 0.6 seconds", ("600_000", "600")),
    "token in a global": ("left the lock", ("$token = ", "$GLOBALS['t'] = $token = "),
                          ("$job['token']", "$GLOBALS['t'] ?? ''")),
    "renamed function": ("runExport", ("function runExport", "function handle")),
}  # fmt: skip


@pytest.mark.needs("php")
@pytest.mark.parametrize("name", IN_PHP)
def test_a_php_answer_is_graded(name, only_scenario):
    only_scenario(SCENARIOS.get(name, ""))
    feedback, *replacements = IN_PHP[name]
    solution = (PHP / "solutions" / "02-export.php").read_text()
    assert_graded(ch02.export_lock(edited(solution, replacements)), feedback)


@pytest.mark.slow
@pytest.mark.needs("php")
@pytest.mark.parametrize(("folder", "feedback"), [(".", "no TTL"), ("solutions", "")])
def test_pasting_the_chapters_php_changes_no_mark(folder, feedback):
    source = (PHP / folder / "02-export.php").read_text() + block("02", "function acquireLock")
    assert_graded(ch02.export_lock(re.sub(r"^<\?php", "<?php namespace App;", source)), feedback)
