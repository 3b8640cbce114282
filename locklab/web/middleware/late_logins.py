"""Start a request at a later time, from a user who is still logged in.

The sessions of a check end after hours, but a real user can log in on any day. A schedule shows
such a user if a request reads its session and then pauses, so the serial runs need one too:

    schedule      A reads its session, the voucher expires, A gets 404
    serial run    the session and the voucher expire, A gets 419
    added here    the voucher expires, A gets 404

The request receives the session as it was last saved. That is needed where the store ends it, as
with a TTL. If only the program compares its age, `programs.web.session_use` keeps it alive.
"""

from locklab.engine.invariants.serial.job_claims import Claim
from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.model.commands import Command
from locklab.engine.model.transitions import Transition
from locklab.engine.search.solo import Sleep, run_alone
from locklab.engine.search.state_space import STORE_STATE, StateSpace
from locklab.web.middleware.separation import Separation

_MAX_STEPS = 999


def begin_logged_in(
    space: StateSpace, worker: str, before: int, start: int
) -> tuple[int, Claim] | None:
    """Run a request in the store state `start`, until it has its session from the state `before`.

    Return the store state and the steps so far, or None if it has no session in the search.
    """
    stores, initial = space.store_states, space.start[STORE_STATE]
    read = next((e.read for e in Separation.of(space).watched if e.worker == worker), None)
    if read is None:
        return None
    # If time has already passed, a session that no request has saved since then has ended.
    if stores.now_ms(before):
        unused = stores.advance_time(initial, stores.now_ms(before)).store_state
        if stores.execute(before, read).reply == stores.execute(unused, read).reply:
            before = initial
    now_ms, steps = stores.now_ms(start), list[Transition]()
    for step in run_alone(space, worker, start, limit=_MAX_STEPS, sleep=Sleep.STOP):
        steps += [step.transition] if step.command else []
        pending = step.node.pending
        if isinstance(pending, Command) and Request.of(pending) == Request.of(read):
            reply = stores.execute(before, read).reply
            local = space.reply_tree.after(step.local, 1, reply, now_ms)
            return step.store_state, Claim(tuple(steps), local)
    return None
