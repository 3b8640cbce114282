"""Invariants: the properties that the checker verifies.

builtin          the `Invariant` type and the built-in invariants
checks           evaluates the invariants of one program
vacuity          detects invariants that hold only because nothing exercised them
data_access      records which data the workers read and changed
incidental       cache fills, heartbeats and errors, which are no evidence of work
business_data    requires that the workers reached the data that an invariant is about
ownership        infers which worker owns each lock in Redis
capacity         measures how many additional workers can enter the critical section
serializability  compares a final state with the results of serial executions
job_claims       lets serial executions process queued jobs in another order
comparison       finds the differences between the data in two store states
outcome          also compares how the workers ended, and their side effects
effects          counts side effects, respecting idempotency keys
exclusions       applies ignore patterns to that comparison, and suggests further ones
net_changes      tracks what each worker has changed, for the serializability check
generated_ids    distinguishes generated IDs from numbers that the program chose
"""
