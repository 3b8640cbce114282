"""Find the state of the framework's middleware, and test whether each request may have a copy.

Call stacks show which commands the session handler and Laravel's `throttle` send. The user's own
`RateLimiter` has another caller, so it is never among them. An application's own session
handler is recognized by its use of the cookie. Each request is recorded while it runs first. The
serial orders then run again, and the recordings answer those commands:

    serial run     shared state                        private state
    A, then B      INCR hits -> 1, INCR hits -> 2      both get the recorded 1

With `throttle:60,1`, both requests do the same as before, so the count has carried nothing from A
to B, and a search may leave it out. With `throttle:1,1`, B is no longer refused, so it must stay.
A session that requests share must also stay if one of them stores more than a flash message in it,
or if an outdated message could survive.

By default, only a throttle whose window lasts up to a minute is left out. Laravel's limiter can
lose a count whatever the route does, and its commands multiply the schedules. A longer limit is
compared, because a refused request may use it up. The user's option also leaves out such a limit,
and the sessions.

Known gaps: the test sees only what these requests do one at a time. Two requests never reach a
limit of three, so a burst that exceeds it is missed. So is a lost flash message, a refused
request that uses up its limit, and any change that such a request makes to an encrypted session.
No fault hits a private command.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from http import HTTPStatus
from itertools import chain, product

from locklab.engine.invariants.name_guesses import is_session, may_be_middleware
from locklab.engine.invariants.serial.comparison.records import Kind as RecordKind
from locklab.engine.invariants.serial.comparison.records import Record, records_of
from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.commands import Command
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.option_names import option
from locklab.engine.model.store import Contents, frozen
from locklab.engine.model.timestamps import as_text, dates, start_s
from locklab.engine.model.trace import Trace, step_of
from locklab.engine.model.transitions import Transition, stored_names, touched_names
from locklab.engine.search.conduct import Conduct
from locklab.engine.search.state_space import StateSpace
from locklab.web.middleware.request_program import request_programs
from locklab.web.middleware.separation import (
    NAME,
    READS,
    Middleware,
    Recording,
    Separation,
    names_in,
    signature_of,
    uses_state,
)
from locklab.web.middleware.sessions import may_outdate_message
from locklab.web.responses.response import response_in

_BRIEF_WINDOW_MS = 60_000
_TOO_MANY = HTTPStatus.TOO_MANY_REQUESTS
#: The runs of the workers in one serial order. None stands for a worker that never finishes.
_Order = list[SoloRun | None]
#: The middleware's steps, by a route and its commands. Finding them costs a run.
_Senders = dict[Hashable, dict[int, Middleware]]


def find_separation(space: StateSpace, *, is_requested: bool) -> Separation:
    """Record the middleware of all requests, and decide which of it to leave out."""
    if not request_programs(space.reply_tree.workers.values()):
        return Separation(is_requested=is_requested)
    serial, known = SerialExecutions(space, may_idle=False), _Senders()
    found = tuple(chain(*(_record(serial, name, known) for name in space.worker_names)))
    untested = dict.fromkeys((each.kind for each in found), "it was not tested")
    space.store_states.middleware = Separation(found, untested)
    return separate(serial, is_requested)


def separate(serial: SerialExecutions, is_requested: bool = True) -> Separation:
    """Decide which of the shared middleware may be private, by several runs of each request.

    Args:
        is_requested: whether the user has asked for it. If not, only a brief throttle is tested.
    """
    known = Separation.of(serial.space)
    kinds = {each.kind for each in known.shared}
    if not is_requested:
        counts = [each for each in known.shared if each.kind is Middleware.THROTTLE]
        kinds = {each.kind for each in counts if all(_is_brief(serial, e) for e in counts)}
    untested = {kind: why for kind, why in known.obstacles.items() if kind not in kinds}
    obstacles = _find_obstacles(serial, [each for each in known.shared if each.kind in kinds])
    return Separation(known.found, untested | obstacles, is_requested)


def _is_brief(serial: SerialExecutions, count: Recording) -> bool:
    run = serial.run_alone(count.worker, serial.start)
    assert run is not None  # It was recorded.
    contents = serial.contents(run.store_state)
    keys = [contents[name] for name in count.written if name in contents]
    ends_ms = [date.ms for key in keys for date in dates(as_text(frozen(key.value)))]
    return bool(ends_ms) and max(ends_ms) - serial.now_ms(run.store_state) <= _BRIEF_WINDOW_MS


def _words_of(command: Command) -> str:
    return as_text(b" ".join(chain(*command.argvs)))


def _record(serial: SerialExecutions, worker: str, known: _Senders) -> Iterator[Recording]:
    programs = request_programs([serial.space.reply_tree.workers[worker]])
    run = serial.try_alone(worker, serial.start) if programs else None
    if run is None or not response_in(run.ended) or not any(map(_may_be_middleware, run.steps)):
        return
    steps = tuple(step_of(number, step) for number, step in enumerate(run.steps, 1))
    start = serial.contents(serial.start)
    trace = Trace(worker, (worker,), steps, {}, None, None, None, "", True, start, start_s())
    sent = (step.command for step in run.steps if step.command)
    path = programs[0].route, *(Request.of(e) if e.statement else e.name for e in sent)
    if path not in known:
        known[path] = programs[0].middleware_steps(worker, trace)
    senders = known[path]
    for kind in Middleware:
        own = [step.transition for step in steps if senders.get(step.number) is kind]
        if not own and kind is Middleware.SESSION:
            own = list(_cookie_steps(run, programs[0].cookies(worker), start))
        if recording := _recording(worker, kind, own, start):
            yield recording


def _cookie_steps(run: SoloRun, cookies: Iterable[str], start: Contents) -> Iterator[Transition]:
    """Yield the steps of another session handler: it selects a session by the client's cookie."""
    for cookie in (each for each in cookies if NAME.fullmatch(each.encode())):
        records = (
            each for name in start if cookie in name for each in records_of(name, start[name])
        )
        targets = {each.table.lower() or each.location[0] for each in filter(is_session, records)}
        for step in run.steps:
            command = step.command
            if command and Request.of(command).target in targets and cookie in _words_of(command):
                yield step


def _may_be_middleware(step: Transition) -> bool:
    """Call stacks cost a run, which a request without any such data can save."""
    if step.command and step.command.statement:
        return may_be_middleware(Record(RecordKind.ROW, Request.of(step.command).target, "", ()))
    names = stored_names(step) | {each.key for each in step.accesses}
    keys = ((name, step.after[name]) for name in names if name in step.after)
    return any(may_be_middleware(record) for each in keys for record in records_of(*each))


def _recording(
    worker: str, kind: Middleware, steps: Sequence[Transition], start: Contents
) -> Recording | None:
    """BEGIN and COMMIT name no data, so they are not recorded, and stay in the search."""
    sent = [(step.command, step.reply) for step in steps if step.command and step.reply is not None]
    sent = [(command, reply) for command, reply in sent if Request.of(command).target]
    if not sent:
        return None
    first = sent[0][0]
    table = Request.of(first).target if first.statement else ""
    if table:  # Laravel's session handler may also load the user, which is the application's data.
        sent = [(command, reply) for command, reply in sent if Request.of(command).target == table]
    names = frozenset[bytes]().union(*(names_in(c) for c, _ in sent if c.name == "SELECT"))
    replies = defaultdict(list)
    for command, reply in sent:
        replies[signature_of(command, names)].append(reply)
    written = frozenset(chain(*map(touched_names, steps)))
    recorded = {signature: tuple(each) for signature, each in replies.items()}
    brought = frozenset(name for name in written if name in start)
    read = next((command for command, _ in sent if command.name in READS), None)
    return Recording(worker, kind, names, recorded, written, table, brought, read)


def _find_obstacles(serial: SerialExecutions, found: Sequence[Recording]) -> dict[Middleware, str]:
    shared = _run_orders(serial) if found else []
    obstacles: dict[Middleware, str] = {}
    for recording in found:
        if obstacle := _obstacle(serial, recording, found, shared):
            obstacles.setdefault(recording.kind, obstacle)

    def candidates() -> list[Recording]:
        return [each for each in found if each.kind not in obstacles]

    kinds = sorted({each.kind for each in candidates()})
    # Usually both pass together. Only if they do not is each tested alone, to keep the other.
    if len(kinds) > 1 and not _carried(serial, candidates(), shared):
        return obstacles
    for kind in kinds:
        if carried := _carried(serial, [e for e in candidates() if e.kind <= kind], shared):
            obstacles[kind] = carried
    return obstacles


def _run_orders(serial: SerialExecutions) -> list[_Order]:
    """Run the workers one at a time, so that each comes first once."""
    names, orders = serial.space.worker_names, []
    for first in range(len(names)):
        runs, store_state = _Order(), serial.start
        for worker in names[first:] + names[:first]:
            runs.append(run := serial.run_alone(worker, store_state))
            store_state = run.store_state if run else store_state
        orders.append(runs)
    return orders


def _obstacle(
    serial: SerialExecutions, own: Recording, found: Sequence[Recording], orders: list[_Order]
) -> str | None:
    """Say why the state must stay shared, as far as the runs with shared state show that."""
    first = serial.run_alone(own.worker, serial.start)
    assert first is not None  # It was recorded.
    recorded = sum(map(len, own.replies.values()))
    if len(_commands(first)) - len(_commands(first, without=[own])) > recorded:
        return f"{own.worker} also sends the same commands from other code"
    if own.kind is Middleware.SESSION:
        if obstacle := _session_obstacle(serial, first, own):
            return obstacle
    elif own.table and not all(signature.names for signature in own.replies):
        return f"its keys are too short to tell them from the other rows of {own.table}"
    for run in filter(None, chain(*orders)):
        recordings = [each for each in found if (each.worker, each.kind) == (run.worker, own.kind)]
        for command in _commands(run, without=recordings):
            if not uses_state(command, own):
                continue
            response = response_in(run.ended)
            if own.kind is Middleware.THROTTLE and response and response.status == _TOO_MANY:
                return f"{run.worker} reaches its limit"
            return f"{run.worker} also uses it in another way, with {Request.of(command)}"
    return None


def _session_obstacle(serial: SerialExecutions, run: SoloRun, own: Recording) -> str | None:
    if own.written - own.brought:  # Its random ID would differ between runs.
        before = option("before", '"GET /page-with-the-form"')
        return f"{own.worker} starts a new one (unless that is intended, add {before})"
    if not all(name in serial.contents(run.store_state) for name in own.written):
        return f"{own.worker} deletes it"
    statements = (each.statement for each in _commands(run) if uses_state(each, own))
    if any(statement and statement.contains("for update") for statement in statements):
        return f"{own.worker} locks its row, so that it also keeps the requests apart"
    return None


def _carried(
    serial: SerialExecutions, private: Sequence[Recording], shared: list[_Order]
) -> str | None:
    """Say what this state carries from one request to the next, if anything."""
    workers = dict(serial.space.reply_tree.workers)
    left_out = [*Separation.of(serial.space).private, *private]
    for name in {each.worker for each in private}:
        workers[name] = request_programs([workers[name]])[0].with_private(left_out)
    space = StateSpace(workers, stores_of=serial.space)
    orders = _run_orders(SerialExecutions(space, may_idle=False))
    for ours, theirs in zip(chain(*orders), chain(*shared), strict=True):
        if run := ours or theirs:
            own = [each for each in private if each.worker == run.worker]
            if _conduct(ours, own) != _conduct(theirs, own):
                return f"what {run.worker} does depends on an earlier request's use of it"
    sessions = [each for each in private if each.kind is Middleware.SESSION]
    for run in filter(None, chain(*orders)):
        response = response_in(run.ended)
        saved = response and response.saved_session
        if saved and (saved.data or saved.unreadable) and _partners(run.worker, sessions):
            return f"{run.worker} stores {saved.data_keys or 'something unreadable'} in it"
    for order, own_session in product(orders, sessions):
        users = {own_session.worker, *_partners(own_session.worker, sessions)}
        if may_outdate_message(serial, [run for run in order if run and run.worker in users]):
            return "the requests change data and flash different messages, and only one survives"
    return None


def _partners(worker: str, sessions: Sequence[Recording]) -> set[str]:
    """Return the other requests that use this one's session."""
    own = {signature for each in sessions if each.worker == worker for signature in each.replies}
    return {each.worker for each in sessions if own & each.replies.keys()} - {worker}


def _commands(run: SoloRun, without: Iterable[Recording] = ()) -> list[Command]:
    commands = [step.command for step in run.steps if step.command]
    for each in without:
        commands = [c for c in commands if signature_of(c, each.names) not in each.replies]
    return commands


def _conduct(run: SoloRun | None, private: Iterable[Recording]) -> Conduct | None:
    """Return a run's conduct without the middleware's own commands, and without its flash message.

    `may_outdate_message` judges the messages instead.
    """
    if run is None:
        return None
    ended = run.ended
    if response := response_in(ended):
        ended = replace(ended, value=replace(response, saved_session=None))
    commands = (command.argvs for command in _commands(run, without=private))
    return Conduct.of(commands, run.events, ended, mask=apply_display_names)
