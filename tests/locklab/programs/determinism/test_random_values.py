"""Random values get stable names, so that every run of a schedule has the same history."""

import pickle
import struct
import subprocess
import sys

import pytest

from locklab import assert_holds, explore, only_the_owner_releases, process, replay, serializable
from locklab.engine.model import resp
from locklab.engine.model.errors import NondeterminismError
from locklab.engine.model.formatting import format_value
from locklab.engine.model.verdict import Reason, Verdict
from locklab.programs.determinism import random_values
from locklab.programs.determinism.random_values import Difference, ValueMap, differences
from tests.locklab.engine.programs import COMPARE_AND_DELETE, anything

LOCK = """
$token = %s;
if (!$redis->set("lock", $token, ["nx", "px" => 100])) exit(0);
$redis->incr("work");
if ($redis->get("lock") === $token) $redis->del("lock");
"""


@pytest.mark.parametrize(
    "token",
    [
        "bin2hex(random_bytes(16))",
        "base64_encode(random_bytes(32))",
        "random_bytes(16)",
        "uniqid()",
        "'owner:' . uniqid('', true)",
        "(string) random_int(1, PHP_INT_MAX)",
        "gethostname() . ':' . getmypid()",
        "json_encode(['owner' => bin2hex(random_bytes(8)), 'by' => $name])",
    ],
)
def test_a_random_token_is_renamed_in_the_trace_but_not_for_the_program(php, token):
    """The program must read back its own token, or its ownership check would fail."""
    trace = replay(php(LOCK % token), "A B A A A")
    assert "-A-1" in trace.steps[0].command or "pid-A" in trace.steps[0].command
    assert trace.steps[-1].command == "DEL lock"


def test_the_same_token_has_the_same_name_in_every_run(php):
    worker = php(LOCK % "bin2hex(random_bytes(16))")
    first, second = (explore(worker, check=only_the_owner_releases, pauses=2) for _ in range(2))
    assert first == second
    assert str(first.counterexample.schedule) == "A A A t B A"
    assert first.counterexample.trace.steps[0].command == "SET lock token-A-1 px 100 nx"


def test_another_worker_reads_a_token_at_its_original_length(php):
    worker = php("""
        $redis->set($name, bin2hex(random_bytes(16)));
        $others = $redis->get($name == "A" ? "B" : "A");
        echo "labkit: returned ", strlen((string) $others), "\\n";
    """)
    trace = replay(worker, "A B A B")
    assert [trace.pending[name].value for name in "AB"] == [32, 32]
    assert trace.steps[2].reply == '"token-B-1"'


WRITES = """
import datetime, hashlib, hmac, json, os, pickle, secrets, time, uuid
import redis
r = redis.Redis.from_url(os.environ["REDIS_URL"])
now, token = datetime.datetime.now(datetime.timezone.utc), secrets.token_hex(16)
r.hset("job", mapping={
    "at": now.strftime("%Y-%m-%dT%H:%M:%S.%fZ"), "time": repr(time.time()), "token": token,
    "sum": hashlib.sha256(token.encode()).hexdigest(), "pid": os.getpid(),
    "json": json.dumps({"id": str(uuid.uuid4()), "at": time.time(), "took": time.monotonic() % 1}),
    "pickle": pickle.dumps({"token": token, "n": 7}), "price": 1234567,
})
"""
READS = """
import datetime, hashlib, json, os, pickle, uuid
import redis
job = redis.Redis.from_url(os.environ["REDIS_URL"]).hgetall("job")
if job:
    datetime.datetime.strptime(job[b"at"].decode(), "%Y-%m-%dT%H:%M:%S.%fZ")
    assert 0 <= float(job[b"time"]) - 1767225600 < 0.01
    assert hashlib.sha256(job[b"token"]).hexdigest().encode() == job[b"sum"]
    assert uuid.UUID(json.loads(job[b"json"])["id"]).version == 4
    assert pickle.loads(job[b"pickle"]) == {"token": job[b"token"].decode(), "n": 7}
    assert int(job[b"pid"]) > 0 and job[b"price"] == b"1234567"
"""


@pytest.mark.needs("virtual-time")
def test_what_one_program_writes_another_reads_unchanged():
    """Timestamps, checksums, JSON and pickles still pass the reader's validation."""
    programs = {
        "A": process([sys.executable, "-c", WRITES]),
        "B": process([sys.executable, "-c", READS]),
    }
    for _ in range(2):  # in the second run, A's values differ from the recorded ones
        ended = replay(programs, "A B").pending
        assert [ended[name].how for name in "AB"] == ["returned", "returned"]


def test_a_deterministic_hash_is_not_renamed(php):
    trace = replay(php("$redis->incr(sha1('invoice 7'));"), "A B")
    assert [step.reply for step in trace.steps] == ["1", "2"]


def test_other_nondeterminism_is_reported_with_the_first_difference(php, tmp_path):
    (tmp_path / "runs").write_text("0")
    worker = php(
        f"""
        $redis->incr("runs");
        $run = (int) file_get_contents("{tmp_path}/runs") + 1;
        file_put_contents("{tmp_path}/runs", $run);
        $redis->set("n", $run, ["px" => 100]);
    """,
        ignore_files=[f"{tmp_path}/runs"],
    )
    with pytest.raises(NondeterminismError) as caught:
        explore(worker, check=anything, workers="A")
    assert "after 1 reply it was about to do\n    SET n 1 px 100\n" in str(caught.value)
    assert 'The first difference: "1" and "2".' in str(caught.value)


def test_a_clock_based_token_differs_between_workers(php):
    worker = php(f"""
        $token = (string) microtime(true);
        if (!$redis->set("lock", $token, ["nx", "px" => 100])) exit(0);
        $redis->eval('{COMPARE_AND_DELETE}', ["lock", $token], 1);
    """)
    assert_holds(worker, check=only_the_owner_releases)


def test_a_token_can_contain_the_process_id(php):
    worker = php("""
        $token = getmypid() . "-" . random_int(100000, 999999);
        $redis->set("lock", $token);
        if ($redis->get("lock") === $token) $redis->del("lock");
    """)
    assert replay(worker, "A A A", workers="A").steps[-1].command == "DEL lock"


def test_a_number_that_equals_the_process_id_stays_a_number(php):
    """Both runs of the comparison find their own process ID among the tickets."""
    worker = php("""
        $redis->set("owner", getmypid());
        $first = (int) $redis->get("first");
        $redis->rawCommand("RPUSH", "tickets", getmypid(), ...range($first, $first + 1999));
        if ($redis->get("owner") == getmypid()) $redis->del("owner");
    """)
    first = int(subprocess.check_output(["sh", "-c", "echo $$"]))
    trace = replay(
        worker, "A A A A A", workers="A", setup=lambda lab: lab.redis.set("first", first)
    )
    _, *tickets = trace.steps[2].transition.after["tickets"].value
    assert list(map(int, tickets)) == list(range(first, first + 2000))
    assert trace.steps[2].command.startswith(f"RPUSH tickets pid-A {first} ")
    assert trace.steps[-1].command == "DEL owner"


def difference(first, second, **more):
    return list(differences(((b"SET", first),), ((b"SET", second),), **more))


def test_values_are_split_at_token_boundaries():
    found = difference(b"owner:a8Zz19dq;ttl", b"owner:77bc0d1e;ttl")
    assert found == [Difference(random_values.RANDOM, b"a8Zz19dq", b"77bc0d1e")]


@pytest.mark.parametrize(
    ("first", "second", "kind"),
    [
        (b"\xac\xf3>\xfe\xb8\x8e\x0b\x9c", b"\x8f\x07*\x18\x1a\x8a+\xa7", random_values.RANDOM),
        (b"1767225600.000312", b"1767225600.0004", random_values.CLOCK),
        (b"1767225600000312", b"1767225600000415", random_values.CLOCK),
        (b"2026-01-01T00:00:00.000123Z", b"2026-01-01T00:00:00.000342Z", random_values.CLOCK),
        (b"host:57", b"host:61", random_values.PROCESS),
        (b"gen57@host", b"gen61@host", random_values.PROCESS),
        (b"gen157@host", b"gen161@host", random_values.UNEXPLAINED),
        (b"0.00031", b"0.00042", random_values.MEASURED),
        (b"57", b"62", random_values.UNEXPLAINED),
        (b"orders", b"invoices", random_values.UNEXPLAINED),
        (b"100000", b"100", random_values.RANDOM),
    ],
)
def test_differences_are_classified(first, second, kind):
    assert {one.kind for one in difference(first, second, pids=(b"57", b"61"))} == {kind}


def test_a_length_prefix_may_vary_with_its_random_value():
    """PHP's `serialize` prefixes each string with its length."""
    first, second = b's:3:"n:1";s:9:"a8Zz19dqX";', b's:3:"n:1";s:10:"77bc0d1eYZ";'
    kinds = [one.kind for one in difference(first, second)]
    assert kinds == [random_values.RANDOM, random_values.RANDOM]
    assert difference(first, second)[0] == Difference(random_values.RANDOM, first, second)


def test_a_reply_keeps_its_types_when_a_value_in_it_is_replaced():
    names = ValueMap({}, "A", 57)
    names.bind(b"0123456789abcdef", b"fedcba")
    reply = b"*3\r\n+OK\r\n:5\r\n$18\r\n<0123456789abcdef>\r\n"
    assert names.translate_reply(reply) == b"*3\r\n+OK\r\n:5\r\n$8\r\n<fedcba>\r\n"
    assert resp.decode(names.translate_reply(reply)) == [b"OK", 5, b"<fedcba>"]
    assert names.canonicalize(((b"x fedcba",),)) == ((b"x 0123456789abcdef",),)


def test_a_number_is_not_replaced_inside_a_longer_number():
    """A short process ID can also occur by coincidence, for example in a price."""
    names = ValueMap({}, "A", 61)
    names.bind(b"57", b"61")
    names.bind(b"1234567", b"7654321")
    assert names.canonicalize(((b"61", b"61 EUR", b"7654321;", b"77654321"),)) == (
        (b"57", b"61 EUR", b"1234567;", b"77654321"),
    )


@pytest.mark.parametrize(
    "text", [b"WHERE until<=%s AND", "SET name = 'José', at = %s".encode(), b's:5:"\0*\0at";d:%s;']
)
def test_a_timestamp_is_separated_from_the_text_around_it(text):
    times = b"1767225600.000003", b"1767225600.000005"
    assert difference(*(text % time for time in times)) == [Difference(random_values.CLOCK, *times)]


@pytest.mark.parametrize(
    "encode",
    [
        lambda time, run: b"%.6f" % time,
        lambda time, run: b"%.6f+10" % time,
        lambda time, run: b"owner%d-%d" % (run * 1234, time),
        lambda time, run: struct.pack(">Bd", 1, time),
        lambda time, run: pickle.dumps({"until": time}),
    ],
)
def test_a_value_from_another_branch_never_changes_the_time_that_it_states(encode):
    value_map, chosen = ValueMap({}, "A", 57), set()
    for time in 1767225600, 1767225630:
        (found,) = difference(*(encode(time + run / 1e6, run) for run in (3, 5)))
        chosen.add(value_map.choose_canonical(found, 1, 0))
    assert len(chosen) == 2


def test_an_encoded_value_is_labelled_with_its_data():
    (found,) = difference(*(pickle.dumps([7, token]) for token in ("a8Zz19dq", "77bc0d1e")))
    assert format_value(ValueMap({}, "A", 57).choose_canonical(found, 1, 0)) == "token-A-1(7 ?)"


ENCODED_COUNTER = """
$count = json_decode(base64_decode($redis->get(%s) ?: ""))->count ?? 0;
$redis->set(%s, base64_encode(json_encode(["count" => $count + 1, "other" => %s])));
"""


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize(
    ("other", "key", "verdict"),
    [
        ('sprintf("%.6F", microtime(true))', "'n'", Verdict.VIOLATED),
        ("bin2hex(random_bytes(8))", "'n'", Verdict.VIOLATED),
        ('"1767225600.000123"', "'n'", Verdict.VIOLATED),
        ('sprintf("%.6F", microtime(true))', "$name", Verdict.HOLDS),
    ],
)
def test_a_lost_update_inside_an_encoded_value_is_found(php, other, key, verdict):
    worker = php(ENCODED_COUNTER % (key, key, other))
    assert explore(worker, check=serializable, pauses=0).verdict == verdict


@pytest.mark.needs("virtual-time")
def test_a_retry_may_put_another_seeded_token_beside_an_encoded_timestamp(php):
    worker = php("""
        do {
            $redis->watch("n");
            $count = json_decode(base64_decode($redis->get("n") ?: ""))[0] ?? 0;
            $fields = [$count + 1, sprintf("%.6F", microtime(true)), random_int(10**17, 10**18)];
        } while (!$redis->multi()->set("n", base64_encode(json_encode($fields)))->exec());
    """)
    assert_holds(worker, check=serializable, pauses=0)


def test_binary_data_with_a_token_in_it_cannot_pass(php):
    worker = php("""
        $count = unpack("J", $redis->get("n") ?: pack("J", 0))[1];
        $redis->set("n", pack("J", $count + 1) . random_bytes(16));
    """)
    assert explore(worker, check=serializable, pauses=0).cause.reason == Reason.OPAQUE_VALUE


UUID = '$uuid = vsprintf("%s%s-%s-%s-%s-%s%s%s", str_split(bin2hex(random_bytes(16)), 4));'


def test_a_uuid_stays_the_same_in_different_binary_values(php):
    """BullMQ sends its lock's token to two scripts, each time inside MessagePack."""
    code = r"""
        $redis->eval("redis.call('SET', KEYS[1], ARGV[1]:sub(3))", [$name, "\x91\x01$uuid"], 1);
        $redis->incr("n");
        $release = "if redis.call('GET', KEYS[1]) == ARGV[1]:sub(3) then
            redis.call('DEL', KEYS[1]) end";
        $redis->eval($release, [$name, "\x92\x01$uuid"], 1);
    """

    def locks_are_released(lab):
        return "a lock was left" if lab.redis.exists("A", "B") else None

    assert_holds(php(UUID + code, seed=None), check=locks_are_released, pauses=0)


def test_a_lost_update_beside_a_uuid_in_binary_data_is_found(php):
    code = """
        $count = unpack("J", $redis->get("n") ?: pack("J", 0))[1];
        $redis->set("n", pack("J", $count + 1) . "\\xd9$uuid");
    """
    assert explore(php(UUID + code, seed=None), check=serializable, pauses=0).verdict == "violated"


def test_a_binary_value_can_be_ignored(php):
    worker = php('$redis->incr("n"); $redis->set("blob", pack("J", 7) . random_bytes(16));')
    assert_holds(worker, check=serializable.ignoring("blob"), pauses=0)
