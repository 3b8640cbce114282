"""Two workers compete for the last of two export slots."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

KEY = "semaphore:exports"
FAR_FUTURE = 10**11
WITHOUT_FUNNEL = ("python", "php", "symfony", "django")


def setup_table(lab):
    lab.sql(f"INSERT INTO semaphore_slots VALUES ('exports', 1, 'C', {FAR_FUTURE})")
    lab.sql("INSERT INTO semaphore_slots (name, slot) VALUES ('exports', 2)")


def setup_redis(lab):
    lab.redis.zadd(KEY, {"C": FAR_FUTURE, "expired": 1})


def acquire(worker):
    return "admitted" if worker.call("acquire_slot", worker.db, "exports", worker.name) else "full"


def acquire_in_redis(worker):
    acquired = worker.call("acquire_redis_slot", worker.redis, "exports", worker.name)
    return "admitted" if acquired else "full"


def check_then_take(worker):
    if not worker.sql("SELECT slot FROM semaphore_slots WHERE holder = ''"):
        return "full"
    worker.sql(f"UPDATE semaphore_slots SET holder = '{worker.name}' WHERE slot = 2")
    return "admitted"


def count_then_add(worker):
    if worker.redis.zcount(KEY, int(worker.lab.now), "+inf") >= 2:
        return "full"
    worker.redis.zadd(KEY, {worker.name: FAR_FUTURE})
    return "admitted"


def check(lab):
    admitted = list(lab.results.values()).count("admitted")
    assert admitted == 1, f"{admitted} workers were admitted to the last free slot."
    return "One worker gets the last slot, and the other has to retry later."


def renew_and_release(functions, worker):
    """One process acts for two holders, of which only one can have the free slot."""
    store = worker.db if functions == "slot" else worker.redis

    def call(verb, holder):
        return worker.call(f"{verb}_{functions}", store, "exports", holder)

    replies = [call("acquire", "first"), call("acquire", "first")]
    for holder in ("second", "first"):
        call("release", holder)
        replies.append(call("acquire", "second"))
    return replies


def check_handover(lab):
    # After a crash, the retry starts from whatever the first attempt left.
    assert lab.crashed or lab.results["A"] == [True, True, False, True], lab.results
    return "The holder renews its slot, and only its own release frees it."


def export_in_funnel(worker):
    def export():
        worker.effect("Start")
        worker.effect("Finish")

    while not worker.call("run_in_slot", "exports", export):
        worker.sleep(15)


def check_funnel(lab):
    assert lab.effects.count("Finish") >= 2, "An export was dropped."
    # Known limitation: a pause that outlasts the TTL admits another worker.
    if not (lab.paused or lab.crashed):
        assert lab.effects == ["Start", "Finish"] * 2, "Two exports shared the last slot."
    assert lab.redis.keys("slots:*") == ["slots:exports:1"], "A slot was never released."
    return "The exports take turns in the last slot."


handover = partial(Case, check=check_handover, workers="A", wrap_in_transaction=False)
CASES = [
    Case(
        "table",
        acquire,
        check,
        setup_table,
        naive=check_then_take,
        variant="table",
        symmetric=True,
        timeline_steps=2,
    ),
    Case(
        "redis",
        acquire_in_redis,
        check,
        setup_redis,
        naive=count_then_add,
        variant="redis",
        symmetric=True,
        constants={"SLOTS": 2},
        languages=WITHOUT_FUNNEL,
        wrap_in_transaction=False,
    ),
    handover(
        "table handover", partial(renew_and_release, "slot"), setup=setup_table, variant="table"
    ),
    handover(
        "redis handover",
        partial(renew_and_release, "redis_slot"),
        setup=setup_redis,
        variant="redis",
        constants={"SLOTS": 2},
        languages=WITHOUT_FUNNEL,
    ),
    Case(
        "funnel",
        export_in_funnel,
        check_funnel,
        lambda lab: lab.redis.set("slots:exports:1", "C"),
        variant="redis",
        symmetric=True,
        constants={"SLOTS": 2},
        languages=("laravel",),
        expire=lambda lab: lab.advance(601),
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    Mutant("python", "FOR UPDATE", "", "postgresql"),
    Mutant("php", "$isOurs || ", ""),
    Mutant("php", ">= slots", "> slots"),
    Mutant(
        "php",
        "SET expires_at = 0 WHERE name = ? AND holder = ?",
        "SET expires_at = 0 WHERE name = ? AND holder <> ?",
        case="table handover",
    ),
    Mutant(
        "php",
        "redis.call('ZREM', KEYS[1], ARGV[1])",
        "redis.call('DEL', KEYS[1])",
        case="redis handover",
    ),
    Mutant("laravel", "limit(SLOTS)", "limit(SLOTS + 1)"),
    Mutant("laravel", "->lockForUpdate()", "", "mysql"),
    Mutant("laravel", "fn () => false", "fn () => true"),
]
