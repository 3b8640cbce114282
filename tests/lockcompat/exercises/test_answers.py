"""A range of correct and incorrect answers to the exercises in the released notebooks.

Only the grade is checked here. Each notebook's own test module checks the feedback.
"""

import contextlib
import sqlite3

import pytest
import redis

from labkit import exercises
from locklab.faults.cases.renewal_threads import RenewalThread
from locklab.faults.cases.transactions import patiently
from locklab.locks import Acquired, FencedLease, OwnerCheckedRenewal
from locklab.stores import ServiceTimeout

pytestmark = pytest.mark.slow

COMPARE_AND_DELETE = """if redis.call('GET', KEYS[1]) == ARGV[1] then
return redis.call('DEL', KEYS[1]) end return 0"""
COMPARE_AND_RENEW = """if redis.call('GET', KEYS[1]) == ARGV[1] then
return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0"""
RIGHT, WRONG = True, False
ANSWERS = []


def answer(mark, solved, make=lambda worker: worker):
    """Adds an answer to an exercise."""

    def add(worker):
        name = f"{mark.__module__.rpartition('.')[2]}-{mark.__name__}-{worker.__name__}"
        ANSWERS.append(pytest.param(mark, make(worker), solved, id=name))
        return worker

    return add


# -- 00: fix the lost update without a lock -------------------------------------------------------

nb00 = exercises.nb00


@answer(nb00.repair_it, RIGHT)
def in_a_script(me):
    script = "redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]) - 30)"
    me.redis.eval(script, 1, "balance")
    return True


@answer(nb00.repair_it, RIGHT)
def returns_the_balance(me):
    return me.redis.decrby("balance", 30)


@answer(nb00.repair_it, RIGHT)
def watches(me):
    with me.redis.pipeline() as pipe:
        while True:
            try:
                pipe.watch("balance")
                balance = int(pipe.get("balance"))
                pipe.multi()
                pipe.set("balance", balance - 30)
                pipe.execute()
                return True
            except redis.WatchError:
                continue


@answer(nb00.repair_it, WRONG)
def reads_before_the_transaction(me):
    with me.redis.pipeline(transaction=True) as pipe:
        balance = int(me.redis.get("balance"))
        pipe.set("balance", balance - 30)
        pipe.execute()
    return True


@answer(nb00.repair_it, WRONG)
def takes_it_out_and_puts_it_back(me):
    balance = int(me.redis.getset("balance", 0))
    me.redis.set("balance", balance - 30)
    return True


@answer(nb00.repair_it, WRONG)
def writes_what_should_be_left(me):
    me.redis.set("balance", 40)
    return True


@answer(nb00.repair_it, WRONG)
def only_says_so(me):
    return True


@answer(nb00.repair_it, WRONG)
def calls_what_does_not_exist(me):
    me.redis.decrease("balance", 30)
    return True


# -- 01: one statement ----------------------------------------------------------------------------

nb01 = exercises.nb01
GUARDED = "UPDATE account SET balance = balance - 30 WHERE id = 1 AND balance >= 30"
READ = "SELECT balance FROM account WHERE id = 1"
WRITE = "UPDATE account SET balance = ? WHERE id = 1"


@answer(nb01.one_statement, RIGHT)
def asks_for_the_changed_row(me):
    return me.shared.db.execute(f"{GUARDED} RETURNING balance").value is not None


@answer(nb01.one_statement, RIGHT)
def begins_as_a_writer(me):
    patiently_on(me.shared.db, me, "BEGIN IMMEDIATE")
    balance = me.shared.db.execute(READ).value
    if balance >= 30:
        me.shared.db.execute(WRITE, balance - 30)
    me.shared.db.execute("COMMIT")
    return balance >= 30


def patiently_on(db, me, statement):
    while True:
        try:
            return db.execute(statement)
        except sqlite3.OperationalError:
            me.sleep(0.01)


@answer(nb01.one_statement, RIGHT)
def compares_what_it_has_read(me):
    for _ in range(3):
        balance = me.shared.db.execute(READ).value
        if balance < 30:
            return False
        if me.shared.db.execute(f"{WRITE} AND balance = ?", balance - 30, balance).rowcount:
            return True
    return False


@answer(nb01.one_statement, WRONG)
def refuses_the_last_30(me):
    return me.shared.db.execute(GUARDED.replace(">=", ">")).rowcount == 1


@answer(nb01.one_statement, WRONG)
def takes_from_every_account(me):
    return me.shared.db.execute(GUARDED.replace("id = 1 AND", "")).rowcount > 0


@answer(nb01.one_statement, WRONG)
def looks_afterwards(me):
    me.shared.db.execute(GUARDED.partition(" AND")[0])
    return me.shared.db.execute(READ).value >= 0


@answer(nb01.one_statement, WRONG)
def changes_the_row_in_any_case(me):
    new = "CASE WHEN balance >= 30 THEN balance - 30 ELSE balance END"
    return me.shared.db.execute(f"UPDATE account SET balance = {new} WHERE id = 1").rowcount == 1


@answer(nb01.one_statement, WRONG)
def takes_a_lock_in_redis(me):
    if not me.redis.set("lock", me.token(), nx=True, px=100):
        return False
    balance = me.shared.db.execute(READ).value
    if balance >= 30:
        me.shared.db.execute(WRITE, balance - 30)
    me.redis.delete("lock")
    return balance >= 30


# -- 01: expiry after a crash; retries ------------------------------------------------------------


def work(me):
    with me.critical_section():
        me.redis.decrby("balance", 30)


@answer(nb01.repair_it, RIGHT)
def takes_the_lock_of_redis_py(me):
    lock = me.redis.lock("lock", timeout=10, blocking=False)
    if lock.acquire():
        work(me)
        lock.release()


@answer(nb01.repair_it, RIGHT)
def waits_in_a_with_block(me):
    with me.redis.lock("lock", timeout=10):
        work(me)


@answer(nb01.repair_it, RIGHT)
def in_one_transaction(me):
    pipe = me.redis.pipeline()
    pipe.setnx("lock", me.name)
    pipe.expire("lock", 10)
    if pipe.execute()[0]:
        work(me)
        me.redis.delete("lock")


@answer(nb01.repair_it, WRONG)
def tries_and_finally(me):
    if me.redis.setnx("lock", me.name):
        try:
            me.redis.expire("lock", 10)
            work(me)
        finally:
            me.redis.delete("lock")


@answer(nb01.repair_it, WRONG)
def looks_and_sets_with_an_end(me):
    if not me.redis.exists("lock"):
        me.redis.setex("lock", 10, me.name)
        work(me)
        me.redis.delete("lock")


@answer(nb01.repair_it, WRONG)
def gives_an_end_first(me):
    me.redis.expire("lock", 10)
    if me.redis.setnx("lock", me.name):
        work(me)
        me.redis.delete("lock")


@answer(nb01.repair_it, WRONG)
def never_gives_it_back(me):
    if me.redis.set("lock", me.name, nx=True, ex=10):
        work(me)


@answer(nb01.repair_it, WRONG)
def needs_no_lock(me):
    work(me)


def patient(take):
    """Asks three times, 60 ms apart."""

    def worker(me):
        for _ in range(3):
            if take(me):
                work(me)
                me.redis.delete("lock")
                return "done"
            me.sleep(0.06)
        return "gave up"

    return worker


@answer(nb01.be_patient, RIGHT, patient)
def sets_the_end_once(me):
    return me.redis.set("lock", me.name, nx=True, px=100)


@answer(nb01.be_patient, RIGHT, patient)
def gives_an_end_only_to_what_has_none(me):
    won = me.redis.set("lock", me.name, nx=True, px=100)
    me.redis.pexpire("lock", 100, nx=True)
    return won


@answer(nb01.be_patient, WRONG, patient)
def goes_in_before_it_has_ended(me):
    return me.redis.set("lock", me.name, nx=True, px=100) or me.redis.pttl("lock") < 50


# -- 02: renewal; retrying after a timeout --------------------------------------------------------

nb02 = exercises.nb02


def renewed(renew):
    """Works for 160 ms, and renews its lease of 100 ms half-way."""

    def worker(me):
        token = me.token()
        if not me.redis.set("lock", token, nx=True, px=100):
            return False
        with me.critical_section():
            me.work(0.08)
            if renew(me, token) is False:
                return False
            me.work(0.08)
        me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
        return True

    return worker


@answer(nb02.renew_it, RIGHT, renewed)
def renews_in_a_script(me, token):
    return bool(me.redis.eval(COMPARE_AND_RENEW, 1, "lock", token, 100))


@answer(nb02.renew_it, WRONG, renewed)
def ignores_the_answer(me, token):
    me.redis.eval(COMPARE_AND_RENEW, 1, "lock", token, 100)


@answer(nb02.renew_it, WRONG, renewed)
def renews_for_a_second(me, token):
    return bool(me.redis.eval(COMPARE_AND_RENEW, 1, "lock", token, 1000))


@answer(nb02.renew_it, WRONG, renewed)
def overwrites_it(me, token):
    return bool(me.redis.set("lock", token, xx=True, px=100))


def asking(take):
    """Goes in if `take` says True, and otherwise returns what it says."""

    def worker(me):
        token = me.token()
        taken = take(me, token)
        if taken is True:
            work(me)
            me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
        return taken

    return worker


@answer(nb02.ask_again, RIGHT, asking)
def looks_after_a_silence(me, token):
    try:
        return bool(me.redis.set("lock", token, nx=True, px=100))
    except redis.TimeoutError:
        return me.redis.get("lock") == token


@answer(nb02.ask_again, WRONG, asking)
def presumes_that_it_has_the_lock(me, token):
    try:
        return bool(me.redis.set("lock", token, nx=True, px=100))
    except redis.TimeoutError:
        return True


@answer(nb02.ask_again, WRONG, asking)
def deletes_and_asks_again(me, token):
    try:
        return bool(me.redis.set("lock", token, nx=True, px=100))
    except redis.TimeoutError:
        me.redis.delete("lock")
        return bool(me.redis.set("lock", token, nx=True, px=100))


# -- 04: reject the stale write -------------------------------------------------------------------

nb04 = exercises.nb04
SAVE = "UPDATE page SET text = ?, fence = ? WHERE id = 1"


@answer(nb04.refuse_the_late, RIGHT)
def smaller_numbers_only(db, text, number):
    return db.execute(f"{SAVE} AND fence < ?", text, number, number).rowcount == 1


@answer(nb04.refuse_the_late, RIGHT)
def the_same_number_too(db, text, number):
    return db.execute(f"{SAVE} AND fence <= ?", text, number, number).rowcount


@answer(nb04.refuse_the_late, RIGHT)
def puts_the_number_first(db, text, number):
    db.execute("UPDATE page SET fence = ? WHERE id = 1 AND fence < ?", number, number)
    return db.execute("UPDATE page SET text = ? WHERE id = 1 AND fence = ?", text, number).rowcount


@answer(nb04.refuse_the_late, WRONG)
def looks_at_the_number_first(db, text, number):
    if db.execute("SELECT fence FROM page").value > number:
        return False
    return db.execute(SAVE, text, number).rowcount == 1


@answer(nb04.refuse_the_late, WRONG)
def never_writes_the_number_down(db, text, number):
    return db.execute("UPDATE page SET text = ? WHERE fence < ?", text, number).rowcount == 1


@answer(nb04.refuse_the_late, WRONG)
def always_says_saved(db, text, number):
    db.execute(f"{SAVE} AND fence < ?", text, number, number)
    return True


@answer(nb04.refuse_the_late, WRONG)
def says_nothing(db, text, number):
    db.execute(f"{SAVE} AND fence < ?", text, number, number)


@answer(nb04.refuse_the_late, WRONG)
def expects_the_next_number(db, text, number):
    """Whoever had the number before may never have written."""
    return db.execute(f"{SAVE} AND fence = ? - 1", text, number, number).rowcount == 1


@answer(nb04.refuse_the_late, WRONG)
def compares_the_wrong_way(db, text, number):
    return db.execute(f"{SAVE} AND fence > ?", text, number, number).rowcount == 1


# -- 05: pay the voucher once ---------------------------------------------------------------------

nb05 = exercises.nb05


@answer(nb05.my_rule, RIGHT)
def catches_the_duplicate_key(me):
    try:
        me.shared.db.execute("INSERT INTO payout VALUES (7)")
    except sqlite3.IntegrityError:
        return "paid before"
    return "paid"


@answer(nb05.my_rule, RIGHT)
def inserts_if_there_is_none(me):
    insert = "INSERT INTO payout SELECT 7 WHERE NOT EXISTS (SELECT 1 FROM payout)"
    return "paid" if me.shared.db.execute(insert).rowcount else "paid before"


@answer(nb05.my_rule, WRONG)
def takes_any_result_for_true(me):
    update = "UPDATE voucher SET paid = 1 WHERE id = 7 AND paid = 0"
    return "paid" if me.shared.db.execute(update) else "paid before"


@answer(nb05.repair_it, WRONG)
def leaves_its_transaction_open_when_refused(me):
    patiently(me, "BEGIN IMMEDIATE")
    if me.shared.bank.execute("SELECT balance FROM account WHERE id = 1").value < 60:
        return "refused"
    me.shared.bank.execute("UPDATE account SET balance = balance - 60 WHERE id = 1")
    me.shared.bank.execute("UPDATE account SET balance = balance + 60 WHERE id = 2")
    me.shared.bank.execute("COMMIT")
    return "done"


@answer(nb05.my_rule, WRONG)
def replaces_the_payout(me):
    me.shared.db.execute("INSERT OR REPLACE INTO payout VALUES (7)")
    return "paid"


# -- 05b: concurrent withdrawals; 07: pay once ----------------------------------------------------

nb05b, nb07 = exercises.nb05b, exercises.nb07


@answer(nb05b.let_both_in, RIGHT)
def locks_the_whole_database(me):
    patiently(me, "BEGIN EXCLUSIVE")
    balance = me.shared.bank.execute("SELECT balance FROM account").value
    me.shared.bank.execute("UPDATE account SET balance = ?", balance - 30)
    me.shared.bank.execute("COMMIT")
    return "done"


@answer(nb05b.let_both_in, WRONG)
def swallows_the_error(me):
    try:
        patiently(me, "BEGIN")
        balance = patiently(me, "SELECT balance FROM account").value
        patiently(me, "UPDATE account SET balance = ?", balance - 30)
        patiently(me, "COMMIT")
    except sqlite3.OperationalError:
        pass
    return "done"


@answer(nb07.pay_once, RIGHT)
def asks_twice_with_the_key(me):
    for _ in range(2):
        try:
            me.shared.bank.send("pay 30", key="order 7")
            return "paid"
        except ServiceTimeout:
            continue
    return "unknown"


@answer(nb07.pay_once, WRONG)
def names_the_worker(me):
    me.shared.bank.send("pay 30", key=me.name)
    return "paid"


@answer(nb07.pay_once, WRONG)
def takes_no_answer_for_paid(me):
    with contextlib.suppress(ServiceTimeout):
        me.shared.bank.send("pay 30", key="order 7")
    return "paid"


@answer(nb07.pay_once, WRONG)
def takes_a_new_key(me):
    me.shared.bank.send("pay 30", key=me.token())
    return "paid"


# -- additional correct answers -------------------------------------------------------------------

nb03, nb06, nb08 = exercises.nb03, exercises.nb06, exercises.nb08


@answer(nb03.let_b_in, RIGHT)
def leaves_a_stack_of_things_to_do(me):
    lock = OwnerCheckedRenewal(me.redis, "lock", ttl_ms=100, token=me.token)
    got = lock.acquire()
    if not isinstance(got, Acquired):
        return "busy"
    with contextlib.ExitStack() as at_the_end:
        at_the_end.callback(lock.release, got.grant)
        at_the_end.callback(RenewalThread(lock, got.grant, daemon=False).stop)
        with me.critical_section():
            me.work(0.04)
            raise ValueError("no such account")


@answer(nb03.tidy_up, RIGHT)
def writes_both_steps_at_once(me):
    lock = FencedLease(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token)
    got = lock.acquire()
    if not isinstance(got, Acquired):
        return "busy"
    written = me.shared.steps.write(2, got.grant.fence)
    lock.release(got.grant)
    return "done" if written else "lost"


@answer(nb04.write_the_rule, RIGHT)
def compares_every_pair(writes):
    accepted = [one for one in writes if one.accepted]
    for place, late in enumerate(accepted):
        for early in accepted[:place]:
            if late.number < early.number:
                return f"{late.worker} is late"
            if late.number == early.number and late.worker != early.worker:
                return f"{late.worker} has the number of {early.worker}"


@answer(nb05b.hand_it_on, RIGHT)
def looks_at_the_clock_in_each_statement(me):
    for _ in range(3):
        now = round(me.now() * 1000)
        number = me.shared.bank.execute(
            "UPDATE report SET number = number + 1, ends = ? WHERE text IS NULL AND ends < ? "
            "RETURNING number",
            now + 100,
            now,
        ).value
        if number is not None:
            write = "UPDATE report SET text = ? WHERE number = ? AND text IS NULL"
            return "done" if me.shared.bank.execute(write, me.name, number).rowcount else "late"
        me.sleep(0.06)
    return "not my turn"


@answer(nb06.keep_working, RIGHT)
def does_the_mails_first(me):
    invoices = 0
    while job := me.redis.lpop("jobs"):
        if job == "mail":
            nb06.send_mail(me)
        else:
            invoices += 1
    for _ in range(invoices):
        while not me.redis.set("lock", me.token(), nx=True, px=100):
            me.sleep(0.02)
        nb06.write_invoice(me)
        me.redis.delete("lock")


@answer(nb06.diagnose, RIGHT)
def looks_at_one_sign_after_the_other(minute):
    nobody_gets_it = minute.acquired < 1
    if nobody_gets_it:
        return "no answer" if minute.no_answer > minute.busy else "holder is dead"
    return "too many" if minute.arrivals > 12 else "held too long"


@answer(nb07.on_call, RIGHT)
def asks_for_the_terms_one_by_one(bank, waited_ms):
    known = bank.keys and not (bank.keeps_ms is not None and bank.keeps_ms <= waited_ms)
    return "send again" if known else ("ask a person", "look up")[bool(bank.lookup)]


@answer(nb08.number_it, RIGHT)
def renews_before_it_writes(me):
    token = me.token()
    if not me.redis.set("lock", token, nx=True, px=100):
        return "busy"
    count = "UPDATE number SET last = last + 1 RETURNING last"
    number = me.shared.numbers.execute(count).value
    if not me.redis.eval(COMPARE_AND_RENEW, 1, "lock", token, 100):
        return "lost"
    accepted = me.shared.row.write(me.name, number)
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
    return "done" if accepted else "too late"


@pytest.mark.sample(12)
@pytest.mark.slow
@pytest.mark.parametrize(("mark", "worker", "solved"), ANSWERS)
def test_answers_are_graded_by_behavior(mark, worker, solved):
    found = mark(worker)
    assert found.solved == solved, found
