"""Invariants: the properties that the checker verifies.

builtin          the `Invariant` type and the built-in invariants
checks           evaluates the invariants of one program
vacuity          detects invariants that hold only because nothing exercised them
data_access      records which data the workers read and changed
name_guesses     the guesses from English names, and the verdicts that each may change
incidental       cache fills, heartbeats and errors, which are no evidence of work
business_data    requires that the workers reached the data that an invariant is about
holdings         follows what a worker creates, until it is removed or expires
locks            recognizes which keys are locks
lock_rules       the rules of `correct_lock`, which the next five modules serve
lock_work        names what a worker does in a step
lock_section     learns which of that work a lock guards
lock_conduct     finds a worker that does it without the lock
lock_outcome     counts it at the end, and compares the data
lock_mistakes    the kinds of mistake, and the risks that a user may accept
ownership        infers which worker owns each lock in Redis
capacity         measures how many additional workers can enter the critical section
effects          counts side effects, respecting idempotency keys
serial           the serializability checks
"""
