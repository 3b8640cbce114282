"""The serializability checks: could running the workers one at a time give this result?

judge            reaches the verdict on a final state, by ordered rules. Start reading here.
rules            what a rule is, and the case that it reviews
client_rules     the interface through which the rules about sessions are added
options          what one comparison ignores, and which serial executions it accepts
serializability  compares a final state with the results of serial executions
job_turns        runs queue workers that never exit one job at a time
job_claims       lets serial executions process queued jobs in another order
comparison       finds the differences between the data in two store states
outcome          also compares how the workers ended, and their side effects
cache_entries    recognizes a cache entry by experiment, and tells whether it is stale
late_arrivals    keeps a worker from being moved to before a deadline that it started after
time_order       finds stored times that have swapped places, so that a later run skips work
timeouts         recognizes a worker that has been timed out, which may be intended
leftovers        finds what a refused worker leaves behind, which the user must judge
left_rows        finds the rows among those, and tests that they do not block a retry
row_copies       copies such rows into the initial data, for that test
uncompared       lists the stored data that a pass could not see
agreement        records which tables and keys agree with a serial execution, for the report
net_changes      tracks what each worker has changed, for the serializability check
generated_ids    distinguishes generated IDs from numbers that the program chose
"""
