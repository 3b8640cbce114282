"""An explicit-state model checker for workers that share Redis and SQL stores.

It runs real worker code under virtual time, and searches all interleavings (schedules) of the
workers' commands breadth-first. A result applies only within its bounds on workers, pauses and
injected faults. Workers must be deterministic and communicate only through the simulated stores.

    explore         the entry point: search all schedules and return a verdict
    replay          run one schedule
    run_once        run one schedule without ever restarting a worker
    dry_run         run each worker alone, to find the cost of a search and its obstacles
    program         validate the workers, setup and invariants
    stages          search without pauses first, and then with them
    bounded_search  visit the states within the bounds, and count schedules
    confirmation    replay a counterexample to confirm it
    serial_repeat   show a failure without an overlap, if it needs none
    doubt_traces    find the schedule in which each doubt arose
    blind_spots     find what a passing search could not see
    second_run      find work that a double click or a second server repeats without a race
    conditions      make a pass undecided if only the user can judge it
    serial_summary  show what the workers do when they run one at a time
    report          the facts that a search found, and its verdict
    report_text     the sentences that describe them
    result_html     display a result in a notebook
    progress        display the progress of a long search

Subpackages, from the highest layer to the lowest:

    soundness   reasons why a search without a counterexample is still undecided
    isolation   which real servers and files a check may use
    invariants  the properties that are checked
    search      the state space and breadth-first traversal
    reduction   optional merging of equivalent worker states
    runtime     runs Python workers under virtual time
    redis       the simulated Redis server
    model       plain data: schedules, commands, traces, verdicts and errors
"""
