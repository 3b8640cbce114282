"""Search data for the website's bug catalogue: symptoms and synonyms.

Symptoms are phrased as a developer would report them before knowing the cause. site/search.js ranks
cases by the words that they share with the query, so rewording can change the ranking.
"""

from __future__ import annotations

#: Case name -> symptoms. The first is also the case's title in the catalogue.
SYMPTOMS = {
    "look-then-take": (
        "two workers got the lock at the same moment",
        "the job ran twice at the same time",
        "race condition",
    ),
    "take-then-expire": (
        "the job never runs again after a crash",
        "the lock is stuck forever",
        "no worker can acquire the lock any more",
    ),
    "expiry-fails": ("the lock has no TTL", "the job never runs again although nothing crashed"),
    "no-expiry": (
        "the job never runs again after a deploy",
        "the lock is held forever",
        "we have to delete the lock manually",
    ),
    "rewrite-drops-the-expiry": (
        "the lock had a TTL, and now it has none",
        "the job never runs again after a crash",
    ),
    "constant-value": ("a worker deletes a lock that is not its own", "two workers run at once"),
    "process-id-as-token": (
        "locks get mixed up when we run in containers",
        "a container releases a lock that it does not own",
    ),
    "late-delete": (
        "the lock disappears while the job is still running",
        "two workers run at once",
        "a slow job releases the next job's lock",
    ),
    "check-then-delete": (
        "the owner is checked, but the wrong lock is still deleted",
        "the lock disappears while the job is still running",
    ),
    "getdel-then-compare": (
        "the lock disappears while the job is still running",
        "the owner is checked, but the wrong lock is still deleted",
    ),
    "watch-without-multi": ("WATCH does not help", "the wrong lock is deleted intermittently"),
    "force-release": (
        "the lock disappears although the job was skipped",
        "a finally block releases another worker's lock",
    ),
    "blind-renewal": ("a lock lasts longer than it should", "a finished job keeps others waiting"),
    "renewal-revives": (
        "the lock reappears after it has expired",
        "a worker continues although it has lost the lock",
    ),
    "renewal-takes-over": (
        "the lock changes its owner during a renewal",
        "two workers run at once",
    ),
    "new-grant-old-reading": (
        "a change is overwritten although the lock was reacquired",
        "old data comes back",
    ),
    "loser-sets-the-expiry": (
        "the lock expires too early or too late",
        "the TTL changes without a renewal",
    ),
    "loser-keeps-a-dead-lock": (
        "the job never runs again while other workers keep retrying the lock",
        "the lock of a dead worker never expires",
    ),
    "ttl-below-the-work": (
        "long jobs run twice at the same time",
        "the lock expires while the job is still running",
        "Cannot release a lock that's no longer owned",
    ),
    "checked-and-late": (
        "a write arrives after the lock has expired",
        "we check the lock before we write, but data is still lost",
    ),
    "cut-off-from-the-lock": (
        "two workers run at once after a network problem",
        "a worker continues although it cannot reach Redis",
    ),
    "completed-by-a-former-attempt": (
        "a job is marked as done while it is still running",
        "a slow worker marks another worker's job as done",
    ),
    "late-write": (
        "a saved change has disappeared",
        "new data is overwritten with old data",
        "data is lost although we have a lock",
    ),
    "claim-not-compared": (
        "a job is finished by a worker that no longer owns it",
        "a slow worker marks another worker's job as done",
    ),
    "sold-without-its-claim": (
        "the seat was sold although the reservation had expired",
        "a ticket is sold twice",
        "two customers have the same seat",
    ),
    "renewal-stops-after-one-failure": (
        "the lock is lost after one network error",
        "long jobs run twice intermittently",
    ),
    "helper-dies-unnoticed": (
        "the lock expires although we renew it",
        "the thread that renews the lock has died",
    ),
    "heartbeat-on-a-busy-loop": (
        "the lock expires although we renew it",
        "asyncio misses the heartbeat during CPU-bound work",
    ),
    "heartbeat-outlives-the-job": (
        "the lock stays after the job has crashed",
        "the job never runs again, but its heartbeat continues",
    ),
    "helper-outlives-the-work": (
        "the lock stays although the job has failed",
        "the job never runs again until we restart the service",
    ),
    "loss-is-only-logged": (
        "the log says that the lock was lost, but the job continues",
        "two workers run at once",
    ),
    "success-after-a-loss": (
        "the job reports success although it had lost the lock",
        "everything is green, but the data is wrong",
    ),
    "displaced-holder-rolls-back": (
        "a rollback has undone the work of another job",
        "finished work has disappeared",
    ),
    "lease-from-the-queue": (
        "the lock has expired before the job begins",
        "jobs run twice when the queue is long",
    ),
    "lease-from-the-answer": (
        "the lock expires earlier than expected",
        "two workers run at once after a slow reply",
    ),
    "lease-from-the-first-try": (
        "a job gives up immediately after it has waited for the lock",
        "the code treats a valid lock as expired",
    ),
    "silence-taken-for-no": (
        "the lock is taken, but no worker owns it",
        "nothing runs until the TTL expires",
        "the job did not run after a timeout",
    ),
    "silence-taken-for-yes": (
        "two workers run at once after a timeout",
        "a worker runs without a lock",
    ),
    "object-without-its-token": (
        "the lock cannot be released after a timeout",
        "redis-py raises an error, and the lock stays",
    ),
    "pushed-once": ("the shop shows the old price", "a change never arrives at the other system"),
    "retry-charges-again": (
        "paid twice",
        "the customer was charged twice",
        "a payment is repeated after a timeout",
    ),
    "client-meets-its-own-lock": (
        "the lock is busy although no worker holds it",
        "a worker waits for itself",
        "the job did not run",
    ),
    "client-releases-twice": (
        "a false alert says that the lock was lost",
        "the release fails although nothing went wrong",
    ),
    "client-counts-twice": ("the counter is too high", "a visit is counted twice"),
    "a-new-key-for-each-try": (
        "paid twice although we send an idempotency key",
        "the customer was charged twice",
    ),
    "commit-without-an-answer": (
        "an order exists twice after a lost connection",
        "a transaction ran twice",
        "booked twice",
    ),
    "edited-again-after-its-own-write": (
        "a user gets a conflict with their own edit",
        "saving fails although nobody else has changed anything",
    ),
    "renewal-meets-its-own-value": (
        "a job stops because its lock is wrongly reported as lost",
        "the renewal fails after a timeout",
    ),
    "silence-taken-for-a-renewal": (
        "the lock expires although we renew it",
        "two workers run at once after a timeout",
    ),
    "release-forgets-its-token": (
        "the lock stays after the job is done",
        "the job never runs again after a timeout",
    ),
    "ghost-without-an-end": (
        "a lock appears that no worker acquired",
        "the job never runs again after a network problem",
    ),
    "looked-up-and-sent-again": (
        "paid twice although we checked first",
        "the customer was charged twice after a timeout",
    ),
    "older-state-arrives-last": (
        "the shop shows the old price",
        "an old value comes back",
        "updates arrive in the wrong order",
    ),
    "cancelled-before-it-arrived": (
        "a cancelled order is delivered",
        "an order comes back after it was cancelled",
    ),
    "outage-counted-as-busy": (
        "nobody noticed that Redis was down",
        "no job has run, and there is no error",
    ),
    "busy-counted-as-error": (
        "alerts at night although nothing is wrong",
        "the log is full of lock errors",
    ),
    "lost-lease-counted-as-done": (
        "the job reports success although it had lost the lock",
        "everything is green, but the data is wrong",
    ),
    "server-clock-jumps": (
        "locks expire too early after the clock was set",
        "two workers run at once after a clock change",
    ),
    "end-in-the-value": (
        "a lock is taken over too early",
        "the clocks of two servers differ",
        "two workers run at once",
    ),
    "clock-read-once": (
        "the job does not notice that its deadline has passed",
        "a worker continues long after the lock has expired",
    ),
    "two-durations": (
        "the lock is taken over too early",
        "two services have different settings for one lock",
    ),
    "locked-and-charged-twice": (
        "paid twice although we have a lock",
        "the customer was charged twice",
        "a double click pays twice",
    ),
    "runs-twice-per-period": (
        "the cron job ran twice",
        "the nightly report was sent twice",
        "a scheduled task runs on every server",
    ),
    "appended-twice": ("the report contains everything twice", "lines appear twice in the file"),
    "went-away-and-came-back": (
        "the job ran twice, one after the other",
        "the email was sent twice",
    ),
    "waited-and-did-it-again": (
        "the job ran twice, one after the other",
        "the email was sent twice",
    ),
    "queued-twice": (
        "the job ran twice, one after the other",
        "the same job is in the queue twice",
        "the email was sent twice",
    ),
    "failover-loses-the-lock": (
        "two workers run at once after a failover",
        "the lock disappeared after a Redis failover",
    ),
    "acknowledged-by-another-replica": (
        "WAIT succeeded, but the lock has disappeared",
        "two workers run at once after a failover",
    ),
    "freed-after-a-failover": (
        "the lock disappears while the job is still running",
        "locks get mixed up after a failover",
    ),
    "two-primaries": (
        "two workers run at once after a network problem",
        "split brain",
        "there were two Redis primaries for a while",
    ),
    "counter-expires": ("fencing tokens restart at 1", "a stale worker can write again"),
    "counter-lost": (
        "every write is rejected after a restart of Redis",
        "fencing tokens restart at 1",
    ),
    "row-from-a-backup": (
        "old writes are accepted after a backup was restored",
        "data is overwritten after a restore",
    ),
    "number-ignored": (
        "a stale worker overwrites new data although we have fencing tokens",
        "a saved change has disappeared",
    ),
    "asked-before-the-write": (
        "a stale worker overwrites new data although we check the fencing token",
        "a saved change has disappeared",
    ),
    "service-ignores-the-number": (
        "the other service accepts an old request",
        "a stale worker overwrites new data",
    ),
    "lock-and-number-apart": ("the owner of the lock cannot write", "the wrong worker is rejected"),
    "number-read-back": (
        "a stale worker can write with a new fencing token",
        "two workers have the same fencing token",
    ),
    "equal-numbers": (
        "two workers have the same fencing token",
        "a stale worker can write after a failover",
    ),
    "second-write-refused": (
        "the second write of a job is rejected",
        "the first change is saved, but the second one is not",
    ),
    "repeat-accepted": ("a change is made twice after a timeout", "the amount is added twice"),
    "checked-on-write-only": (
        "a change is overwritten although we have fencing tokens",
        "a saved change has disappeared",
    ),
    "no-version-compared": (
        "two people edit, and one change is lost",
        "a saved change has disappeared",
    ),
    "lock-evicted": (
        "the lock disappeared when Redis was full",
        "two workers run at once",
        "locks disappear under load",
    ),
    "cache-cleared": (
        "two workers run at once after the cache was cleared",
        "the lock disappeared after a deploy",
    ),
    "restarted-empty": (
        "the lock disappeared after a restart of Redis",
        "two workers run at once after a restart",
    ),
    "quorum-forgets": (
        "two workers run at once although we use Redlock",
        "the lock disappeared after a restart of one Redis server",
    ),
    "commit-after-the-release": (
        "a change is lost although we have a lock and a transaction",
        "the next job reads old data",
    ),
    "overwritten-after-the-release": (
        "a change is lost although we have a lock and a transaction",
        "money is missing",
        "the balance is wrong",
    ),
    "released-before-the-commit": (
        "a change is lost although we have a lock and a transaction",
        "the next job reads old data in MySQL",
        "the balance is wrong",
    ),
    "look-then-sell": (
        "sold twice",
        "the stock is below zero",
        "the last ticket was sold twice",
        "a room is booked twice",
        "a coupon is used twice",
    ),
    "read-then-overwrite": (
        "two people edit, and one change is lost",
        "a saved change has disappeared",
        "lost update",
        "race condition",
    ),
    "read-half-written": (
        "the page is empty for a moment",
        "the catalogue is empty while the index is rebuilt",
        "half of the data is missing during an import",
    ),
    "decided-before-begin": (
        "the balance is below zero although we use a transaction",
        "more money was paid out than the account held",
    ),
    "count-then-leave": ("nobody is on call", "everyone left although one person must stay"),
    "transaction-without-a-lock": (
        "money is missing although we use a transaction",
        "the balance is wrong",
        "lost update",
    ),
    "lock-in-an-old-snapshot": (
        "the lock looks free in the database, but another worker holds it",
        "two workers run at once with a lock in MySQL or PostgreSQL",
    ),
    "write-skew": (
        "nobody is on call although we use a transaction",
        "each change is valid alone, but together they break a constraint",
    ),
    "locked-after-the-first-read": (
        "SELECT FOR UPDATE does not help",
        "the balance is wrong",
        "old data is read although the row is locked",
    ),
    "locked-through-a-pool": (
        "the advisory lock does not work with PgBouncer",
        "two workers have the same advisory lock",
    ),
    "reconnected-without-the-lock": (
        "the lock disappeared after a lost database connection",
        "MySQL server has gone away",
        "a worker continues after reconnecting",
    ),
    "look-then-insert": (
        "an order exists twice",
        "duplicate entry",
        "an invoice number is used twice",
        "two accounts for one address",
        "duplicate rows in the database",
    ),
    "lock-on-a-missing-row": (
        "duplicate entry although we use FOR UPDATE",
        "current transaction is aborted",
    ),
    "record-goes-back": (
        "a finished payment is in progress again",
        "the status goes back from done to running",
    ),
    "record-rolled-back": (
        "paid, but there is no record of it",
        "paid twice after a crash",
        "the customer was charged twice",
    ),
    "record-stuck": (
        "a payment is in progress forever",
        "the customer is told to try again later",
        "the job never runs again after a crash",
    ),
    "second-comer-gets-an-error": ("a double click shows a 500 error", "duplicate entry"),
    "taken-over-and-paid-again": (
        "paid twice after a crash",
        "the customer was charged twice",
        "a payment in progress is sent again",
    ),
    "key-forgotten-before-the-retry": (
        "paid twice although we send an idempotency key",
        "a late retry is charged again",
    ),
    "key-with-another-request": (
        "the second payment never arrived, but was reported as successful",
        "the wrong amount was paid",
    ),
    "refused-and-sold": (
        "sold although nothing was left",
        "more tickets are sold than there are",
        "the customer has a ticket, but the stock has not changed",
    ),
    "refused-and-saved": (
        "the page says saved, but the change is missing",
        "two people edit, and one change is lost",
    ),
    "version-is-a-second": (
        "two changes in the same second, and one is lost",
        "updated_at does not detect a change",
    ),
    "old-version-again": ("saving fails again and again", "a retry never succeeds"),
    "version-for-each-row": (
        "each change is valid alone, but together they break a constraint",
        "the total is too high",
    ),
    "read-then-upgrade": ("database is locked", "SQLite does not wait although it has a timeout"),
    "chosen-then-started": ("two workers took the same job", "a job ran twice at the same time"),
    "claimed-for-ever": (
        "a job is stuck in progress forever",
        "the job never runs again after a crash",
    ),
    "locked-then-claimed": (
        "two workers took the same job although we use SKIP LOCKED",
        "a job ran twice at the same time",
    ),
    "one-thing-two-keys": ("the lock has no effect", "two workers work on the same order"),
    "two-things-one-key": (
        "a job waits for an unrelated job",
        "the lock is busy although no worker is processing this order",
    ),
    "two-locks-one-sum": (
        "the total is wrong although every worker takes a lock",
        "the balance is wrong",
    ),
    "locks-in-opposite-order": ("deadlock", "two jobs wait for each other", "everything hangs"),
    "one-of-two-left-behind": (
        "a lock is left behind although the job did not run",
        "the job never runs again until the TTL expires",
    ),
    "rows-in-two-orders": (
        "deadlock detected",
        "deadlock found when trying to get lock",
        "the database has cancelled a transaction",
    ),
    "nested-acquire": (
        "a job waits for itself",
        "deadlock with one worker only",
        "everything hangs",
    ),
    "retry-blocked-by-its-own-lock": (
        "the retry never runs",
        "the lock is busy after a failed job",
    ),
    "retry-frees-a-lock-it-never-took": (
        "the lock disappears while another job runs",
        "two workers run at once after a retry",
    ),
    "freed-by-another-worker": (
        "the job cannot release the lock that the request acquired",
        "the queue job releases the wrong lock",
    ),
    "requeued-with-its-lock": (
        "the job is requeued and finds its own lock busy",
        "the job never runs again after it was requeued",
    ),
    "one-object-two-threads": (
        "a thread releases a lock that it does not own",
        "locks get mixed up when we use threads",
    ),
    "token-from-before-the-fork": (
        "two processes have the same token",
        "locks get mixed up with gunicorn or pcntl_fork",
    ),
    "one-object-two-tasks": (
        "locks get mixed up with asyncio",
        "a task releases a lock that it does not own",
    ),
    "lost-lease-hides-the-error": (
        "the log shows a lock error instead of the real one",
        "the real error has disappeared",
    ),
    "no-answer-hides-the-error": (
        "the log shows a timeout instead of the real error",
        "the real error has disappeared",
    ),
    "error-before-try": (
        "the lock is not released after an error",
        "the job is blocked until the TTL expires",
    ),
    "token-forgotten-too-early": (
        "the lock stays after a timeout",
        "the job is blocked until the TTL expires",
    ),
    "lost-reply-repeated": (
        "the lock is busy although no worker holds it",
        "a worker waits for itself",
    ),
    "waits-without-end": ("a worker waits forever", "everything hangs after a crash"),
    "asks-without-a-pause": (
        "Redis is flooded with lock requests",
        "the CPU is at 100 percent while jobs wait",
    ),
    "all-ask-at-once": ("load comes in waves", "all workers retry the lock at the same moment"),
    "call-in-a-transaction": (
        "the database waits for a slow service",
        "requests are slow",
        "lock wait timeout exceeded",
    ),
    "idle-in-a-transaction": (
        "idle in transaction",
        "a row stays locked although nothing is using it",
    ),
    "waits-as-long-as-it-takes": ("requests hang until the row is free", "requests are slow"),
    "all-workers-wait": (
        "nothing runs, and all workers are busy",
        "emails arrive very late",
        "the queue is stuck",
    ),
    "gave-up-and-forgot": (
        "a job is missing",
        "a job was skipped",
        "the job did not run, and there is no error",
    ),
    "busy-uses-up-the-tries": (
        "a job failed without ever starting",
        "it has been attempted too many times",
        "LockTimeoutException",
        "jobs fail when many compete for the same lock",
    ),
    "signal-before-the-wait": (
        "a worker sleeps although the lock is free",
        "everything hangs intermittently",
    ),
    "no-signal-after-a-crash": (
        "a worker sleeps although the lock is free",
        "everything hangs after a crash",
    ),
    "woke-one-who-had-left": (
        "a worker sleeps although the lock is free",
        "everything hangs after a waiter gave up",
    ),
    "dead-waiter-in-front": ("no worker gets the lock although it is free", "the queue is stuck"),
    "blocked-for-an-hour": (
        "the job does not run for an hour after a crash",
        "every job waits for a worker that has died",
        "withoutOverlapping blocks the task after a crash",
    ),
    "unlocked-by-hand": (
        "two workers run at once after an operator deleted the lock",
        "we deleted a stuck lock, and it was the wrong one",
    ),
    "skipped-counts-as-done": (
        "the job reports success but did nothing",
        "the cron job did not run, and there is no error",
    ),
    "seconds-for-milliseconds": ("the lock expires immediately", "the lock has no effect"),
    "at-least-for-at-most": (
        "the lock expires too early",
        "the job runs on two servers",
        "ShedLock does not help",
    ),
    "wait-for-lease": ("the lock expires too early", "the lock has no effect with redis-py"),
    "guard-in-the-wrong-unit": (
        "the job does not notice that its deadline has passed",
        "the deadline check has no effect",
    ),
    "delivered-again-at-work": (
        "a queue job ran twice",
        "long jobs run twice",
        "a message is processed twice",
        "the message is delivered again while it is being handled",
    ),
    "released-before-it-stopped": (
        "there were two leaders for a moment",
        "the old leader still writes",
    ),
    "flushed-after-the-release": (
        "a change is lost although we have a lock",
        "the change is written after the lock was released",
    ),
    "result-ignored": (
        "the lock has no effect",
        "the lock does not work",
        "the money is taken twice",
    ),
    "busy-counts-as-true": ("the lock has no effect", "every worker gets the lock"),
    "created-not-acquired": (
        "the lock has no effect",
        "the lock does not work",
        "there is no key in Redis",
    ),
    "looked-not-taken": (
        "the lock has no effect",
        "the lock does not work",
        "two workers run at once",
    ),
    "script-without-the-lock": (
        "an admin script has overwritten data",
        "the balance is wrong after a manual fix",
    ),
}

#: Comma-separated groups of equivalent search terms. A term may appear in only one group.
SYNONYMS = (
    "paid, pay, pays, payment, payments, charge, charged, charges, billed, debited, "
    "refund, refunded, credited",
    "twice, double, doubled, duplicate, duplicates, duplicated, repeated, two times, "
    "several times, multiple times, more than once",
    "lost, loses, disappeared, disappears, gone, missing, vanished",
    "overwritten, overwrites, overwrite",
    "stuck, hangs, hang, hung, blocked, frozen, waits, stalled, stays, stayed",
    "never, ever, forever",
    "mail, mails, email, emails, e-mail, newsletter",
    "message, messages, webhook, webhooks, event, events",
    "cron, scheduled, nightly, scheduler",
    "crash, crashed, crashes, died, killed, kill -9, restart, restarted",
    "timeout, time-out, timed out",
    "stock, inventory",
    "sold, sell, sells, selling, oversell, oversold, overselling",
    "negative, below zero",
    "ticket, tickets, seat, seats, room, coupon, coupons, voucher, vouchers",
    "booked, book, books, booking, bookings, reserved, reservation",
    "expires, expired, expire, ends, ended",
    "late, slow",
    "error, errors, exception, exceptions",
    "balance, money, total, sum, amount, account",
    "deadlock, deadlocks",
    "lock, locks, mutex, semaphore",
    "take, takes, took, taken, acquire, acquires, acquired, picks, picked",
    "frees, freed, deletes, deleted, releases, released, removes, removed, unlocked",
    "simultaneously, parallel, concurrently, overlap, overlaps, overlapping, at once, same time, "
    "same moment, same instant",
    "job, jobs, task, tasks",
    "customer, customers, user, users, client, clients, people",
    "worker, workers, server, servers, process, processes, container, containers, pod, pods, "
    "instance, instances, node, nodes, machine, machines",
)
