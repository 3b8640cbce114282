"""A pass shows what it took for correct, without secrets."""

import json
from contextlib import closing

import pytest

from locklab import explore, only_the_owner_releases, serializable_outcome
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.model.commands import RETURNED, Ended
from locklab.engine.model.redaction import describe_ending
from locklab.engine.program import Program
from locklab.engine.serial_summary import summarize_serial_runs
from locklab.stores import mariadb, sqlite
from locklab.web.responses.response import Response

needs_php = pytest.mark.needs("php")


def passing(worker, check=serializable_outcome):
    def setup(lab):
        lab.redis.mset({"credit": 100, "pin": 123, "draft": "text"})

    result = render_exploration(explore(worker, setup=setup, check=check, pauses=0))
    assert result.exit_code == 0, result.exploration
    return result


def evidence(result):
    return result.text(Style()).split("\n\n")[1].splitlines()


@needs_php
def test_the_serial_run_follows_the_verdict(php):
    code = "if ($redis->setnx('status', 'used')) { $redis->incrBy('credit', 50); echo 'credited'; }"
    result = passing(php(code))
    assert evidence(result) == [
        "One at a time (check that this is what you intend):",
        '  A printed "credited", changed credit by +50, and set status to used.',
        '  B finished, and found the lock "status" busy.',
    ]
    assert json.loads(json.dumps(result.data))["serial_runs"][0][1] == {
        "worker": "B",
        "ending": "finished",
        "changes": ['found the lock "status" busy'],
    }


@needs_php
def test_the_serial_run_shows_emails_and_the_lock_that_refused_a_worker(php):
    code = """
        foreach (['hits', 'hits:timer'] as $throttle) { $redis->set($throttle, 1, ['nx']); }
        $redis->setnx('credit', 1);
        $redis->incr('credit');
        if ($redis->set('mention', 1, ['nx', 'ex' => 60])) {
            echo "To: ana@example.test\\nSubject: Hello\\n\\nYou were mentioned.\\n";
        }"""
    first, second = evidence(passing(php(code)))[1:3]
    assert 'sent the email "Hello"' in first
    assert "busy" not in first
    assert second == '  B finished, found the lock "mention" busy, and changed credit by +1.'


@pytest.mark.needs("php", "mariadb")
def test_the_serial_run_shows_a_busy_lock_in_a_table(php):
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE cache_locks (name CHAR(9) PRIMARY KEY)",
            "CREATE TABLE tags (name CHAR(9) PRIMARY KEY)",
        )

    code = """
        $address = 'mysql:host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT');
        $db = new PDO("$address;dbname=" . getenv('DB_DATABASE'), 'root');
        $redis->incr('posts');
        $db->exec("INSERT IGNORE INTO tags VALUES ('php')");
        try { $db->exec("INSERT INTO cache_locks VALUES ('mention')"); } catch (PDOException) {}"""
    result = explore(php(code, database="db"), setup=setup, check=serializable_outcome, pauses=0)
    assert result.serial_runs[0][1].changes == (
        "found a lock in cache_locks busy",
        "changed posts by +1",
    )


@needs_php
def test_a_second_order_is_shown_if_something_else_happens_in_it(php):
    result = passing(php("$name == 'A' ? $redis->del('draft') : $redis->append('draft', 's');"))
    assert "In another order:" not in evidence(result)
    result = passing(php("$name == 'A' ? $redis->del('credit') : $redis->incr('credit');"))
    assert evidence(result)[2:5] == [
        "  B finished, and set credit to 1.",
        "In another order:",
        "  B finished, and changed credit by +1.",
    ]


@needs_php
def test_an_excused_error_and_ignored_data_are_listed(php):
    code = """
        if (!$redis->set('lock', $name, ['nx'])) { throw new RuntimeException('busy'); }
        $redis->incrBy('credit', 5);
        $redis->set('last', $name);
        $redis->del('lock');"""
    result = passing(php(code), serializable_outcome.ignoring("last"))
    assert evidence(result)[-1].startswith(
        "Allowed: in some schedules, A or B stopped early because another worker got the lock or "
        "changed the data first, and failed (RuntimeException). Make sure"
    )
    assert {excuse["row"] for excuse in result.data["excuses"]} == {13}
    assert "Not compared: the changes to last, which you chose" in result.text(Style())


@needs_php
def test_a_number_is_shown_unless_it_varies_or_is_stored_as_a_secret(php):
    code = """$redis->incr('views');
        echo 'labkit: returned 1999.99, ', 5000 + mt_rand(0, 999), ', ', $redis->get('pin');"""
    found = explore(
        php(code),
        setup=lambda lab: lab.redis.set("pin", 4815),
        check=serializable_outcome,
        pauses=0,
    )
    assert found.serial_runs[0][0].ending == "returned '1999.99, *, *'"


@needs_php
def test_stored_secrets_are_not_shown(php):
    code = "$redis->mset(['pin' => 456, 'sms' => 481516, 'word' => 'swordfish', 'id:k3v9q2' => 1]);"
    assert evidence(passing(php(code)))[1] == (
        "  A finished, set id:* to 1, set pin, set sms, and set word."
    )


@pytest.mark.parametrize(
    ("body", "shown"),
    [
        (b'{"seat": 2}', '{"seat": 2}'),
        (b'{"ok": true, "api_key": "swordfish"}', '{"ok": true, "api_key ...'),
        (b"Booked. " + b"Thanks! " * 20, "Booked. " + "Thanks! " * 6 + "..."),
        (b"Sent 481516 to ana@example.org", "Sent * to *"),
        (b"eyJhbGciOi.aGVsbG8.qWxZtRkP", "*.*.*"),
    ],
)
def test_secrets_in_a_response_are_not_shown(body, shown):
    assert describe_ending(Ended(RETURNED, Response.of(200, [], body))) == f"got 200 ({shown})"


def test_a_redirect_is_shown_without_its_query():
    response = Response.of(302, [(b"Location", b"/orders/7?signature=swordfish")], b"")
    assert describe_ending(Ended(RETURNED, response)) == "got 302 to /orders/7"


def test_a_check_of_releases_names_the_lock():
    def worker(me):
        if me.redis.set("lock:a", me.token(), nx=True):
            me.redis.delete("lock:a")

    assert "Locks checked: lock:a." in passing(worker, only_the_owner_releases).text(Style())


@pytest.mark.parametrize(("row", "suffix"), [(1, ""), (2, " in another row")])
def test_an_update_of_another_row_says_so(row, suffix):
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 0), (2, 0)"
        )

    def updating(row):
        return lambda me: me.shared.db.execute(f"UPDATE t SET n = n + 1 WHERE id = {row}")

    program = Program({"A": updating(1), "B": updating(row)}, None, setup, None)
    with program.virtual(), closing(program.space()) as space:
        [(first, second)] = summarize_serial_runs(space)
    assert first.changes + second.changes == ("changed t.n by +1", f"changed t.n by +1{suffix}")
