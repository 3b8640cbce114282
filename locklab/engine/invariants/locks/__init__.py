"""`correct_lock`: does a Redis lock keep the workers apart while its lease lasts?

Nobody tells the checker which key is the lock, or what it should protect. It learns both from
*serial runs*, in which the workers run one at a time, and then holds every schedule to that.
So a mistake that a program makes in every run, such as doing half of its work after the release,
looks intended unless it damages data. That is why a report lists the work under the lock.

Start with `rules` and `allowances`, which decide every verdict. The others prepare their input.

    What happens in a step
        leases            who holds a lock, and when that ends
        work              what else a worker does: writes, calls, emails, reads and sleeps
        jobs              what it takes from queues, and what it puts back
    What the serial runs show
        critical_section  which work a lock guards
        recognition       which keys are locks
        wake_ups          which lists only wake their waiters
        fills             if there is no lock, which work a cache entry saves
    Judging a schedule
        observation       what each worker has done so far
        findings          the mistakes, and the risks that a user may accept
        rules             the five questions
        allowances        every exception to them
        comparison        the comparison with serial runs, if a worker was refused
        monitor           applies the rules and allowances to each step and each final state
    Choosing the schedules, and reporting
        search            all interleavings, and each with a slow holder, an expiry or a timeout
        waits             a waiter's whole wait
        left_behind       the path on which a holder does not release its lock
        review            the text of the report

The verdict is "violated" if any schedule has a mistake. Otherwise it is "undecided" if there is
any doubt, and "holds" if there is none.
"""
