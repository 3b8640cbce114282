"""The report of `locklab explore`. It explains a verdict and has no influence on it.

divergence  finds the first read whose reply differs from a serial run
races       finds the reads in a trace that missed another worker's write
key_rows    translates a row of a cache or lock table into its key
race_names  names a race as a lost update or as check-then-act
stale_check finds check-then-act in which the check and the action concern different tables
write_skew  finds two transactions that each missed the other's write
lock_upgrades  finds a deadlock, and the gap, shared row lock or order of locks behind it
failed_statements  finds out whether a worker caught an SQL error, and what followed
late_ttl    finds a key whose TTL is set by a second command
expired_key finds a key that expires between a worker's check and its write
stale_cache finds a cache entry that has kept an old value
outdated_time  finds a worker that uses an old reading of the clock
duplicate_delivery  finds a stream entry that two workers received
queue_commands  finds the steps in which workers only take and delete their jobs
early_job   finds a job that runs before its data is written or committed
snapshots   finds a row lock that came too late for MySQL's snapshot, and MariaDB's error 1020
autocommit  finds a row lock outside a transaction
pauses      measures how long a worker stalls
locks       finds an expired lease, or work outside a lock
lock_causes turns those into a diagnosis
sql_locks   finds named locks, and rows or flags that serve as locks
busy_lock   finds a worker that failed after it was refused a lock
ignored_result  finds a worker that carried on after its conditional write changed nothing
removals    finds a Redis removal that came too late, because another worker took the item
late_start  explains why a worker repeats the work without a race
libraries   gives the fix for a lock in the terms of the user's library
declarations  finds the user's line for a lock that Laravel acquires on its own
lock_review searches for a mistake in the lock that an expiry hides
diagnosis   lists the rules that name the anomaly, and select the steps and the advice
case        what such a rule receives and returns
context     the steps that accompany a diagnosis, or that take its place
remedies    chooses the fix for a race, by comparing it with a serial run
advice      the pattern and the chapter for each kind of bug
sources     selects the source lines to show for each step
middleware  recognizes a race within a library's middleware, from the call stacks
doubtful    selects the steps that show why a result is undecided
folding     the steps that a report shows whatever its diagnosis
excerpt     the steps of a trace that a report shows, with their source lines
content     what a report says, in any format
terminal    the whole report as text
brief       the default text of a failure, which fits a screen
ranking     orders its steps by importance
step_summary  fits one of its steps on a line
query_results  describes a query's result by its columns
shortening  shortens a command, and keeps its table or its exception
documents   the report as HTML and Markdown
"""
