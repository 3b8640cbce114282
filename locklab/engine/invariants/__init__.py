"""Invariants: the properties that the checker verifies.

builtin          the `Invariant` type and the built-in invariants
checks           evaluates the invariants of one program
vacuity          detects invariants that hold only because nothing exercised them
data_access      records which data the workers read and changed
name_guesses     the guesses from English names, and the verdicts that each may change
incidental       cache fills, heartbeats and errors, which are no evidence of work
queued_jobs      recognizes a worker whose work is to put a job into a queue once
business_data    requires that the workers reached the data that an invariant is about
locks            `correct_lock`: its model of a lock, its rules, its search and its review
ownership        infers which worker owns each lock in Redis
lost_updates     the monitor of `no_lost_update`
self_deadlock    the monitor of `no_self_deadlock`
suspicions       what those two monitors conclude about a step
capacity         measures how many additional workers can enter the critical section
effects          counts side effects, respecting idempotency keys
serial           the serializability checks
"""
