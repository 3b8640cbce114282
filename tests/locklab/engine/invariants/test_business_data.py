"""An invariant about stored data holds only if the workers reached that data."""

import pytest

from locklab import explore, process, serializable, stores
from locklab.command.database import NAME
from locklab.command.invariants import parse_invariant
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.model.verdict import Reason

SELL = "UPDATE item SET stock = stock - 1"
STOCK = parse_invariant("SELECT * FROM `item` WHERE `stock` < 0")


def setup(lab):
    database = stores.sqlite(
        "CREATE TABLE item (id INT PRIMARY KEY, stock INT, busy INT)",
        "INSERT INTO item VALUES (1, 5, 0)",
        "CREATE TABLE task (id INT PRIMARY KEY, state TEXT, tries INT, seen INT, used INT)",
        f"INSERT INTO task VALUES (1, 'new', 0, {EPOCH_S - 60}, NULL)",
        "CREATE VIEW oversold AS SELECT * FROM item WHERE stock < 0",
        *(
            f"CREATE TABLE {name} (n INT)"
            for name in ("invoice", "diary", "audit_log", "failed_jobs")
        ),
    )
    setattr(lab.shared, NAME, database)


def run(check, commands):
    """Explore workers that send SQL (in upper case) and Redis commands (in lower case)."""

    def worker(me):
        replies = [
            me.redis.execute_command(*command.split())
            if command.islower()
            else getattr(me.shared, NAME).execute(command)
            for command in commands
        ]
        return repr(replies)

    return explore(worker, setup=setup, check=check, pauses=0)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("check", "commands", "cause"),
    [
        (serializable, ["set guard a nx ex 9"], "ignored data (guard)"),
        (serializable, ["incr slots", "decr slots"], "ignored data (slots)"),
        (serializable, ["UPDATE item SET busy = 1", "UPDATE item SET busy = 0"], "only locks"),
        (serializable, ["rpush queues:default job"], "(queues:default)"),
        (serializable, ["SELECT * FROM item", "INSERT INTO audit_log VALUES (1)"], "(audit_log)"),
        (serializable, ["incr runs", "SELECT count(*) FROM invoice"], "a row in invoice"),
        (serializable, [SELL, "INSERT INTO failed_jobs VALUES (1)"], "failure in failed_jobs"),
        (serializable.ignoring("item.stock"), [SELL, "rpush log a"], "ignored data"),
        (serializable, ["SELECT * FROM item", "set stock 5 ex 9"], "(stock)"),
        (serializable, [f"set alive {EPOCH_S}"], "(alive)"),
        (serializable, [f"UPDATE task SET seen = {EPOCH_S}"], "(task)"),
        (serializable, ["UPDATE task SET state = 'failed', tries = tries + 1"], "(task)"),
        (serializable, ["SELECT * FROM invoice", "INSERT INTO diary VALUES (1)"], "in invoice"),
        (STOCK, ["INSERT INTO invoice VALUES (1)"], "a row in item"),
        (STOCK, ["UPDATE item SET busy = 1"], "a column that the query names"),
        (parse_invariant("final:lock:*="), ["set app:lock:1 a"], "the key lock:*"),
    ],
)
def test_unreached_data_is_reported(check, commands, cause):
    result = run(check, commands)
    assert result.cause.reason is Reason.DATA_NOT_REACHED, result
    assert cause in result.undecided


@pytest.mark.slow
@pytest.mark.parametrize(
    ("check", "commands", "compared"),
    [
        (serializable, [SELL, "rpush log a"], ["item", "log"]),
        (serializable, ["set hits 0 nx ex 9", "incr hits"], ["hits"]),
        (serializable, ["incr cache:hits"], ["cache:hits"]),
        (serializable, [f"UPDATE task SET used = {EPOCH_S}"], ["task"]),
        (serializable, [f"UPDATE task SET seen = {EPOCH_S + 60}"], ["task"]),
        (serializable, [SELL, "UPDATE task SET state = 'failed'"], ["item", "task"]),
        (STOCK, [SELL], ["item"]),
        (parse_invariant("SELECT * FROM oversold"), [SELL], ["oversold"]),
        (parse_invariant("SELECT * FROM failed_jobs"), [SELL], ["failed_jobs"]),
        (parse_invariant("final:lock:*="), ["set lock:1 a", "del lock:1"], ["lock:*"]),
    ],
)
def test_a_passing_verdict_names_the_data_and_the_servers(check, commands, compared):
    result = render_exploration(run(check, commands))
    assert result.exit_code == 0, result.text(Style())
    assert result.data["compared"] == compared
    assert result.data["servers"][0] == "Redis 7 (simulated)"
    assert f"Data compared: {', '.join(compared)}.\nServers: Redis 7" in result.text(Style())


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("line", "holds"), [("RuntimeException: no API key", False), ("0 failed, errors: 0", True)]
)
def test_an_error_that_is_printed_even_without_concurrency(line, holds):
    code = """$r = new Redis; $r->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));
        $r->incr('runs'); echo $argv[1], "\n";"""
    result = explore(process(["php", "-r", code, line]), check=serializable, pauses=0)
    assert result.verdict == "holds within bounds" if holds else line in result.undecided
