"""Run worker functions as operating-system processes on a real Valkey server, with real faults.

Nothing here is compared with the simulation, so the workers need not fit the schedule exactly. That
lets a reader edit a function and run it again.

    runner    follows a schedule, and writes the account of what happened
    faults    lets leases expire, fails over to a replica, and fills the server's memory
    process   starts, signals and ends one worker's process
    child     the program that such a process runs
    messages  what the two send to each other
"""
