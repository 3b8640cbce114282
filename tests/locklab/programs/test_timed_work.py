"""Work that depends on the time is either reached, or named in a warning."""

import pytest

from locklab import explore, replay, request, serializable, serializable_outcome
from locklab.command.invariants import _returns_no_rows
from locklab.stores import mariadb
from tests.locklab.programs.test_pauses import SAFE, SQL, START_S, UNSAFE

pytestmark = [pytest.mark.slow, pytest.mark.needs("php", "virtual-time", "mariadb")]

PURGE = 'run("DELETE FROM albums WHERE deleted_at < NOW() - INTERVAL AGE");'
RENAME = 'run("UPDATE albums SET version = version + 1");'


def albums(lab):
    lab.shared.db = mariadb(
        "CREATE TABLE albums (id INT PRIMARY KEY, version INT, deleted_at DATETIME);"
        "INSERT INTO albums VALUES (1, 0, '2025-12-30 00:00:00'), (2, 0, NULL)"
    )


@pytest.mark.parametrize(
    ("age", "pauses", "warning"),
    [
        ("30 DAY", 1, None),
        ("30 DAY", 0, "At 2026-01-30T00:00:00Z, worker B makes a write to albums"),
        ("7 YEAR", 1, "A write to albums compares times, and matched no row"),
    ],
)
def test_a_correct_purge_holds_and_warns_unless_it_was_reached(php, age, pauses, warning):
    code = f'if ($name == "A") {RENAME} else {PURGE.replace("AGE", age)}'
    result = explore(php(code, SQL, database="db"), setup=albums, check=serializable, pauses=pauses)
    assert result.verdict == "holds within bounds"
    if warning:
        assert warning in result.blind_spots.warnings[0]
    else:
        assert result.time_passed and not result.blind_spots.warnings


def test_a_race_just_before_an_expiry_is_found_and_can_be_replayed(php):
    def setup(lab):
        lab.redis.set("token", "first", ex=3_600)

    due = "0 < $left && $left < 300"
    worker = php(f'$left = $redis->ttl("token"); if ({due}) {{ {UNSAFE} }} else {SAFE}')
    options = {"setup": setup, "check": serializable}
    found = explore(worker, first=True, **options).counterexample
    assert found.trace.added_deadlines == (3_599_000,)
    assert replay(worker, found.schedule, deadline=3_599_000, **options).broken == found.reason


def test_a_query_gets_a_pause_if_the_program_compares_times(php):
    code = """run("UPDATE albums SET deleted_at = ? WHERE id = 2", now());
    run("UPDATE albums SET version = 1 WHERE id = 2 AND deleted_at < NOW()");"""
    query = _returns_no_rows("SELECT id FROM albums WHERE version = 1")
    result = explore(php(code, SQL, database="db"), workers="A", setup=albums, check=query)
    assert 10_001 in result.counterexample.trace.added_deadlines


def test_a_token_that_only_a_late_request_replaces_is_compared(tmp_path):
    (app := tmp_path / "index.php").write_text("""<?php
        $redis = new Redis();
        $redis->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
        [$token, $isFresh] = $redis->mget(["token", "fresh"]);
        if (!$isFresh) $redis->mset(["token" => $token = bin2hex(random_bytes(16)), "fresh" => 1]);
        $redis->incr("notes");
        echo json_encode(["token" => $token]);""")

    def setup(lab):
        lab.redis.set("token", "first")
        lab.redis.set("fresh", 1, ex=60)

    worker = request(str(app), "POST /")
    result = explore(worker, setup=setup, check=serializable_outcome, first=True)
    assert "in the field token" in result.counterexample.reason


def lost_update(key):
    return f'$redis->hSet("{key}", "n", $redis->hGet("{key}", "n") + 1);'


@pytest.mark.parametrize("key", ["repair_jobs", "price_cache"])
def test_a_name_does_not_hide_a_timed_write(php, key):
    def setup(lab):
        lab.redis.set("expires_at", START_S + 3_600)

    due = "0 < $left && $left < 300"
    code = f'$left = $redis->get("expires_at") - time(); if ({due}) {lost_update(key)} else {SAFE}'
    result = explore(php(code), setup=setup, check=serializable_outcome, first=True)
    assert key in result.counterexample.reason
    assert result.counterexample.trace.added_deadlines == (3_599_000,)


#: Like Laravel, it empties a session that has been idle for two hours. The key's TTL keeps the
#: search from falling back on a very long pause.
SESSION = """
    $idle = time() - run("SELECT last_activity FROM sessions WHERE id = ?", $name)->fetchColumn();
    $redis->setex("seen", 60, 1);
    $payload = $idle > 7200 ? "guest" : "user";
    run("UPDATE sessions SET payload = ?, last_activity = ? WHERE id = ?",
        $payload, time(), $name);"""


def sessions(lab):
    lab.shared.db = mariadb(
        "CREATE TABLE sessions (id CHAR(4) PRIMARY KEY, payload TEXT, last_activity INT);"
        f"INSERT INTO sessions VALUES ('A', 'user', {START_S}), ('B', 'user', {START_S})"
    )


def test_a_session_that_expires_first_does_not_hide_later_work(php):
    code = f"{SESSION} {SAFE} if ($idle > 30 * 86400) {lost_update('repair_jobs')}"
    worker = php(code, SQL, database="db")
    result = explore(worker, setup=sessions, check=serializable_outcome, pauses=0)
    assert result.verdict == "holds within bounds"
    later, sooner = result.blind_spots.warnings
    assert "At 2026-01-02" in sooner and "a write to sessions" in sooner
    assert "At 2026-02-01" in later and "a write to repair_jobs" in later
