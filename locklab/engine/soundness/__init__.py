"""Decide whether a search that found no counterexample justifies the verdict "holds".

Each probe looks for one way in which a bug could have been missed, and reports it as a `Doubt`.
The probes are heuristics: finding no doubt proves nothing beyond the bounds of the search.

    probes             runs the probes in order of priority
    failing_workers    workers that always raise an exception
    model_mistakes     a typo in every schedule, a missing COMMIT, or a possible slip
    ignored_failures   rejected writes that a worker treats as successful
    other_times        runs a worker at another time, for later_work, timed_work and earlier_work
    later_work         work that is not due at the start time
    timed_work         writes that need a time at which the clock never stopped
    long_pauses        violations that need a longer pause or a late reply
    stalls             for how long a running request may stall
    real_clock         programs that use a clock that the checker does not control
    earlier_work       work that is no longer possible at the start time
    extra_worker       violations that need one more worker
    gaps               lists the next two, and unused databases and the limits of stubs
    rejected_commands  commands that a server rejected as unknown or malformed
    unsimulated        real servers and files that an external program used
    leftover_jobs      jobs that idle workers leave in a queue, for the report
    unbounded_retries  retry loops that prevent a search from finishing
"""
