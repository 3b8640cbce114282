"""Answer the commands of a request's middleware from recordings, so the search never sees them.

Each run then has its own session and its own count in the throttle, as it already has its own copy
of a session file. `web.middleware.private_middleware` decides when that is allowed.
"""

import re
from collections import Counter
from collections.abc import Iterable, Sequence

from locklab.engine.model.commands import Command
from locklab.programs.web.session_use import SessionUse, renewed
from locklab.web.middleware.saved_session import SavedSession
from locklab.web.middleware.separation import (
    Middleware,
    Recording,
    Signature,
    signature_of,
    uses_state,
)

#: These match the files of a call stack, one on each line, innermost first.
_SENDERS = {
    Middleware.SESSION: re.compile(
        r"/Illuminate/Session/\w+Handler\.php|/Session/Storage/Handler/|/contrib/sessions/backends/"
    ),
    Middleware.THROTTLE: re.compile(
        r"""
        \A (?: (?= .*/(?:vendor|share/php|Illuminate|predis)/ ) .*\n )*  # not an event listener
        .*/Illuminate/(?:Cache|Redis)/.*\n      # not the callback of RateLimiter::for()
        .*Limiter\.php\n
        .*/Routing/Middleware/ThrottleRequests  # the user's own limiter has another caller
        """,
        re.VERBOSE,
    ),
}


def sender_of(files: Iterable[str]) -> Middleware | None:
    """Return the middleware that has sent a command, given the files of its call stack."""
    stack = "\n".join(files)
    return next((kind for kind, pattern in _SENDERS.items() if pattern.search(stack)), None)


class PrivateState:
    """One run's position in the recordings of its worker.

    Attributes:
        intruder: a command that is in no recording, but has used the state of some request.
    """

    def __init__(self, worker: str, recordings: Sequence[Recording]) -> None:
        self._recordings, self.is_in_use = recordings, bool(recordings)
        self._own = [each for each in recordings if each.worker == worker]
        self._sent = Counter[Signature]()
        self._session = SessionUse()
        self.intruder: Command | None = None

    @property
    def session(self) -> SavedSession | None:
        """What the run has changed in its session, if that is private."""
        if not any(each.kind is Middleware.SESSION for each in self._own):
            return None
        return self._session.changes

    def answer(self, command: Command, now_ms: int) -> bytes | None:
        """Return the recorded reply, or None if the command is for the real store."""
        for recording in self._own:
            signature = signature_of(command, recording.names)
            if signature not in recording.replies and _renews_count(command, recording):
                signature = next(e for e in recording.replies if e.verb == "UPDATE")  # one row
            if replies := recording.replies.get(signature):
                reply = replies[min(self._sent[signature], len(replies) - 1)]
                self._sent[signature] += 1
                if recording.kind is Middleware.SESSION:
                    reply = renewed(command, reply, now_ms)
                    self._session.note(command, reply)
                return reply
        if any(uses_state(command, each) for each in self._recordings):
            self.intruder = command
        return None


def _renews_count(command: Command, recording: Recording) -> bool:
    """After a pause, the database cache finds the recorded rows expired, and replaces them."""
    is_in_database = any(each.verb == "UPDATE" for each in recording.replies)
    is_count = recording.kind is Middleware.THROTTLE and uses_state(command, recording)
    return is_in_database and is_count and command.name in ("DELETE", "INSERT")
