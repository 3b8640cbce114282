"""An unknown or malformed command rules out "holds", even if the worker catches the error."""

import contextlib

import pytest

from locklab import explore, process, serializable, stores
from locklab.engine.model.verdict import Reason

SCHEMA = "CREATE TABLE item (id INT PRIMARY KEY)", "INSERT INTO item VALUES (1)"


def explore_catching(action):
    def setup(lab):
        lab.shared.db = stores.sqlite(*SCHEMA)

    def worker(me):
        with contextlib.suppress(Exception):
            action(me)
        me.shared.db.execute(f"INSERT INTO item VALUES ({ord(me.name)})")

    return explore(worker, setup=setup, check=serializable)


def script(source):
    return lambda me: me.redis.eval(source, 0)


def function(body):
    def call(me):
        library = f"#!lua name=shop\nredis.register_function('f', function() {body} end)"
        me.redis.function_load(library, replace=True)
        me.redis.fcall("f", 0)

    return call


def in_multi(*argv):
    return lambda me: me.redis.pipeline().execute_command(*argv).execute()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "quoted"),
    [
        (lambda me: me.redis.execute_command("SET", "k", 1, "IFEQ", 1), "SET k 1 IFEQ 1"),
        (in_multi("DELIFEQ", "k", 1), "unknown command"),
        (in_multi("SET", "k", 1, "IFEQ", 1), "syntax error"),
        (script("redis.pcall('DELIFEQ', 'k', 1) return 1"), "unknown command"),
        (script("redis.pcall('SET', 'k', 1, 'IFEQ', 1) return 1"), "syntax error"),
        (script("return server.call('GET', 'k')"), "'server'"),
        (script("redis.pcall('WAIT', 1, 0) return 1"), "unknown command"),
        (function("redis.pcall('DELIFEQ', 'k', 1) return 1"), "Unknown Redis command"),
        (function("redis.pcall('SET', 'k', 1, 'IFEQ', 1) return 1"), "syntax error"),
        (function("return server.call('GET', 'k')"), "'server'"),
        (function("return nil + 1"), "attempt to"),
        (function("if then"), "unexpected symbol"),
        (script("return nil + 1"), "attempt to"),
        (script("if then"), "unexpected symbol"),
        (lambda me: me.shared.db.execute("SELECT price FROM item"), "no such column: price"),
    ],
)
def test_a_caught_rejection_is_quoted(action, quoted):
    result = explore_catching(action)
    assert result.cause.reason is Reason.COMMAND_REJECTED
    assert quoted in result.undecided


@pytest.mark.parametrize(
    "action",
    [
        lambda me: me.redis.evalsha("0" * 40, 0),
        script("return redis.error_reply('busy')"),
        script("error('busy')"),
        lambda me: me.shared.db.execute("INSERT INTO item VALUES (1)"),
    ],
)
def test_ordinary_errors_are_not_rejections(action):
    assert explore_catching(action).verdict == "holds within bounds"


PHP = """
$db = new PDO(getenv('DB_CONNECTION') . ':host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT'),
    'user', '', [PDO::ATTR_EMULATE_PREPARES => false]);
$db->exec('INSERT INTO item VALUES (2)');
try { $db->prepare('SELECT price FROM item')->execute(); } catch (PDOException) {}
foreach (['SET colour = 1', 'SELECT colour()', ...array_slice($argv, 1)] as $sql) {
    try { $db->exec($sql); } catch (PDOException) {}
}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("server", "probes"),
    [
        pytest.param(
            "mariadb", ["SELECT @@aurora_version"], marks=pytest.mark.needs("php", "mariadb")
        ),
        pytest.param("postgres", [], marks=pytest.mark.needs("php", "postgresql")),
    ],
)
def test_rejections_outside_steps_count_except_for_feature_probes(server, probes):
    def setup(lab):
        lab.shared.db = getattr(stores, server)(*SCHEMA)

    worker = process(["php", "-r", PHP, *probes], database="db")
    result = explore({"A": worker}, setup=setup, check=serializable)
    assert result.cause.reason is Reason.COMMAND_REJECTED
    commands = [rejection.command for rejection in worker.rejections]
    assert commands == ["SELECT price FROM item", "SET colour = 1", "SELECT colour()"]
    assert result.servers[1] not in str(result)
