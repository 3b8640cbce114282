"""The pull requests of the code review quiz: six to open the course and six to close it.

Both rounds cover similar topics with different code, so learners cannot answer from memory.
Each round has three safe and three unsafe pull requests, so a fixed answer scores three at best.
The tests run a model of each one through the checker to confirm its label.
"""

import difflib
from dataclasses import dataclass, replace

from lockcourse.bugs.case import Case
from lockcourse.bugs.catalogue import named


@dataclass(frozen=True)
class Step:
    """What one worker does before the next takes over, in a failing schedule.

    Attributes:
        worker: "A" or "B".
        text: whole sentences, which name the worker.
        line: the line of the decisive command, or None for a pause, a crash or other code.
    """

    worker: str
    text: str
    line: int | None


@dataclass(frozen=True, kw_only=True)
class Snippet:
    """A pull request and its review.

    Attributes:
        title: also the key of a saved answer, so titles in the opening round must not change.
        requirement: the one property that the learner is asked to judge.
        concept: the standard name of the bug, or of the pattern if the code is safe.
        reason: why the requirement is or is not met. Backticks mark code, here and in `fix`.
        fix: what to change; empty if the code is safe.
        faulty_lines: the lines, counted from 1, that a reviewer may blame for the bug. A race
            between a read and a write has several.
        chapter: where the course explains it.
        related_case: a catalogue case with the bug that this code has or avoids.
        key: in a practice round, the key of a saved answer. Both languages share it.
        schedule: in a practice round, how unsafe code fails.
        fixed_code: in a practice round, unsafe code after its fix.
    """

    title: str
    requirement: str
    language: str
    code: str
    concept: str
    reason: str
    fix: str = ""
    faulty_lines: tuple[int, ...] = ()
    chapter: str
    related_case: str
    key: str = ""
    schedule: tuple[Step, ...] = ()
    fixed_code: str = ""

    @property
    def safe(self) -> bool:
        return not self.fix

    @property
    def statements(self) -> dict[int, str]:
        """The lines that a learner can blame, by number: all but comments and closing brackets."""
        lines = enumerate(map(str.strip, self.code.splitlines()), 1)
        return {
            number: line
            for number, line in lines
            if line.strip("});") and not line.startswith(("//", "#"))
        }

    @property
    def diff(self) -> list[str]:
        """The fix, as lines that start with "-", "+" or a space; empty without `fixed_code`."""
        if not self.fixed_code:
            return []
        old, new = self.code.splitlines(), self.fixed_code.splitlines()
        # Every fix is a single hunk, which follows three lines of headers.
        return list(difflib.unified_diff(old, new, n=2, lineterm=""))[3:]

    @property
    def case(self) -> Case:
        return named(self.related_case)


OPENING = (
    Snippet(
        title="Ship an order",
        requirement="A crash must not block the order forever.",
        language="PHP",
        code="""\
$lock = Cache::lock('lock:order:42');  // Laravel, Redis driver
if ($lock->get()) {
    ship($order);
    $lock->release();
}""",
        concept="lock without a TTL",
        reason="Without a second argument, `Cache::lock()` creates a Redis key that never expires. "
        "If `ship()` throws or the process dies, no worker can acquire the lock again.",
        fix="Pass a TTL in seconds as the second argument, and release in a `finally` block. That "
        "meets this requirement, but to ship only once, `ship()` also needs an idempotency key.",
        faulty_lines=(1,),
        chapter="01",
        related_case="no-expiry",
    ),
    Snippet(
        title="Book a seat",
        requirement="A seat must never be booked twice.",
        language="PHP",
        code="""\
// bookings.seat_id has a unique index. The lock expires after 2 s.
Cache::lock("lock:seat:$seatId", 2)->block(5, function () use ($seatId, $userId) {
    if (Booking::where('seat_id', $seatId)->doesntExist()) {
        Booking::create(['seat_id' => $seatId, 'user_id' => $userId]);
    }
});""",
        concept="unique constraint",
        reason="The lock can expire between the check and the insert, but the unique index then "
        "rejects the second booking with an exception. The lock only makes that rare.",
        chapter="05",
        related_case="look-then-insert",
    ),
    Snippet(
        title="Sell the last item",
        requirement="The shop must not sell more than it has in stock.",
        language="PHP",
        code="""\
$rows = $db->exec('UPDATE products SET stock = stock - 1 WHERE id = 1 AND stock >= 1');
return $rows === 1 ? 'sold' : 'sold out';""",
        concept="conditional update",
        reason="The database checks and decrements the stock in one atomic statement. The second "
        "buyer's update affects no rows, and the code reports that. It needs no Redis lock.",
        chapter="05",
        related_case="look-then-sell",
    ),
    Snippet(
        title="Spend store credit",
        requirement="Every purchase must be deducted from the credit.",
        language="PHP",
        code="""\
DB::transaction(function () use ($id, $price) {  // Laravel, MySQL
    $customer = Customer::findOrFail($id);
    abort_if($customer->credit < $price, 402);
    $customer->credit -= $price;
    $customer->save();
});""",
        concept="lost update",
        reason="Two requests can both read a credit of 100, because a plain read locks nothing, "
        "even in a transaction. `save()` writes the value that PHP computed, so two purchases "
        "of 30 leave 70.",
        fix="Read the customer with `lockForUpdate()`, or subtract the price in a conditional "
        "`UPDATE`.",
        faulty_lines=(2, 4, 5),
        chapter="05",
        related_case="transaction-without-a-lock",
    ),
    Snippet(
        title="Retry a card payment",
        requirement="The retries must not charge the card twice.",
        language="Python",
        code="""\
# The provider makes at most one charge per idempotency key.
for attempt in range(3):
    try:
        return provider.charge(order.total, idempotency_key=f"order-{order.id}")
    except TimeoutError:
        time.sleep(1)
raise PaymentPending(order.id)""",
        concept="idempotency key",
        reason="A charge that timed out may have succeeded. But every attempt sends the same key, "
        "so the provider returns the first result instead of charging again.",
        chapter="07",
        related_case="a-new-key-for-each-try",
    ),
    Snippet(
        title="Release a lock",
        requirement="A worker must never delete another worker's lock.",
        language="PHP",
        code="""\
$token = bin2hex(random_bytes(16));
if ($redis->set('lock:stock', $token, ['nx', 'ex' => 10])) {
    recountStock();
    if ($redis->get('lock:stock') === $token) {
        $redis->del('lock:stock');
    }
}""",
        concept="check-then-act race on release",
        reason="The lock can expire between `GET` and `DEL`. If another worker acquires it in "
        "that gap, `DEL` removes the new owner's lock.",
        fix="Compare and delete atomically, in a Lua script.",
        faulty_lines=(4, 5),
        chapter="02",
        related_case="check-then-delete",
    ),
)

CLOSING = (
    Snippet(
        title="Redeem a coupon",
        requirement="A coupon must be redeemed at most once.",
        language="PHP",
        code="""\
$update = $db->prepare('UPDATE coupons SET used = 1 WHERE code = ? AND used = 0');
$update->execute([$code]);
return $update->rowCount() === 1 ? 'redeemed' : 'rejected';""",
        concept="conditional update (compare-and-set)",
        reason="Only one request can change `used` from 0 to 1. Every other request, concurrent "
        "or later, affects no rows and is rejected.",
        chapter="05",
        related_case="refused-and-sold",
    ),
    Snippet(
        title="Build the nightly report",
        requirement="A crash must not block the report forever.",
        language="PHP",
        code="""\
if ($redis->setnx('lock:report', $token)) {
    $redis->expire('lock:report', 600);
    buildReport();
    releaseLock($redis, 'lock:report', $token);
}""",
        concept="non-atomic acquire",
        reason="If the process dies between `SETNX` and `EXPIRE`, the key has no TTL. The report "
        "is then skipped every night until an operator deletes the key.",
        fix="Set the key and its TTL in one command, with `SET ... NX EX 600`.",
        faulty_lines=(1, 2),
        chapter="01",
        related_case="take-then-expire",
    ),
    Snippet(
        title="Update the price list",
        requirement="No price change may be lost.",
        language="PHP",
        code="""\
$lock = $factory->createLock('prices', 30);  // Symfony, Redis store, 30 s TTL
$lock->acquire(blocking: true);
$prices = $storage->read('prices.json');
$storage->write('prices.json', applyChanges($prices));
$lock->release();""",
        concept="lost update after lease expiry",
        reason="If `applyChanges()` or the upload stalls for more than 30 seconds, another worker "
        "can save new prices. The storage knows nothing about the lock, so it then accepts the "
        "first worker's outdated file.",
        fix="Use a conditional write that fails if the file has changed since it was read, or "
        "move the prices into database rows.",
        faulty_lines=(3, 4),
        chapter="03",
        related_case="late-write",
    ),
    Snippet(
        title="Release the import lock",
        requirement="A worker must never delete another worker's lock.",
        language="Python",
        code='''\
r.eval("""if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("DEL", KEYS[1])
end""", 1, "lock:import", token)  # token is unique to this acquisition''',
        concept="atomic compare-and-delete",
        reason="Redis runs no other command during a script, so the owner cannot change between "
        "the comparison and the delete. A worker whose lease has expired deletes nothing.",
        chapter="02",
        related_case="getdel-then-compare",
    ),
    Snippet(
        title="Pay a supplier",
        requirement="An invoice must be paid at most once.",
        language="PHP",
        code="""\
// The bank makes at most one payment per idempotency key.
retry(3, function () use ($bank, $invoice) {  // Laravel: up to 3 attempts if it throws
    $key = Str::uuid();
    $payment = $bank->pay($invoice, idempotencyKey: $key);
    $invoice->update(['payment_id' => $payment->id]);
});""",
        concept="new idempotency key on every retry",
        reason="`Str::uuid()` runs again for each attempt. If the bank pays but its reply is "
        "lost, the retry has a different key, so the bank treats it as a new payment.",
        fix="Derive the key from the invoice ID, so that every attempt sends the same key.",
        faulty_lines=(3, 4),
        chapter="07",
        related_case="a-new-key-for-each-try",
    ),
    Snippet(
        title="Grant a welcome credit",
        requirement="A customer must receive the credit at most once.",
        language="PHP",
        code="""\
DB::transaction(function () use ($id) {  // Laravel, MySQL
    $customer = Customer::lockForUpdate()->findOrFail($id);
    if (!$customer->welcomed) {
        $customer->credit += 10;
        $customer->welcomed = true;
        $customer->save();
    }
});""",
        concept="pessimistic locking",
        reason="`lockForUpdate()` makes a second request wait until the first commits, and then "
        "read the new row. The flag and the credit are saved together, so a later duplicate "
        "changes nothing either.",
        chapter="05",
        related_case="waited-and-did-it-again",
    ),
)

#: Each pull request of the closing round in its other language. The faulty lines keep their
#: numbers, so that a class which uses both languages can share the trainer's answer key.
_TRANSLATIONS = {
    "Redeem a coupon": """\
update = "UPDATE coupons SET used = 1 WHERE code = %s AND used = 0"
cursor.execute(update, [code])  # autocommit is on
return "redeemed" if cursor.rowcount == 1 else "rejected"
""",
    "Build the nightly report": """\
if r.setnx("lock:report", token):
    r.expire("lock:report", 600)
    build_report()
    release_lock(r, "lock:report", token)
""",
    "Update the price list": """\
lock = r.lock("prices", timeout=30)  # redis-py, 30 s TTL
lock.acquire(blocking=True)
prices = storage.read("prices.json")
storage.write("prices.json", apply_changes(prices))
lock.release()
""",
    "Release the import lock": """\
$redis->eval('if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("DEL", KEYS[1])
end', ['lock:import', $token], 1);  // $token is unique to this acquisition
""",
    "Pay a supplier": """\
@retry(stop=stop_after_attempt(3))  # up to 3 attempts if it raises
def pay(invoice):  # The bank makes at most one payment per idempotency key.
    key = str(uuid4())
    payment = bank.pay(invoice, idempotency_key=key)
    invoice.mark_paid(payment.id)
""",
    "Grant a welcome credit": """\
with transaction.atomic():  # Django, MySQL
    customer = Customer.objects.select_for_update().get(pk=customer_id)
    if not customer.welcomed:
        customer.credit += 10
        customer.welcomed = True
        customer.save()
""",
}
#: The PHP functions that the explanations mention, and their names in the translations.
_PYTHON_NAMES = {
    "applyChanges": "apply_changes",
    "Str::uuid": "uuid4",
    "lockForUpdate": "select_for_update",
}


def closing_round(language: str) -> tuple[Snippet, ...]:
    """Return `CLOSING` with all of its code in one language, "Python" or "PHP"."""
    return tuple(_translated(snippet, language) for snippet in CLOSING)


def _translated(snippet: Snippet, language: str) -> Snippet:
    if snippet.language == language:
        return snippet
    code, reason = _TRANSLATIONS[snippet.title].rstrip(), snippet.reason
    for php, python in _PYTHON_NAMES.items():
        reason = reason.replace(php, python)
    return replace(snippet, language=language, code=code, reason=reason)


#: No longer asked, but readers have saved answers to them, which chapter 10b scores and explains.
RETIRED = (
    Snippet(
        title="Edit a page",
        requirement="No edit may be lost.",
        language="Python",
        code="""\
with r.lock("lock:page:1", timeout=10):  # redis-py; expires after 10 s
    text = read_page(1)
    write_page(1, change(text))""",
        concept="stale write after lease expiry",
        reason="If worker A pauses for more than 10 seconds after reading, worker B acquires the "
        "lock and saves its edit. A then resumes and overwrites that edit.",
        fix="Use optimistic locking: store a version number with the page, and make the write "
        "conditional on the version that was read.",
        chapter="03",
        related_case="late-write",
    ),
    Snippet(
        title="Charge an order",
        requirement="An order must be charged at most once.",
        language="Python",
        code="""\
for attempt in range(2):
    try:  # autocommit is on; order_id has no unique index
        return db.execute("INSERT INTO charges (order_id) VALUES (42)")
    except OperationalError:  # timed out
        db.reconnect()""",
        concept="non-idempotent retry",
        reason="A timeout does not mean that the insert failed. If it committed and only the "
        "reply was lost, the retry inserts a second charge.",
        fix="Add a unique constraint on `order_id`, and treat a duplicate-key error as success.",
        chapter="07",
        related_case="retry-charges-again",
    ),
    Snippet(
        title="Charge an order, with a lock",
        requirement="An order must be charged at most once.",
        language="Python",
        code="""\
# Runs when the customer clicks "Pay".
if r.set("lock:order:42", token, nx=True, ex=60):  # only if free; expires after 60 s
    charge_card(order.card, order.total)
    release("lock:order:42", token)  # atomically deletes our own lock only""",
        concept="missing idempotency key",
        reason="The lock only rejects requests that overlap. A duplicate that arrives after the "
        "release acquires the lock and charges the card again.",
        fix="Send the payment provider an idempotency key that identifies this order's payment, "
        "and record that the order is paid.",
        chapter="07",
        related_case="locked-and-charged-twice",
    ),
)
