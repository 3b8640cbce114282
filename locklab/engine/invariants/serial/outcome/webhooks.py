"""Notice when a schedule passes only because of a serial order that may be impossible.

A provider calls a webhook only after it has received the request. If the webhook B records a refund
between A's POST and A's INSERT, the refund is recorded twice. The serial order "B, then A" does the
same, and would excuse the bug. Only the user knows whether A's request causes B.

B could be such a webhook if it started after the request, and never sends that request itself.

Known gap: this notices only some of the missing `--after` options, and stops looking once the user
has given one. Whatever the impossible order does then counts as correct.
"""

from locklab.engine.invariants.serial.comparison.atoms import split
from locklab.engine.invariants.serial.outcome.history import History
from locklab.engine.invariants.serial.serializability import SerialExecutions, SerialResult
from locklab.engine.model.causes import request_target
from locklab.engine.model.verdict import Doubt, Reason


def find_doubtful_order(
    serial: SerialExecutions, history: History, result: SerialResult
) -> Doubt | None:
    """Object if a possible webhook of the schedule precedes its cause in the serial `result`."""
    order = [run.worker for run in result.runs]
    for sender, target, started in sorted(history.requests, key=lambda request: request[:2]):
        earlier = order[: order.index(sender)] if sender in order else []
        for worker in earlier:
            if worker not in started and not _ever_sends(serial, worker, target):
                variable = target.partition("/")[0]
                return Doubt(
                    Reason.ORDER_UNKNOWN,
                    {"worker": worker, "sender": sender, "target": target},
                    retry_with={"after": f"{worker}={sender}:{variable}"},
                )
    return None


def _ever_sends(serial: SerialExecutions, worker: str, target: str) -> bool:
    """Whether a worker sends a request to this path, apart from IDs, in some serial run."""
    return any(
        split(request_target(event)).template == split(target).template
        for result in serial.results(serial.worker_names)
        for run in result.runs
        if run.worker == worker
        for event in run.events
    )
