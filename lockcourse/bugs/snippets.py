"""The pull requests of the code review quiz: six to open the course and six to close it.

Both rounds cover similar topics with different code, so learners cannot answer from memory.
The snippets are not executed. Each has a written review and names a related catalogue case.
"""

from __future__ import annotations

from dataclasses import dataclass

from lockcourse.bugs.case import Case
from lockcourse.bugs.catalogue import named


@dataclass(frozen=True, kw_only=True)
class Snippet:
    """A pull request and its review.

    Attributes:
        title: also the key of a saved answer, so titles in the opening round must not change.
        requirement: the one property that the learner is asked to judge.
        concept: the standard name of the bug, or of the pattern if the code is safe.
        reason: why the requirement is or is not met. Backticks mark code, here and in `fix`.
        fix: what to change; empty if the code is safe.
        chapter: where the course explains it.
        related_case: a catalogue case with the bug that this code has or avoids.
    """

    title: str
    requirement: str
    language: str
    code: str
    concept: str
    reason: str
    fix: str = ""
    chapter: str
    related_case: str

    @property
    def safe(self) -> bool:
        return not self.fix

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
        fix="Pass a TTL in seconds as the second argument, and release in a `finally` block.",
        chapter="01",
        related_case="no-expiry",
    ),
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
        title="Release a lock",
        requirement="A worker must never delete another worker's lock.",
        language="PHP",
        code="""\
// The lock expires after 10 s. $token is unique to this worker.
if ($redis->get('lock:stock') === $token) {
    $redis->del('lock:stock');
}""",
        concept="check-then-act race on release",
        reason="The lock can expire between `GET` and `DEL`. If another worker acquires it in "
        "that gap, `DEL` removes the new owner's lock.",
        fix="Compare and delete atomically, in a Lua script.",
        chapter="02",
        related_case="check-then-delete",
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

CLOSING = (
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
        chapter="01",
        related_case="take-then-expire",
    ),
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
// Laravel's retry() makes up to 3 attempts if the call throws.
// The bank makes at most one payment per idempotency key.
retry(3, fn () => $bank->pay($invoice, idempotencyKey: Str::uuid()));""",
        concept="new idempotency key on every retry",
        reason="`Str::uuid()` runs again for each attempt. If the bank pays but its reply is "
        "lost, the retry has a different key, so the bank treats it as a new payment.",
        fix="Derive the key from the invoice ID, so that every attempt sends the same key.",
        chapter="07",
        related_case="a-new-key-for-each-try",
    ),
    Snippet(
        title="Grant a welcome credit",
        requirement="A customer must receive the credit at most once.",
        language="PHP",
        code="""\
// Runs when the customer clicks "Claim". Waits up to 5 s for the lock.
Cache::lock("lock:welcome:$id", 10)->block(5, function () use ($customer) {
    $customer->increment('credit', 10);
});""",
        concept="non-idempotent handler",
        reason="After a double click, the second request waits for the lock and then adds "
        "another 10, because nothing records that the credit was already granted.",
        fix="Insert the customer ID into a table with a unique constraint, in the same "
        "transaction as the credit. Skip the credit on a duplicate-key error.",
        chapter="10",
        related_case="waited-and-did-it-again",
    ),
)
