"""Every named invariant gives the same verdict, however the same logic is spelled.

A program is a list of requests, separated by "|". A request is a command, a transaction with ";"
after each command, or a script that starts with "lua". "$" stands for the worker's token.
"""

import pytest
import redis

from locklab import explore, no_lost_update, replay, serializable
from locklab.command.invariants import INVARIANTS, parse_invariant
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.drawing.damage import find_damage
from locklab.drawing.story import Story
from locklab.stores import sqlite

BUG, OK = "violated", "holds within bounds"
LOST, STUCK = "possible_lost_update", "possible_self_deadlock"


def send(client, program, token=""):
    """Return the last reply, or stop at a false reply to a request that starts with "if"."""
    for step in program.split(" | "):
        request = step.removeprefix("if ")
        words = request.replace("$", str(token))
        if request.startswith("lua "):
            source = request[4:].replace("$", "ARGV[1]").replace("R(", "redis.call(")
            reply = client.eval(source, 1, "k", token)
        elif ";" in request:
            pipe = client.pipeline()
            for command in words.split(";")[:-1]:
                pipe.execute_command(*command.split())
            reply = pipe.execute()[0]
        else:
            reply = client.execute_command(*words.split())
        if step != request and not reply:
            break
    return reply


def seed(lab):
    send(lab.redis, "SET n 5 | HSET h f 5 | ZADD z 5 m | RPUSH l 5 6 | SADD s m")


def sends(program):
    return lambda me: send(me.redis, program, "17" if me.name == "A" else "18") and None


def verdict(check, worker, **bounds):
    bounds = {"setup": seed, "pauses": 0, "first": True} | bounds
    result = explore(worker, check=parse_invariant(check), **bounds)
    return result.verdict if result.verdict in (BUG, OK) else result.cause.reason


OVERWRITES = [
    "GET n | SETEX n 60 $",
    "MGET x n | MSET x 1 n $",
    "GETRANGE n 0 -1 | GETSET n $",
    "GET n; | GET n; PSETEX n 900 $;",
    "lua return R('get','n') | lua R('set','n',$)",
    "GET n | SET tmp$ $ | RENAME tmp$ n",
    "GET n | SET tmp$ $ | COPY tmp$ n REPLACE",
    "GET n | SET n nx",
    "EXISTS new | SET new 1",
    "SELECT 1 | GET n | SETEX n 60 $",
    "HGET h f | HSET h f 4",
    "HGETALL new | HMSET new f 1",
    "ZSCORE z m | ZADD z XX CH 4 m",
    "LRANGE l 0 -1 | LSET l 0 4",
    "LINDEX l 1 | LSET l -1 4",
]
NX, LUA_NX = "SET k $ NX EX 9", "lua return R('set','k',$,'nx','ex',9)"
LUA_GET = "lua if R('get','k') then return 0 end R('setex','k',9,$) return 1"
IF_MINE = "lua if R('get','k') == $ then return R({}) end".format
RELEASE = IF_MINE("'del','k'")
REENTRANT = "lua return (R('set','k',$,'nx') or R('get','k') == $) and 1"
ACQUIRES = [NX, f"{NX};", LUA_NX, LUA_GET]
PROGRAMS = {
    ("no-lost-update", BUG): [
        *OVERWRITES,
        "GETDEL n | SET n $",
        "GET n | DEL n | SET n $",
        "SMEMBERS s | DEL s; SADD s m $;",
        "HLEN h | HSET h 2 $",
        "HGET h f | HSET h by $ f 6",
        "HMGET h x f | hmset h by $ f 6 at 1;",
        "GET new | SET new 1",
        "GET new | SET new $ EX 60",
        "GET n | SETEX n 60 6",
        "HGET h f | HSET h f 6; EXPIRE h 60;",
        "GET new | SETEX new 60 1 | GET n | SET n 6",
        "GET n | lua if R('exists','n') == 1 then R('set','n',$) end",
        f"HGET h f | if {NX} | HGET h g | HSET h f $ | DEL k",
    ],
    ("no-lost-update", OK): [
        "GET n | INCRBYFLOAT n 1 | EXPIRE n 60",
        "GET n | APPEND n $",
        "LPUSH l $ | LTRIM l 0 1",
        "rpush l $; ltrim l -2 -1; | LRANGE l 0 -1",
        "LLEN l | LRANGE l 0 0; LTRIM l 1 -1;",
        "lua local batch = R('lrange','l',0,0) R('ltrim','l',1,-1) return batch",
        "ZADD z $ $ | ZREMRANGEBYRANK z 0 -3 | ZCARD z",
        "GET n | lua R('set','n',R('get','n') - 1)",
        "GET new | SET new 0 NX; INCR new;",
        "INCR n | GETSET n 0 | INCR n | GET n; SET n 0;",
        "GET x | EXISTS n | SET n $",
        "HGETALL h | HSET h $ 1 | HDEL h $",
        "ZSCORE z m | ZADD z GT $ m | ZADD z INCR 1 m",
        "LRANGE l 0 -1 | RPUSH l $ | LRANGE l 0 -1; DEL l;",
        "GET n | SELECT 1 | SET n $",
        f"GET n | if {LUA_GET} | MGET n | SET n $ | {RELEASE}",
        f"GET k | if {NX} | HGETALL h | HSET h f $ | DEL k",
    ],
    ("no-lost-update", LOST): [
        "INCR n | GET n | DEL n",
        "RPUSH l $ | LRANGE l 0 -1 | EXPIRE l 0",
        "GET n | SETRANGE n 0 $",
        "DECR n | SET n $",
        "LRANGE l 0 0 | LTRIM l 1 -1",
        "lindex l -1 | ltrim l 0 -2;",
        "RPUSH l $ | LRANGE l 0 -1; | lua R('ltrim','l',1,0)",
        "ZADD z $ $ | ZRANGE z 0 0 | ZREMRANGEBYRANK z 0 0",
        "GET n | lua if R('get','n') ~= '0' then R('set','n',$) end",
    ],
    ("no-self-deadlock", BUG): [
        f"if {acquire} | {acquire}"
        for acquire in [*ACQUIRES, "MSETNX j $ k $", "ZADD k NX 1 m", "HSETNX k f $; EXPIRE k 9;"]
    ],
    ("no-self-deadlock", OK): [
        *(f"if {acquire} | GET k | {RELEASE} | {acquire}" for acquire in ACQUIRES),
        f"if {REENTRANT} | {REENTRANT}",
        f"if {NX} | SET c 0 NX; INCR c; | SET c 0 NX; INCR c;",
        f"if {NX} | GET n | SET n $ | GET n",
    ],
    ("no-self-deadlock", STUCK): [f"EXISTS k | if {NX} | EXISTS k", f"if SETNX k x$ | {LUA_GET}"],
    ("freed-after-crash:k no-key-without-ttl:k", BUG): [
        f"{NX} | {then} | DEL k"
        for then in ["PERSIST k", "SET k $ XX", "GETSET k $;", "lua R('mset','k',$)"]
    ],
    ("freed-after-crash:k no-key-without-ttl:k", OK): [
        f"{NX} | {then} | DEL k" for then in ["SET k $ XX KEEPTTL", "SET k $; EXPIRE k 9;"]
    ],
    ("only-the-owner-renews", BUG): [
        f"if {NX} | {renew}"
        for renew in ["PEXPIREAT k 1", "lua R('expireat','k',1)", "SET k $ XX PXAT 1", "PERSIST k;"]
    ],
    ("only-the-owner-renews", OK): [
        f"if {NX} | {IF_MINE(renew)}" for renew in ["'expire','k',9", "'setex','k',9,$"]
    ],
    ("only-the-owner-releases", BUG): [
        f"if {NX} | {release}" for release in ["GETDEL k", "UNLINK x k;", "lua R('expire','k',0)"]
    ],
    ("only-the-owner-releases", OK): [f"if {acquire} | {RELEASE}" for acquire in ACQUIRES],
    ("final:c=2", OK): ["INCR c", "SELECT 3 | INCR c;"],
    ("final:c=2", BUG): ["SELECT 3 | SET c 1", "INCR c | SELECT 3 | SET c 1"],
}
#: Together they take many seconds, so only the first of each group is in the default tier.
ROWS = [
    pytest.param(check, program, expected, marks=[pytest.mark.slow] if index else [])
    for (checks, expected), programs in PROGRAMS.items()
    for check in checks.split()
    for index, program in enumerate(programs)
]


@pytest.mark.parametrize(("check", "program", "expected"), ROWS)
def test_an_invariant_about_keys(check, program, expected):
    bounds = {"faults": "!", "workers": "A"} if check.endswith(":k") else {}
    assert verdict(check, sends(program), pauses=int("owner" in check), **bounds) == expected


def fills(read, write):
    return lambda me: (send(me.redis, read) or send(me.redis, write)) and None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read", "write"),
    [
        ("GET new", "SETEX new 60 on"),
        ("exists new", "set new 1 px 900"),
        ("GET new;", "SET new on; EXPIRE new 60;"),
        ("GETEX new", "lua R('psetex','new',900,'on')"),
        ("HGETALL new", "HSET new f 1 g 2; EXPIRE new 60;"),
        ("HGET h new", "HSET h new 1; PEXPIRE h 900;"),
        ("LRANGE new 0 -1", "DEL new; RPUSH new 1 2; EXPIRE new 60;"),
    ],
)
def test_the_same_expiring_value_after_a_miss_may_be_a_cache_or_a_counter(read, write):
    doubt = explore(fills(read, write), setup=seed, check=no_lost_update, pauses=0).cause
    assert doubt.reason == LOST
    assert "initial data" in doubt.next_step and "a pattern" in doubt.next_step


@pytest.mark.parametrize("schedule", ["A B A B", "A B B A"])
def test_a_fill_is_lost_unless_both_writes_expire(schedule):
    workers = {"A": fills("GET new", "SET new 1"), "B": fills("GET new", "SETEX new 60 1")}
    assert replay(workers, schedule, check=no_lost_update).broken


@pytest.mark.parametrize("read", ["GET n", "MGET x n;", "lua return R('get','n')"])
def test_a_read_whose_reply_is_lost_cannot_be_stale(read):
    def reset_on_timeout(me):
        try:
            send(me.client(retry=None), read)
        except redis.RedisError:
            me.redis.set("n", 0)

    workers = {"A": reset_on_timeout, "B": lambda me: me.redis.incr("n")}
    assert verdict("no-lost-update", workers, faults="?") == OK


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read", "write"),
    [
        *((read, "HSET k $ 1") for read in ["HLEN k", "HKEYS k", "hvals k;"]),
        ("lua return R('hkeys','k')", "HMSET k $ 1"),
        ("ZREVRANGE k 0 0", "ZADD k 1 $"),
        ("SUNION x k", "SADD k $"),
    ],
)
def test_a_report_names_a_check_then_act(read, write):
    def book(me):
        if not send(me.redis, read):
            send(me.redis, write, me.name)

    found = diagnose(replay(book, "A B A B", check=serializable))
    assert (found.anomaly, found.advice) == ("check-then-act", Advice.ATOMIC_REDIS)


@pytest.mark.parametrize(
    ("read", "write"),
    [
        ("GETRANGE n 0 -1", "GETSET n $"),
        ("GETEX n", "MSET n $ by me"),
        ("ZSCORE z m", "ZADD z XX $ m"),
        ("LINDEX l 1", "LSET l -1 $"),
    ],
)
def test_a_report_names_a_lost_update(read, write):
    def count(me):
        send(me.redis, write, int(send(me.redis, read)) + 1)

    found = diagnose(replay(count, "A B A B", setup=seed, check=no_lost_update))
    assert (found.anomaly, found.advice) == ("lost update", Advice.ATOMIC_REDIS)


def guarded(acquire, is_buggy):
    """The bug is to carry on after a refusal, which violates each of `ABOUT_THE_WORK`."""

    def worker(me):
        if not (has_lock := send(me.redis, acquire, token := me.token())):
            me.event("lost")
            if not is_buggy:
                return "gave up"
        with me.critical_section():
            number = int(me.redis.hget("h", "f")) + 1
            me.redis.hset("h", "f", number)
            me.event("effect", key=number)
            me.event("granted", number=number)
            me.event("accepted", resource="h", number=number if has_lock else 0)
        send(me.redis, RELEASE, token)
        return "done" if has_lock else None

    return worker


ABOUT_KEYS = {check.partition(":")[0] for checks, _ in PROGRAMS for check in checks.split()}
ABOUT_THE_WORK = sorted(INVARIANTS.keys() - ABOUT_KEYS)


@pytest.mark.slow
@pytest.mark.parametrize("check", [*ABOUT_THE_WORK, "at-most:1,given-back"])
def test_every_other_invariant(check):
    assert [verdict(check, guarded(LUA_GET, is_buggy)) for is_buggy in (True, False)] == [BUG, OK]


@pytest.mark.slow
@pytest.mark.parametrize("program", OVERWRITES)
def test_a_picture_marks_the_overwrite(program):
    schedule = "A B " * (program.count("|") + 1 - program.count("SELECT"))
    trace = replay(sends(program), schedule, setup=seed, check=lambda lab: "wrong")
    assert find_damage(Story(trace, "k")).label == "overwrites A's write"


@pytest.mark.parametrize(
    ("check", "statement", "expected"),
    [
        ("no-lost-update", "UPDATE item SET stock = 4", "sql_not_covered"),
        ("no-lost-update:n", "UPDATE item SET stock = 4", OK),
        ("no-lost-update", "INSERT INTO item (stock) VALUES (1)", OK),
    ],
)
def test_a_lost_update_in_sql_cannot_pass(check, statement, expected):
    def setup(lab):
        table = "CREATE TABLE item (id INTEGER PRIMARY KEY, stock INT)"
        lab.shared.db = sqlite(table, "INSERT INTO item VALUES (1, 5)")

    def worker(me):
        me.redis.incr("n")
        me.shared.db.execute(statement)

    assert verdict(check, worker, setup=setup) == expected
