"""Detect work that is no longer possible at the start time.

The start time is moved past the times whose names suggest history, but `closed_at` may also be the
deadline of an auction that is still open. The search would then miss the bidding, and any race in
it. This probe relies on behavior instead: it runs each worker alone, on the same data, just before
a few of the times that the start has skipped. Virtual time is negative in those runs.

Known gap: only a few earlier times are tried. A job that skips an expired coupon, and writes
something else, can therefore pass unless `--start` gives a time at which the coupon is valid.
"""

from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model import shapes
from locklab.engine.model.start_time import earlier_starts, format_start
from locklab.engine.model.timestamps import start_s
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.soundness.other_times import RunAt, virtual_ms

#: A worker sends these when it finds nothing to do, so they are no sign of other work.
_GIVING_UP = {"ROLLBACK", "UNWATCH"}


def find_earlier_work(serial: SerialExecutions) -> Doubt | None:
    """Report a worker that changes something if it starts earlier, and sends other commands then.

    Commands are compared and not the data that they change, because both paths may write the same
    data, only one of them atomically.
    """
    workers = sorted(serial.worker_names)
    for start in earlier_starts(serial.contents(serial.start)):
        known = {
            shapes.outline(command)
            for worker in workers
            for command in RunAt(serial, worker, 0).commands
        }
        for worker in workers:
            early = RunAt(serial, worker, virtual_ms(start))
            has_effect = early.writes() or early.event_names & {"effect", "enter"}
            for command in early.commands if has_effect else ():
                if shapes.outline(command) not in known and command.name not in _GIVING_UP:
                    time = format_start(start)
                    details = {
                        "worker": worker,
                        "command": str(command),
                        "time": time,
                        "start": format_start(start_s()),
                    }
                    return Doubt(Reason.START_TOO_LATE, details, retry_with={"start": time})
    return None
