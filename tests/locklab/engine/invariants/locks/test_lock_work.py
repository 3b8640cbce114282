"""`correct_lock` checks the overlap itself, even where it damages no data."""

import random
import time
import uuid

import pytest
import redis

from locklab import LabkitError, correct_lock, correct_lock_fail_open, explore, replay, serializable
from locklab.drawing.story import Story
from locklab.engine.invariants.locks.findings import Flaw
from locklab.engine.model.verdict import Reason, Verdict
from locklab.stores import sqlite
from tests.generated_locks.generator import Program
from tests.locklab.engine.invariants.locks.workers import (
    RELEASE,
    acquire,
    correct,
    count,
    enter,
    fill,
    fill_with_time,
    nothing,
    release,
    send,
    unless_cached,
    wait,
)

pytestmark = pytest.mark.slow


def acquire_or_go_on(me):
    try:
        return acquire(me)
    except redis.RedisError:
        return True


BROKEN = {
    Flaw.IGNORED_REFUSAL: lambda work: correct(work, refused=work),
    Flaw.WORK_AFTER_WAIT: lambda work: correct(work, refused=work, acquire=wait),
    Flaw.WORK_AFTER_ERROR: lambda work: correct(work, acquire=acquire_or_go_on),
    Flaw.RELEASED_EARLY: lambda work: correct(nothing, after=work),
}


def check(worker, *risks, **options):
    return explore(worker, check=correct_lock.accepting(*risks), pauses=0, counting_s=0, **options)


def passes(worker, *risks, **options):
    result = check(worker, *risks, **options)
    assert result.verdict is Verdict.HOLDS, result
    return " ".join(str(result).split())


def flaw_in(worker, *risks, **options):
    result = check(worker, *risks, **options)
    assert result.counterexample, result
    return result.counterexample.reason.flaw


@pytest.mark.parametrize("work", [fill_with_time, enter])
def test_a_correct_lock_holds_around_any_work(work):
    assert "less than its TTL of 60 s" in passes(correct(work))


@pytest.mark.parametrize(
    ("flaw", "work"),
    [
        (Flaw.IGNORED_REFUSAL, fill),
        (Flaw.IGNORED_REFUSAL, enter),
        (Flaw.WORK_AFTER_WAIT, fill_with_time),
        (Flaw.WORK_AFTER_WAIT, send),
        (Flaw.WORK_AFTER_ERROR, fill_with_time),
        (Flaw.WORK_AFTER_ERROR, enter),
        (Flaw.RELEASED_EARLY, fill),
        (Flaw.RELEASED_EARLY, send),
    ],
)
def test_work_without_the_lock_is_a_violation_that_replays(flaw, work):
    found = check(worker := BROKEN[flaw](work)).counterexample
    assert found.reason.flaw is flaw
    assert replay(worker, found.schedule, check=correct_lock).broken == found.reason


def test_work_is_recognized_despite_times_and_random_values():
    def work(me):
        me.event("effect", key=f"sync {time.time()} {uuid.uuid4()}")

    def jittered(me):
        return acquire(me) or time.sleep(random.random()) or acquire(me)

    assert flaw_in(correct(work, refused=work, acquire=jittered)) is Flaw.WORK_AFTER_WAIT


def test_a_waiter_must_check_again():
    work = fill_with_time
    assert flaw_in(unless_cached(correct(work, acquire=wait))) is Flaw.NO_SECOND_CHECK
    text = passes(unless_cached(correct(unless_cached(work), acquire=wait)))
    assert "Under the lock GET report, SET report Outside it GET report" in text
    assert "waited, got the lock, and skipped the work" in text


def test_an_entry_that_is_stored_with_nx_is_no_second_lock():
    get_or_set = unless_cached(lambda me: me.redis.set("report", 1, nx=True, ex=600))
    worker = unless_cached(correct(lambda me: get_or_set(me) and me.redis.get("report")))
    assert "Lock k (TTL 60 s) Under the lock GET report, SET report" in passes(worker)


def test_a_marker_may_enclose_the_second_check():
    def work(me):
        with me.critical_section():
            unless_cached(fill)(me)

    passes(unless_cached(correct(work, acquire=wait)))


@pytest.mark.parametrize(
    "work", [lambda me: time.sleep(3), lambda me: print("built"), lambda me: me.redis.get("n")]
)
def test_reading_printing_or_sleeping_must_be_skipped_by_a_refused_worker(work):
    def setup(lab):
        lab.redis.set("n", 1)

    assert "only reads, prints or sleeps" in passes(correct(work), setup=setup)
    assert check(correct(work, refused=work), setup=setup).cause.reason is Reason.UNGUARDED_WORK
    assert check(correct(work, after=send), setup=setup).cause.reason is Reason.WORK_AFTER_RELEASE


@pytest.mark.parametrize("work", [nothing, lambda me: me.redis.smembers("pending")])
def test_without_visible_work_the_report_gives_the_marker(work):
    result = check(correct(work))
    assert result.cause.reason is Reason.LOCK_GUARDS_NOTHING
    assert "labkit: effect NAME" in str(result)


def test_work_on_both_sides_of_the_lock_hides_no_overlap():
    def page(number):
        return lambda me: me.redis.set(f"page:{number}", "x")

    def worker(refused):
        return lambda me: page(1)(me) and correct(page(2), refused)(me)

    assert check(worker(page(2))).cause.reason is Reason.UNGUARDED_WORK


def test_work_on_both_sides_of_the_lock_hides_no_missing_second_check():
    def page(number):
        return lambda me: me.redis.set(f"page:{number}", "x") and None

    def unless_built(worker):
        return lambda me: None if me.redis.get("page:2") else worker(me)

    def worker(work):
        return unless_built(correct(work, after=page(1), acquire=wait))

    assert flaw_in(worker(page(2))) is Flaw.NO_SECOND_CHECK
    passes(worker(unless_built(page(2))))


@pytest.mark.parametrize("risks", [(), ("stale-value:k",)])
def test_a_refused_worker_may_raise_that_it_is_busy_but_may_not_crash(risks):
    def busy(me):
        raise TimeoutError("The report is being built.")

    def worker(refused):
        return unless_cached(correct(unless_cached(fill), refused))

    passes(worker(busy), *risks)
    result = check(worker(lambda me: len(me.redis.get("report")) and None), *risks)
    assert result.verdict is Verdict.UNDECIDED
    assert "did not get k, and then failed (TypeError)" in str(result.cause)


def test_a_lock_that_is_left_to_expire_guards_what_a_refused_worker_skips():
    def worker(me):
        if acquire(me):
            fill(me)
        me.redis.incr("visits")

    assert "Under the lock SET report Outside it INCRBY visits" in passes(worker)
    ignoring = explore(lambda me: (acquire(me), fill(me)), check=correct_lock.on("k"), pauses=0)
    assert ignoring.counterexample.reason.flaw is Flaw.IGNORED_REFUSAL


def test_data_that_only_a_refused_worker_uses_is_left_out_and_listed():
    assert "Left out: skipped," in passes(correct(count, lambda me: me.redis.incr("skipped")))
    assert "Left out: n," in passes(correct(fill, count))
    assert check(correct(count, lambda me: me.redis.delete("n"))).counterexample


def test_a_record_of_each_attempt_is_undecided_until_it_is_ignored():
    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE runs (status TEXT)")

    def record(status):
        def insert(me):
            me.shared.db.execute(f"INSERT INTO runs VALUES ('{status}')")

        return insert

    worker = correct(count, record("skipped"), after=record("done"))
    assert check(worker, setup=setup).cause.retry_with == {"ignore": ("runs",)}
    ignoring = explore(worker, setup=setup, check=correct_lock.ignoring("runs"), pauses=0)
    assert ignoring.verdict is Verdict.HOLDS


def test_a_count_of_cache_misses_is_undecided_until_it_is_ignored():
    rebuild = correct(unless_cached(fill))
    worker = unless_cached(lambda me: me.redis.incr("misses") and rebuild(me))
    assert check(worker).cause.retry_with == {"ignore": ("misses",)}
    assert explore(worker, check=correct_lock.ignoring("misses"), pauses=0).verdict is Verdict.HOLDS


def test_a_time_in_an_unknown_format_is_no_damage_and_hides_none():
    def stamp(me):
        me.redis.set("report", time.strftime("as of %H:%M:%S", time.gmtime(time.time())))

    assert check(correct(stamp, acquire=wait)).cause.reason is Reason.FORMATTED_TIME
    damaging = BROKEN[Flaw.WORK_AFTER_WAIT](lambda me: stamp(me) or count(me))
    assert check(damaging, "work-after-wait:k").counterexample


def test_a_lock_in_a_hash_is_named_by_its_field():
    result = check(lambda me: me.redis.hsetnx("all", "k", 1) and me.redis.hdel("all", "k"))
    assert "left the field k of all without a TTL" in result.counterexample.reason
    assert "the field k of all (no TTL)" in str(result)


def test_the_timeline_draws_a_lock_whatever_its_name():
    trace = check(correct(fill, refused=fill)).counterexample.trace
    story = Story(trace, "*lock*")
    assert list(story.leases) == ["k"]
    first_steps = {marks[0].label[0][0] for marks in story.marks.values()}
    assert first_steps == {"acquires the lock", "tries the lock"}


def test_a_second_release_is_no_acquisition_that_can_time_out():
    worker = correct(count, after=lambda me: release(me) or send(me))
    assert 'follows the release: effect "sync"' in passes(worker)


def test_a_refused_workers_own_message_is_undecided():
    worker = correct(send, lambda me: me.event("effect", key="alert"))
    assert check(worker).cause.reason is Reason.WORK_WHEN_REFUSED


def test_a_refused_worker_may_not_claim_work_that_no_one_did():
    def worker(me):
        return correct(lambda me: me.event("effect", key=f"pay {me.name}"))(me) or "done"

    assert check(worker).verdict is not Verdict.HOLDS


def test_work_under_another_lock_is_not_described_as_unguarded():
    def worker(me):
        for key in "ab":
            if acquire(me, key):
                me.redis.set(f"report:{key}", "total")
                release(me, key)

    assert "worked without the lock" not in passes(worker)


def test_seeing_that_the_lock_is_free_is_not_holding_it():
    def worker(me):
        if me.name == "A":
            correct(fill)(me)
        elif not me.redis.exists("k"):
            fill(me)

    assert check(worker).cause.reason is Reason.UNGUARDED_WORK


def test_different_keys_without_damage_are_undecided():
    def slots(me):
        if slot := next((key for key in ("slot:a", "slot:b") if acquire(me, key)), None):
            fill(me)
            release(me, slot)

    def shared_then_own(me):
        correct(lambda me: me.redis.set("started", 1))(me)
        if acquire(me, me.name):
            fill(me)
            release(me, me.name)

    for worker in slots, shared_then_own:
        assert check(worker).cause.reason is Reason.DIFFERENT_LOCKS


@pytest.mark.parametrize("value", ["", 0])
def test_a_locks_value_may_be_empty_or_zero(value):
    def worker(me):
        if me.redis.set("k", value, nx=True, ex=60):
            fill(me)
            me.redis.delete("k")

    assert flaw_in(worker) is Flaw.FOREIGN_RELEASE
    passes(worker, "plain-release:k")


def test_without_a_lock_the_likely_keys_are_named():
    result = check(lambda me: me.redis.setnx("unique:7", 1) and fill(me))
    assert "unique:7 has no TTL and is not released" in str(result).splitlines()[0]


def test_a_repeat_by_the_next_holder_is_named_unless_the_receiver_discards_it():
    assert 'next holder repeats effect "sync"' in passes(correct(send))
    safe = correct(lambda me: me.event("effect", key="sync", idempotency_key="7"))
    assert "one-effect-per-key" not in passes(safe)


def test_an_unfinished_question_is_not_checked():
    result = check(correct(fill), states_max=5)
    assert str(result).count("not checked") == 5 and "  ok  " not in str(result)


@pytest.mark.parametrize("flaw", [Flaw.WORK_AFTER_WAIT, Flaw.WORK_AFTER_ERROR])
def test_an_accepted_risk_applies_to_its_key_and_excuses_no_damage(flaw):
    worker = unless_cached(BROKEN[flaw](unless_cached(lambda me: send(me) or fill(me))))
    failure = check(worker)
    risk = str(failure.counterexample.reason.acceptance)
    assert f".accepting('{risk}')" in str(failure)
    assert f'({risk}). So effect "sync" can happen twice.' in passes(worker, risk)
    assert flaw_in(worker, f"{risk}:other") is flaw
    assert flaw_in(BROKEN[Flaw.IGNORED_REFUSAL](send), risk) is Flaw.IGNORED_REFUSAL
    assert "n is 1 at the end" in check(BROKEN[flaw](count), risk).counterexample.reason


def test_an_accepted_plain_release_does_not_cover_a_refused_worker():
    def worker(me):
        if acquire(me):
            fill(me)
        me.redis.delete("k")

    assert flaw_in(worker, "plain-release:k") is Flaw.FOREIGN_RELEASE


def test_the_report_prints_the_option_for_serving_a_stale_value():
    def worker(me):
        value = me.redis.get("report") or "old"
        if value == "old":
            correct(unless_cached(fill))(me)
        return value

    assert ".accepting('stale-value:k')" in str(check(worker))


def test_an_accepted_stale_value_may_be_read_just_before_it_is_marked_as_fresh():
    def worker(me):
        value = me.redis.get("report")
        if not me.redis.get("fresh") and acquire(me):
            unless_cached(fill)(me)
            me.redis.setnx("fresh", 1)
            value = me.redis.get("report")
            release(me)
        return value or "old"

    assert check(worker).verdict is not Verdict.HOLDS
    passes(worker, "stale-value:k")


@pytest.mark.parametrize("risk", ["stale-value", "stale:k", ":k", None])
def test_a_bad_risk_is_refused_with_the_choices(risk):
    with pytest.raises(LabkitError, match="The risks are work-after-wait"):
        correct_lock.accepting(risk)
    with pytest.raises(LabkitError, match="Only correct_lock"):
        serializable.accepting(risk)


def drains_the_queue(me):
    me.redis.lrange("queue", 0, -1)
    count(me)
    me.redis.delete("queue")


def returns_one_of_two_jobs(me):
    jobs = me.redis.lpop("queue", 2)
    correct(count, lambda me: me.redis.rpush("queue", jobs[0]) and None)(me)


def returns_its_job_to_another_queue(me):
    job = me.redis.lpop("queue")
    correct(count, lambda me: me.redis.rpush("queue:typo", job) and None)(me)


def claims_its_own_payment(me):
    order = uuid.uuid5(uuid.NAMESPACE_OID, me.name)
    correct(lambda me: me.event("effect", key=f"pay {order}"))(me)
    return "paid"


def releases_inside_the_section(me):
    if acquire(me):
        with me.critical_section():
            release(me)
            fill(me)


def works_once_the_lock_is_free(me):
    acquire(me, "waiting")
    if not me.redis.exists("k"):
        fill(me)


def locks_only_a_cold_cache(me):
    (fill if me.redis.get("report") else correct(fill, refused=fill))(me)


def record(me):
    me.redis.hset("history", "last", "run")


def writes_a_page_under_the_other_lock(me):
    if acquire(me, "a"):
        me.redis.set("page:1", "x")
        is_held = acquire(me, "b")
        me.redis.set("page:2", "x")
        release(me, "a")
        if is_held:
            me.redis.set("page:2", "x")
            release(me, "b")


def falls_back_after_other_work(me):
    if acquire(me, "a"):
        me.redis.set("menu", "fresh")
        release(me, "a")
        correct(fill, lambda me: me.redis.psetex("report", 600_000, "total") and None)(me)


MUST_NOT_HOLD = {
    "similar work has another lock": writes_a_page_under_the_other_lock,
    "a second lock is refused": falls_back_after_other_work,
    "a new job is deleted": correct(drains_the_queue, lambda me: me.redis.rpush("queue", 5)),
    "a job is lost": returns_one_of_two_jobs,
    "a job is returned to another queue": returns_its_job_to_another_queue,
    "orders differ only by UUID": claims_its_own_payment,
    "a refused worker deletes data": correct(fill, lambda me: me.redis.delete("queue")),
    "refused workers lose an update": dict.fromkeys("ABC", correct(fill, count)),
    "released inside the section": releases_inside_the_section,
    "an unrelated SET NX": correct(fill, works_once_the_lock_is_free),
    "another command": correct(fill, lambda me: me.redis.psetex("report", 9000, "total")),
    "a history may be a ledger": correct(lambda me: fill(me) or record(me), record),
    "another path has no lock": locks_only_a_cold_cache,
    "a third worker has no lock": {"A": correct(send), "B": correct(send), "C": send},
}


@pytest.mark.parametrize("name", MUST_NOT_HOLD)
def test_the_allowances_for_a_refused_worker_hide_no_bug(name):
    def setup(lab):
        lab.redis.rpush("queue", 1, 2, 3, 4)

    bounds = {"pauses": 0, "counting_s": 0}
    result = explore(MUST_NOT_HOLD[name], setup=setup, check=correct_lock_fail_open, **bounds)
    assert result.verdict in (Verdict.VIOLATED, Verdict.UNDECIDED) and not result.error, result


@pytest.mark.parametrize("extra", [send, lambda me: 1 / 0], ids=["effect", "exception"])
def test_an_accepted_risk_covers_only_the_guarded_work(extra):
    rebuild = correct(fill, lambda me: fill(me) or extra(me), acquire=wait)
    result = check(lambda me: send(me) or rebuild(me), "work-after-wait:k")
    assert result.verdict is not Verdict.HOLDS and not result.error


def test_a_write_in_a_script_that_checks_the_owner_is_work():
    script = RELEASE.replace('"DEL", KEYS[1]', '"SET", KEYS[2], 1')
    worker = correct(lambda me: me.redis.eval(script, 2, "k", "report", me.name), acquire=wait)
    assert "Under the lock EVAL report" in passes(worker)
    assert flaw_in(unless_cached(worker)) is Flaw.NO_SECOND_CHECK


@pytest.mark.parametrize(
    "publish",
    [
        lambda me: me.redis.pipeline().publish("mail", "digest").execute() and None,
        lambda me: me.redis.eval("redis.call('publish', ARGV[1], ARGV[2])", 0, "mail", "digest"),
        lambda me: me.redis.publish("mail", "digest") or None,
    ],
)
def test_publishing_is_work(publish):
    assert flaw_in(correct(lambda me: publish(me) or fill(me), publish)) is Flaw.IGNORED_REFUSAL
    passes(correct(publish, lambda me: me.redis.publish("skips", "busy") or None))


def test_acquiring_a_second_lock_does_not_undo_a_refusal():
    mistake = Program("only_last_lock_counts", "set", "report").check().counterexample.reason
    assert (mistake.flaw, mistake.key) == (Flaw.IGNORED_REFUSAL, "lock:1")


def test_an_extra_call_before_the_lock_is_undecided():
    result = Program("works_before_lock", "fetch", "rates").check()
    assert "GET api/rates happened twice, but only once" in str(result.cause)
    assert "undecided  No work repeated" in str(result)


@pytest.mark.parametrize("name", ["audit", "jobs", "failures"])
def test_no_name_hides_a_write_that_is_repeated_or_follows_the_release(name):
    def store(me):
        me.redis.hset(name, "7", "done")

    def checks_too_early(me):
        if not me.redis.hget(name, "7"):
            correct(store)(me)

    def writes_too_late(me):
        if acquire(me):
            is_done = me.redis.hget(name, "7")
            release(me)
            if not is_done:
                store(me)

    for worker in checks_too_early, writes_too_late:
        result = check(worker)
        if name == "audit":
            assert Reason.LOG_OR_WORK in [doubt.reason for doubt in result.doubts]
        else:
            assert result.counterexample


def test_a_missing_second_check_that_damages_data_fails_its_own_question():
    result = check(unless_cached(correct(lambda me: count(me) or fill(me))))
    assert "did the work again: n is 2" in result.counterexample.reason
    assert "FAILED No work repeated" in " ".join(str(result).split())


def test_a_stored_duration_is_undecided_until_only_its_field_is_ignored():
    def work(me):
        started = time.time()
        fill(me)
        me.redis.hset("status", mapping={"state": "ok", "seconds": round(time.time() - started)})

    worker = correct(work, acquire=wait)
    doubt = check(worker).cause
    assert doubt.reason is Reason.STORED_DURATION
    assert doubt.retry_with == {"ignore": ("status.seconds",)}
    ignoring = explore(worker, check=correct_lock.ignoring("status.seconds"), pauses=0)
    assert ignoring.verdict is Verdict.HOLDS


def test_the_headline_has_the_shortest_ttl_under_which_the_holder_works():
    def extend(me):
        me.redis.eval(RELEASE.replace('"DEL", KEYS[1]', '"EXPIRE", KEYS[1], 300'), 1, "k", me.name)

    assert "its TTL of 60 s" in passes(correct(lambda me: count(me) or extend(me) or fill(me)))
    assert "its TTL of 300 s" in passes(correct(lambda me: extend(me) or fill(me)))


def test_a_release_that_never_matches_is_undecided():
    def worker(me):
        if acquire(me):
            fill(me)
            if me.redis.get("k") == object():
                me.redis.delete("k")

    assert "no holder's release succeeds" in check(worker).cause.problem
    assert "(kept-lock:k)" in passes(worker, accept="kept-lock:k")


@pytest.mark.parametrize("host, warns", [("Web-1.example.com", True), ("web-10", False)])
def test_a_key_with_the_host_name_protects_one_server_only(host, warns, monkeypatch):
    monkeypatch.setattr("platform.node", lambda: host)
    text = passes(lambda me: fill(me) if acquire(me, "web_1:feed") else None)
    assert ("one server only" in text) is warns


def test_a_key_for_each_task_is_named():
    result = check(lambda me: acquire(me, f"task:{me.name}") and fill(me))
    assert "A sets task:A, and B sets task:B. They must share one key." in str(result.cause)


def test_a_second_attempt_can_time_out_too():
    def retry(me):
        return acquire(me) or time.sleep(1) or acquire_or_go_on(me)

    assert flaw_in(correct(fill, acquire=retry)) is Flaw.WORK_AFTER_ERROR


def test_a_doubt_that_both_searches_raise_is_reported_once():
    result = Program("ignores_refusal", "push", "audit", "status").check()
    assert [doubt.reason for doubt in result.doubts] == [Reason.LOG_OR_WORK]
