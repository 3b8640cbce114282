"""A cache entry needs no pause if its expiry changes nothing, but every look-alike does."""

import pytest

from locklab.stores import mariadb
from tests.locklab.programs.test_pauses import SAFE, SQL, START_S, UNSAFE, check

pytestmark = [pytest.mark.slow, pytest.mark.needs("php", "virtual-time")]

#: Like a framework, it reads the clock after each command.
REMEMBER = """
function remember($fill) {
    global $redis;
    $value = $redis->get("entry");
    microtime(true);
    if ($value === false) $redis->setex("entry", 60, $value = $fill());
    return $value;
}
$source = fn () => $redis->get("source");
"""
READ = "$value = remember($source);"
RACE_IF_CHANGED = f'if ($value !== "on") {{ {UNSAFE} }} else {SAFE}'


def warm(lab):
    lab.redis.set("source", "on")
    lab.redis.set("entry", "on", ex=60)


def test_more_reads_of_a_constant_entry_cost_no_more_runs(php):
    few, many = (check(php(REMEMBER + READ * n + SAFE + READ), warm) for n in (1, 2))
    assert few.verdict == many.verdict == "holds within bounds"
    assert many.constant_entries == ("entry",)
    assert "the expiry of entry, which" in str(many)
    assert many.program_runs == few.program_runs


#: In each of these, only an expiry leads to the race.
LOOK_ALIKES = {
    "a written source": f'{READ} {RACE_IF_CHANGED} $redis->set("source", "off");',
    "a source that a script writes": f"""{READ} {RACE_IF_CHANGED}
        $redis->eval("redis.call('SET', 'sou' .. 'rce', 'off')");""",
    "a value that depends on the time": f"""
        if ($name === "A") {{ remember(fn () => time() > {START_S + 30} ? "off" : "on"); {SAFE} }}
        else {{ {READ} {RACE_IF_CHANGED} }}""",
    "a one-time code": f"$value = remember(fn () => bin2hex(random_bytes(4))); {RACE_IF_CHANGED}",
    "a done marker": f"""
        $value = "on";
        remember(function () use (&$value) {{ $value = "off"; return "on"; }});
        {READ.replace("$value = ", "")} {RACE_IF_CHANGED}""",
    "a time that only a miss stores": f"""
        $at = {START_S - 500};
        remember(function () use (&$at) {{ $at = time(); return "on"; }});
        $redis->rPush("sent", $at); {SAFE}""",
    "a fill that writes": f"""
        remember(function () use ($redis) {{ {UNSAFE} return "on"; }}); {SAFE}""",
    "a read without a fill": f'{READ} $value = $redis->get("entry"); {RACE_IF_CHANGED}',
    "a test of existence": f'{READ} if (!$redis->exists("entry")) {{ {UNSAFE} }} else {SAFE}',
    "a read in a script": f"""{READ}
        $value = $redis->eval("return redis.call('GET', 'ent' .. 'ry')"); {RACE_IF_CHANGED}""",
    "a list of keys": f'{READ} if (!$redis->keys("ent*")) {{ {UNSAFE} }} else {SAFE}',
    "a plain read that follows a timeout": f"""
        $start = time(); {READ} $source();
        if (time() - $start > 30) $value = $redis->get("entry");
        {RACE_IF_CHANGED}""",
}


@pytest.mark.parametrize("program", LOOK_ALIKES)
def test_an_entry_whose_expiry_matters_still_expires(php, program):
    result = check(php(REMEMBER + LOOK_ALIKES[program]), warm)
    assert result.verdict == "violated" and result.without_pauses.holds


def test_an_entry_still_expires_if_its_miss_matters_only_for_a_while(php):
    code = f"""$is_due = false;
        remember(function () use (&$is_due) {{ $is_due = true; return "on"; }});
        if ($is_due && time() > {START_S + 30} && time() < {START_S + 3_600}) {SAFE}
        $redis->incr("visits");"""
    result = check(php(REMEMBER + code), warm)
    assert result.verdict == "violated" and result.without_pauses.holds


def test_an_entry_stays_constant_beside_a_stored_time(php):
    result = check(php(f'{REMEMBER} {READ} $redis->set("seen:$name", time()); {SAFE}'), warm)
    assert result.verdict == "holds within bounds" and result.constant_entries == ("entry",)


def test_a_pause_still_ends_when_a_constant_entry_would_expire(php):
    code = f"$start = time(); {READ} if (time() - $start > 30) {{ {UNSAFE} }} else {SAFE}"
    result = check(php(REMEMBER + code), warm)
    assert result.verdict == "violated" and not result.counterexample.trace.added_deadlines


@pytest.mark.needs("mariadb")
def test_a_fill_that_establishes_a_snapshot_is_not_constant(php):
    """After a miss, the SELECT of the stock sees the data from before the lock was acquired."""

    def setup(lab):
        lab.redis.set("entry", "on", ex=60)
        lab.shared.db = mariadb(
            "CREATE TABLE settings (v TEXT); INSERT INTO settings VALUES ('on');"
            "CREATE TABLE shops (id INT PRIMARY KEY); INSERT INTO shops VALUES (1);"
            "CREATE TABLE stock (id INT PRIMARY KEY, n INT); INSERT INTO stock VALUES (1, 9)"
        )

    code = f"""{REMEMBER} $db->beginTransaction();
        remember(fn () => run("SELECT v FROM settings")->fetchColumn());
        run("SELECT id FROM shops WHERE id = 1 FOR UPDATE")->fetchAll();
        $n = run("SELECT n FROM stock")->fetchColumn();
        run("UPDATE stock SET n = ?", $n - 1);
        $db->commit();"""
    result = check(php(code, SQL, database="db"), setup)
    assert result.without_pauses.holds
    assert result.verdict == "violated" and result.constant_entries == ()
