"""Find the state of the framework's middleware, and test whether each request may have a copy.

Call stacks show which commands the session handler and Laravel's `throttle` send. The user's own
`RateLimiter` has another caller, so it is never among them. Each request is recorded while it runs
first. The serial orders then run again, and the recordings answer those commands:

    serial run     shared state                        private state
    A, then B      INCR hits -> 1, INCR hits -> 2      both get the recorded 1

With `throttle:60,1`, both requests do the same as before, so the count has carried nothing from A
to B, and a search may leave it out. With `throttle:1,1`, B is no longer refused, so it must stay.
A session that requests share must also stay if one of them stores more than a flash message in it.

Known gaps: the test sees only what these requests do one at a time. Two requests never reach a
limit of three, so a burst that exceeds it is missed. So is a lost flash message, a refused
request that uses up its limit, and any change that such a request makes to an encrypted session.
No fault hits a private command.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from http import HTTPStatus
from itertools import chain

from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.commands import Command
from locklab.engine.model.external import external_programs
from locklab.engine.model.middleware import Middleware, Recording, Separation, Signature
from locklab.engine.model.option_names import option
from locklab.engine.model.response import response_in
from locklab.engine.model.timestamps import start_s
from locklab.engine.model.trace import Trace, step_of
from locklab.engine.model.transitions import Transition, touched_names
from locklab.engine.search.state_space import StateSpace
from locklab.sql.tokens import Kind

#: A session's ID has at least 26 characters, and a hashed key of the throttle at least 32.
_NAME = re.compile(rb"[\w:.|-]{20,}")
_TOO_MANY = HTTPStatus.TOO_MANY_REQUESTS
#: The runs of the workers in one serial order. None stands for a worker that never finishes.
_Order = list[SoloRun | None]


def signature_of(command: Command, names: frozenset[bytes]) -> Signature:
    """Identify a command among those of a middleware that selects its rows by these names."""
    return Signature(*Request.of(command), _names_in(command) & names)


def uses_state(command: Command, recording: Recording) -> bool:
    """Whether any command uses the recorded data. The sessions have their table to themselves."""
    _, target, names = signature_of(command, recording.names)
    if not recording.table:
        return any(target == each.target for each in recording.replies)
    return target == recording.table and (recording.kind is Middleware.SESSION or bool(names))


def find_middleware(serial: SerialExecutions) -> tuple[Recording, ...]:
    """Return the recordings of all requests. The first call costs a run of each."""
    survey = serial.space.store_states.middleware
    if survey.found is None:
        survey.found = tuple(chain(*(_record(serial, name) for name in serial.space.worker_names)))
    return survey.found


def separate(serial: SerialExecutions) -> Separation:
    """Decide which middleware may be private. The first call costs several runs of each request."""
    survey = serial.space.store_states.middleware
    if survey.separation is None:
        survey.separation = _separate(serial, find_middleware(serial))
    return survey.separation


def _names_in(command: Command) -> frozenset[bytes]:
    if (statement := command.statement) is None:
        return frozenset()
    literals = (token.text.encode() for token in statement.tokens if token.kind is Kind.STRING)
    # A parameter begins with its type, and "s" stands for a string.
    parameters = (word[1:] for word in command.argvs[0][2:] if word.startswith(b"s"))
    return frozenset(chain(*map(_NAME.findall, chain(literals, parameters))))


def _record(serial: SerialExecutions, worker: str) -> Iterator[Recording]:
    programs = external_programs([serial.space.reply_tree.workers[worker]])
    run = serial.run_alone(worker, serial.start) if programs else None
    if run is None or not response_in(run.ended):
        return
    steps = tuple(step_of(number, step) for number, step in enumerate(run.steps, 1))
    start = serial.contents(serial.start)
    trace = Trace(worker, (worker,), steps, {}, None, None, None, "", True, start, start_s())
    senders = programs[0].middleware_steps(worker, trace)
    for kind in Middleware:
        own = [step.transition for step in steps if senders.get(step.number) is kind]
        if recording := _recording(worker, kind, own):
            yield recording


def _recording(worker: str, kind: Middleware, steps: Sequence[Transition]) -> Recording | None:
    """BEGIN and COMMIT name no data, so they are not recorded, and stay in the search."""
    sent = [(step.command, step.reply) for step in steps if step.command and step.reply is not None]
    sent = [(command, reply) for command, reply in sent if Request.of(command).target]
    if not sent:
        return None
    first = sent[0][0]
    table = Request.of(first).target if first.statement else ""
    if table:  # Laravel's session handler may also load the user, which is the application's data.
        sent = [(command, reply) for command, reply in sent if Request.of(command).target == table]
    names = frozenset[bytes]().union(*(_names_in(c) for c, _ in sent if c.name == "SELECT"))
    replies = defaultdict(list)
    for command, reply in sent:
        replies[signature_of(command, names)].append(reply)
    written = frozenset(chain(*map(touched_names, steps)))
    recorded = {signature: tuple(each) for signature, each in replies.items()}
    return Recording(worker, kind, names, recorded, written, table)


def _separate(serial: SerialExecutions, found: tuple[Recording, ...]) -> Separation:
    shared = _run_orders(serial) if found else []
    obstacles: dict[Middleware, str] = {}
    for recording in found:
        if obstacle := _obstacle(serial, recording, found, shared):
            obstacles.setdefault(recording.kind, obstacle)
    kinds = Separation(found, obstacles).kinds
    # Usually both pass together. Only if they do not is each tested alone, to keep the other.
    if len(kinds) > 1 and not _carried(serial, Separation(found, obstacles).private, shared):
        return Separation(found, obstacles)
    for kind in kinds:
        private = [each for each in Separation(found, obstacles).private if each.kind <= kind]
        if carried := _carried(serial, private, shared):
            obstacles[kind] = carried
    return Separation(found, obstacles)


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
    start = serial.contents(serial.start)
    if not all(name in start for name in own.written):  # Its random ID would differ between runs.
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
    for name in {each.worker for each in private}:
        workers[name] = external_programs([workers[name]])[0].with_private(private)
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
        if saved and (saved.data or saved.unreadable) and _shares_session(run.worker, sessions):
            return f"{run.worker} stores {saved.data_keys or 'something unreadable'} in it"
    return None


def _shares_session(worker: str, sessions: Sequence[Recording]) -> bool:
    own = {signature for each in sessions if each.worker == worker for signature in each.replies}
    return any(own & each.replies.keys() for each in sessions if each.worker != worker)


def _commands(run: SoloRun, without: Iterable[Recording] = ()) -> list[Command]:
    commands = [step.command for step in run.steps if step.command]
    for each in without:
        commands = [c for c in commands if signature_of(c, each.names) not in each.replies]
    return commands


def _conduct(run: SoloRun | None, private: Iterable[Recording]) -> object:
    """Return what a worker sends and answers. Its headers would show the throttle's count."""
    if run is None:
        return None
    response = response_in(run.ended)
    ending = (response.status, response.location, response.body) if response else str(run.ended)
    return [command.argvs for command in _commands(run, without=private)], ending
