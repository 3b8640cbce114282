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
enforcement      nine techniques for paying a voucher exactly once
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
tickets          shortening a critical section
timeouts         lock requests that time out
transactions     races that a transaction does not prevent
units            confused units and options
versions         optimistic locking mistakes and write skew
waiting          metrics, backoff and lost wakeups
"""
