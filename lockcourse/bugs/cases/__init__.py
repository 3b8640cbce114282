"""The catalogue of locking bugs. Each module exports its cases as the tuple `CASES`.

A `Case` (see `lockcourse.bugs.case`) pairs a buggy worker with a fixed one, and names the
invariant that separates them. `with_results` adds the recorded counterexample and schedule counts.
Codes such as F04 are the bug classes listed in `lockcourse.bugs.catalogue`.

A worker takes `me`, its handle on Redis, the other stores and virtual time. Setup functions and
final-state checks take `lab`. A check returns None if it passes, or a description of the violation.
Its docstring states the invariant, and may be shown to the user.

acquiring        non-atomic acquisition, missing TTLs, shared tokens, ignored results
attempts         nested calls, retries and releasing too early
clocks           lease timing, clock jumps and clock skew
database         unique indexes, conditional updates and optimistic locking
enforcement      a script that bypasses the application's lock
errors           error handling that leaks a lock or masks an exception
external_calls   timeouts and idempotency keys at an external service
fencing          issuing and checking fencing tokens
idempotency      idempotency records and once-per-period jobs
jobs             locks combined with job queues
keys             choosing lock keys, and acquiring several locks
lease_loss       keeping a lease alive, and reacting to its loss
leases           leases that expire during the work
lock_loss        locks lost to a failover, eviction, flush or restart
mariadb          REPEATABLE READ on a real MariaDB server
postgres         transactions and locks on a real PostgreSQL server
quorum           Redlock
releasing        releasing another worker's lock
renewal_threads  renewal from a background thread
renewing         renewal without an owner check
stuck            stuck locks and manual unlocking
tasks            redis-py's lock in asyncio tasks
tickets          a claim that is reassigned during a slow payment
timeouts         lock requests that time out
transactions     races that a transaction does not prevent
units            confused units and options
versions         optimistic locking mistakes and write skew
waiting          metrics, backoff and lost wakeups

To add a case, follow this example, in which a worker releases its lock with `GETDEL` and only then
compares the token, so it may have deleted another worker's lock.

1. Find the bug's class in `lockcourse/bugs/catalogue.py`. This one is F04, so its case goes into
   `lockcourse/bugs/cases/releasing.py`:

   ```python
   Case(
       "getdel-then-compare",
       "F04",
       "GETDEL deletes the lock before the owner check",
       title="GETDEL before the owner check",
       buggy=raw_lock_worker(free=lambda me, token: me.redis.getdel(KEY) == token),
       fixed=correct_worker,
       check=only_owner,
       danger=late_release,
       mutants={"without the owner check": without_owner_check},
   ),
   ```

   The first argument is the ID for URLs and commands, so it must never change. Two fields prevent a
   vacuous pass: `danger` is a situation that the fixed worker must encounter, and each of the
   `mutants` is the fix with one safeguard removed, which must fail. Do not repeat `buggy` as a
   mutant.
2. Run `.venv/bin/locklab case getdel-then-compare`. For the buggy worker, it reports "Shortest
   failing schedule: A A t B A" and "violated in 14 of 44 schedules". For the fix, it reports "In 78
   schedules a stale holder's release was rejected", of 84.
3. Add the phrases that users would search for to `lockcourse/bugs/symptoms.toml`, and the story to
   `lockcourse/bugs/stories.toml`.
4. If the trace shows the bug that you intended, record the counts, run the tests and build the
   page:

   ```sh
   .venv/bin/python -m lockcourse.bugs.record getdel-then-compare
   python3 lab.py test tests/lockcourse/bugs/test_catalogue.py -k getdel
   .venv/bin/locklab site _site F04
   ```

A new bug class also needs an entry in `catalogue.py`, and its chapter in
`lockcourse/publish/site/chapters.py`. Its design goes into `lockcourse/bugs/designs.toml`.
"""
