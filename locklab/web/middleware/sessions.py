"""Compare a stored session by what it means, instead of by its payload.

Each request saves its whole session, so after a double click the last save wins:

    A pays, and flashes "Paid."       B is refused, and flashes "Please wait."       B saves last

No serial run leaves that payload, but nothing is lost. Each request's own flash message is compared
as a part of its response. That leaves two conditions on the stored session, which the serial run
with the same data and responses must meet:

* The lasting data, such as a cart, is the same, and so are the other columns of its row.
* The surviving message is the same. If the requests have one route, it may also be another's,
  unless it is outdated: in the serial run, a later request of that session changes the data. Two
  clicks on a switch fail this if "off" survives, and the switch is on.

Known gap: a double click may lose the first message, although Symfony and Django would show both.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from locklab.engine.invariants.serial.serializability import SerialExecutions, SerialResult, SoloRun
from locklab.engine.model.commands import Ended
from locklab.engine.model.contents import differences
from locklab.engine.model.formatting import apply_display_names, format_value
from locklab.engine.model.store import Key
from locklab.engine.model.verdict import Doubt, Reason
from locklab.web.middleware.request_program import request_programs
from locklab.web.middleware.saved_session import SavedSession
from locklab.web.middleware.separation import Separation
from locklab.web.middleware.session_keys import read_session
from locklab.web.responses.response import response_in

#: No report shows this. It keeps the finding about the payloads, which names the keys that differ.
SESSIONS_DIFFER = Doubt(Reason.BOOKKEEPING_DIFFERS, {"data": "sessions", "difference": "contents"})
_DELETED = SavedSession(data=(("session", "(deleted)"),))


def _users_by_session(middleware: Separation) -> dict[str, set[str]]:
    """Map the key or row of each session that is in the search to the requests that save it."""
    users = defaultdict[str, set[str]](set)
    for recording in middleware.watched:
        for name in recording.written:
            users[name].add(recording.worker)
    return users


def compare_sessions(
    serial: SerialExecutions,
    store_state: int,
    endings: Mapping[str, Ended],
    result: SerialResult,
    too_late: Collection[str],
) -> Doubt | None:
    """Object unless the stored sessions mean the same as after a serial run that matches otherwise.

    Args:
        too_late: the requests that found their session expired, and so have reset it.
    """
    start, now_ms = serial.contents(serial.start), serial.now_ms(store_state)
    for name, users in _users_by_session(Separation.of(serial.space)).items():
        keys = [serial.contents(each).get(name) for each in (store_state, result.store_state)]
        has_expired = None in keys and 0 < (start[name].expires_at_ms or 0) <= now_ms
        if has_expired or not users.isdisjoint(too_late):
            continue
        ours, theirs = (_changes(start[name], key) for key in keys)
        # The message of a session's only user is compared as a part of its response.
        messages = [theirs.flash if len(users) > 1 else ours.flash]
        programs = request_programs(serial.space.reply_tree.workers[each] for each in users)
        if len({each.route for each in programs}) == 1:
            runs = [run for run in result.runs if run.worker in users]
            refused = users.difference(run.worker for run in runs)
            messages += _current_messages(serial, runs)
            messages += {ours.flash} & {_flash(endings[worker]) for worker in refused}
        actual = _as_outputs(ours, keys[0])
        expected = (_as_outputs(theirs._replace(flash=each), keys[1]) for each in messages)
        if ours.unreadable or not any(
            serial.outputs_match(store_state, result.store_state, actual, each) for each in expected
        ):
            return SESSIONS_DIFFER
    return None


def may_outdate_message(serial: SerialExecutions, runs: Sequence[SoloRun]) -> bool:
    """Whether these requests of one session change data, and flash different messages."""
    return len({_flash(run.ended) for run in runs if _changes_data(serial, run)}) > 1


def _current_messages(serial: SerialExecutions, runs: Sequence[SoloRun]) -> Iterator[str]:
    """Yield the message of the last request that changes data, and those that follow it."""
    for run in reversed(runs):
        yield _flash(run.ended)
        if _changes_data(serial, run):
            return


def _changes_data(serial: SerialExecutions, run: SoloRun) -> bool:
    assert run.start is not None  # A request runs in one piece.
    old, new = differences(serial.contents(run.start), serial.contents(run.store_state))
    middleware = (each.written for each in Separation.of(serial.space).found)
    return bool((old.keys() | new.keys()).difference(*middleware))


def _flash(ended: Ended) -> str:
    response = response_in(ended)
    return response.flash if response else ""


def _changes(initial: Key, final: Key | None) -> SavedSession:
    return SavedSession.of(_strings(initial), _strings(final)) if final else _DELETED


def _strings(key: Key) -> list[bytes]:
    values = key.table_row.values if key.table_row else [key.value]
    return [e if isinstance(e, bytes) else str(e).encode(errors="backslashreplace") for e in values]


def _as_outputs(session: SavedSession, key: Key | None) -> dict[str, str]:
    """Outputs share the renaming of the data, so a token must be the one that a table holds."""
    columns = (each for each in (_strings(key) if key else ()) if read_session(each) is None)
    return {
        "session": " ".join(apply_display_names(str(session)).split()),
        "beside the session": " ".join(map(format_value, columns)),
    }
