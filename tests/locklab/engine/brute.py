"""A brute-force oracle that enumerates every schedule of a small program.

A program is a list of instructions. `behaviour` interprets it as a generator that yields requests
and receives replies. `as_worker` runs that generator through redis-py and the checker.
`enumerate_all` runs it against a dictionary and tries every interleaving by plain recursion,
without fakeredis or the checker's memoization. SQL is evaluated by replaying the whole history in a
new database, so the oracle does not depend on snapshot and restore either.

A program named "A2" is the second thread of worker A.
"""

import asyncio
import functools
import sqlite3
import tempfile
import threading
import zlib
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import redis

from locklab.engine.model.schedule import Move
from locklab.stores import ConnectionLost

KEYS = ("a", "n")
QUEUE = "q"  # the one list: RPUSH puts something in, BLPOP waits for it
COMPARE_AND_DELETE = """\
if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end
return 0
"""


#: Counts the schedules in which a blocked command was served, or stayed blocked forever.
coverage: Counter[str] = Counter()


class TooMany(Exception):
    """The program has more schedules than a test should try."""


# -- what a program does ---------------------------------------------------------------------------


def behaviour(program: tuple, name: str) -> Iterator[Any]:
    """Yields requests: (command, ...), ("pipe", ...), ("sleep", ms), ("now",), ("enter",), ..."""
    for kind, *details in program:
        if kind == "do":
            yield from _do(*details, name)
        elif kind == "acquire":
            key, ttl_ms, attempts, sleep_ms = details
            for _ in range(attempts):
                if (yield "SET NX", key, name, ttl_ms):
                    break
                if sleep_ms:
                    yield "sleep", sleep_ms
            else:
                return "gave up"
        elif kind == "watched":
            yield "WATCH", details[0]
            before = yield "GET", details[0]
            if not (yield "EXEC", ("SET", details[0], f"{before}{name}"), ("INCR", "n")):
                return "conflict"
        elif kind == "sql":
            try:
                yield "SQL", details[0]
            except sqlite3.Error as error:
                if details[1] == "stop":
                    return type(error).__name__
                if details[1] == "raise":
                    raise
        elif kind == "late":
            if (yield ("now",)) >= details[0]:
                return "late"
        elif kind == "raise":
            raise ValueError(name)
        else:
            yield (kind, *details)
    return "done"


def _do(request: tuple, stop_if: str, catch: bool, name: str) -> Iterator[Any]:
    """Send one command, optionally catching connection errors or raising on certain replies."""
    request = tuple(name if word == "me" else word for word in request)
    try:
        reply = yield request
    except redis.TimeoutError, redis.ConnectionError:
        if not catch:
            raise
        reply = "time-out"
    if (stop_if == "nothing" and not reply) or (stop_if == "something" and reply):
        raise ValueError(f"{name} stops")


# -- Running a program in the checker --------------------------------------------------------------


def as_worker(program: tuple) -> Callable[[Any], Any]:
    def worker(me: Any) -> Any:
        try:
            _perform(program, me, _ask).send(None)  # never really awaits
        except StopIteration as end:
            return end.value
        raise AssertionError("a plain worker has nothing to await")

    return worker


def as_workers(programs: dict) -> dict:
    """Return workers by letter, grouping the threads of each process."""
    by_letter: dict = {}
    for name, program in programs.items():
        by_letter.setdefault(name[0], []).append(as_worker(program))
    return {letter: tuple(threads) for letter, threads in by_letter.items()}


def as_functions(programs: dict) -> dict:
    """Compile each program to an ordinary function, so that state merging can analyze it."""
    return {name: _compile(program) for name, program in programs.items()}


@functools.cache
def _compile(program: tuple) -> Callable[[Any], Any]:
    lines, indent = ["def worker(me):"], "    "
    for kind, *details in program:
        lines += [indent + line for line in _lines(kind, *details)]
        indent = {"enter": " " * 8, "leave": " " * 4}.get(kind, indent)
    namespace = {"redis": redis, "_pipeline": _pipeline}
    exec("\n".join([*lines, "    return 'done'"]), namespace)
    return namespace["worker"]


def _lines(kind: str, *details: Any) -> list[str]:
    if kind == "do":
        request, stop_if, catch = details
        stops = {"": "False", "nothing": "not reply", "something": "reply"}[stop_if]
        return [
            "try:",
            f"    reply = {_request_source(*request)}",
            "except (redis.TimeoutError, redis.ConnectionError):",
            "    reply = 'time-out'" if catch else "    raise",
            f"if {stops}:",
            "    raise ValueError(f'{me.name} stops')",
        ]
    if kind == "acquire":
        key, ttl_ms, attempts, sleep_ms = details
        return [
            f"tries = {attempts}",
            f"while not {_request_source('SET NX', key, 'me', ttl_ms)}:",
            "    tries = tries - 1",
            f"    me.sleep({sleep_ms / 1000})",
            "    if not tries:",
            "        return 'gave up'",
        ]
    if kind == "watched":
        write = f"('SET', {details[0]!r}, f'{{before}}{{me.name}}')"
        return [
            f"me.redis.execute_command('WATCH', {details[0]!r})",
            f"before = {_request_source('GET', details[0])}",
            "try:",
            f"    _pipeline(me.redis, 'EXEC', [{write}, ('INCR', 'n')]).execute()",
            "except redis.WatchError:",
            "    return 'conflict'",
        ]
    return {
        "sleep": lambda ms: [f"me.sleep({ms / 1000})"],
        "late": lambda ms: [f"if round(me.now() * 1000) >= {ms}:", "    return 'late'"],
        "raise": lambda: ["raise ValueError(me.name)"],
        "enter": lambda: ["with me.critical_section():", "    pass"],
        "leave": lambda: [],
    }[kind](*details)


def _request_source(kind: str, *words: Any) -> str:
    """Return the Python expression that sends a request."""
    if kind in ("EXEC", "pipe"):
        return f"_pipeline(me.redis, {kind!r}, {[*words]!r}).execute()"
    written = ("me.name" if word == "me" else repr(word) for word in _wire(kind, *words))
    return f"me.redis.execute_command({', '.join(written)})"


def as_tasks(programs: dict) -> dict:
    """Return workers by letter, running the threads of each process as asyncio tasks."""

    def process(main: tuple, *others: tuple) -> Callable[[Any], Any]:
        async def worker(me: Any) -> Any:
            vars(me)["signal"] = asyncio.Event()
            tasks = [asyncio.create_task(_perform(other, me, _ask_async)) for other in others]
            try:
                return await _perform(main, me, _ask_async)
            finally:
                await asyncio.gather(*tasks, return_exceptions=True)

        return worker

    letters = dict.fromkeys(name[0] for name in programs)
    return {
        letter: process(*(program for name, program in programs.items() if name[0] == letter))
        for letter in letters
    }


async def _perform(program: tuple, me: Any, ask: Any) -> Any:
    section = ExitStack()
    running = behaviour(program, me.name)
    answer: Any = None
    with section:
        try:
            request = next(running)
            while True:
                if request[0] == "enter":
                    section.enter_context(me.critical_section())
                elif request[0] == "leave":
                    section.close()
                else:
                    try:
                        answer = await ask(me, request)
                    except (redis.TimeoutError, redis.ConnectionError, sqlite3.Error) as error:
                        request = running.throw(error)
                        continue
                request = running.send(answer)
        except StopIteration as end:
            return end.value


async def _ask(me: Any, request: tuple) -> Any:
    kind, *words = request
    if kind in ("set", "wait", "take", "free"):
        signal = vars(me).setdefault("signal", threading.Event())
        lock = vars(me).setdefault("lock", threading.Lock())
        if kind == "wait":
            return signal.wait(words[0] and words[0] / 1000)
        return {"set": signal.set, "take": lock.acquire, "free": lock.release}[kind]()
    if kind == "sleep":
        return me.sleep(words[0] / 1000)
    if kind == "now":
        return round(me.now() * 1000)
    if kind == "SQL":
        result = me.shared.bank.execute(words[0])
        return tuple(result.rows) or result.rowcount
    if kind in ("EXEC", "pipe"):
        try:
            return _pipeline(me.redis, kind, words).execute()
        except redis.WatchError:
            return None
    return me.redis.execute_command(*_wire(kind, *words))


async def _ask_async(me: Any, request: tuple) -> Any:
    """Perform a request with asyncio."""
    kind, *words = request
    if kind == "set":
        return me.signal.set()
    if kind == "wait":
        try:
            return await asyncio.wait_for(me.signal.wait(), words[0] and words[0] / 1000)
        except TimeoutError:
            return False
    if kind == "sleep":
        return await asyncio.sleep(words[0] / 1000)
    if kind == "now":
        return round(asyncio.get_running_loop().time() * 1000)
    if kind in ("EXEC", "pipe"):
        try:
            return await _pipeline(me.aredis, kind, words).execute()
        except redis.WatchError:
            return None
    return await me.aredis.execute_command(*_wire(kind, *words))


def _pipeline(client: Any, kind: str, commands: list) -> Any:
    pipeline = client.pipeline(transaction=kind == "EXEC")
    for command in commands:
        pipeline.execute_command(*_wire(*command))
    return pipeline


def _wire(kind: str, *words: Any) -> tuple:
    if kind == "SET NX":
        return ("SET", words[0], words[1], "NX", "PX", words[2])
    if kind == "EVAL":
        return ("EVAL", COMPARE_AND_DELETE, 1, *words)
    if kind == "BLPOP":
        return (kind, words[0], words[1] / 1000)
    return (kind, *words)


def check(salt: int, sql: bool = False) -> Callable[[Any], str | None]:
    """Return a check that hashes all observable final state and fails for a third of the hashes."""

    def at_the_end(lab: Any) -> str | None:
        ends = [
            (w, str(o), lab.returned.get(w), type(o.error).__name__)
            for w, o in sorted(lab.outcome.items())
        ]
        store: list = [(key, lab.redis.get(key), lab.redis.pttl(key)) for key in KEYS]
        store.append((QUEUE, tuple(lab.redis.lrange(QUEUE, 0, -1)), -1))
        store += lab.shared.bank.execute(ALL_ROWS).rows if sql else []
        return "wrong" if _is_wrong(salt, lab.now_ms, ends, store) else None

    return at_the_end


def _is_wrong(salt: int, now_ms: int, ends: list, store: list) -> bool:
    return zlib.crc32(repr((salt, now_ms, ends, store)).encode()) % 3 == 0


# -- Running a program in the oracle ---------------------------------------------------------------

TIMED_OUT, REFUSED = object(), object()


class Local(NamedTuple):
    """The state of one thread: the replies that it has received, and its next request."""

    received: tuple = ()
    pending: tuple | None = None  # the request it is stopped at; None: it has ended
    end: tuple = ()  # (how, value, exception)
    wakes_at: int | None = None
    ran: int = 0  # how many commands of its pending pipeline have run
    replies: tuple = ()  # of that pipeline
    watches: tuple | None = None  # (key, its number of changes), on the connection in use
    session: int = 0  # of its connections to the database, the one in use
    waits: bool = False  # in BLPOP, at the server
    late: tuple | None = None  # a delayed reply that has not been delivered yet


class State(NamedTuple):
    now_ms: int
    store: dict  # key -> (value, last instant or None)
    changes: dict  # key -> how often it has changed
    workers: dict
    budget: dict
    inside: frozenset = frozenset()
    violated: bool = False
    history: tuple = ()  # (session, statement), or (session, None): it ended
    queue: tuple = ()  # threads blocked in BLPOP, in order of arrival
    served: bool = False
    delayed: tuple = ()  # (sender, command, watched key)
    unreplicated: tuple = ()  # what the store was before each of the last changes
    down: bool = False
    signals: frozenset = frozenset()  # processes whose event is set
    taken: frozenset = frozenset()  # processes whose thread lock is held
    lag: int = 1
    # (process, "now" or "section"): it read the clock, or entered or left a critical section.
    actions: frozenset = frozenset()
    first: dict = {}  # the initial threads of each process that may still start late


@dataclass
class Counts:
    schedules: int = 0
    violating: int = 0
    cut: int = 0
    best: Any = None
    kind_sets: set = field(default_factory=set)  # kinds of move that occur in one schedule


def enumerate_all(
    programs: dict,
    pauses: int,
    faults: dict,
    moves_max: int,
    salt: int,
    nodes_max: int = 500,
    sql: bool = False,
    lag: int = 1,
) -> Counts:
    counts = Counts()
    nodes = 0
    start = State(
        0,
        {},
        dict.fromkeys((*KEYS, QUEUE), 0),
        {},
        {"t": pauses, **faults},
        history=(("setup", None),) if sql else (),
        lag=lag,
    )
    for name in programs:
        start = _resume(start, programs, name, Local())
    start = start._replace(first=_may_start_late(start))

    def explore(state: State, path: tuple) -> None:
        nonlocal nodes
        nodes += 1
        if nodes > nodes_max:
            raise TooMany
        if state.violated:
            _keep_if_best(counts, path)
        enabled = _enabled(state, programs)
        if not enabled:
            wrong = state.violated or _final_state_fails(state, salt)
            counts.schedules += 1
            counts.violating += wrong
            counts.kind_sets.add(frozenset(move.kind for move in path))
            coverage["answered late"] += state.served
            coverage["stuck"] += any(not local.end for local in state.workers.values())
            if wrong:
                _keep_if_best(counts, path)
        elif len(path) == moves_max:
            counts.cut += 1
        else:
            for move, after in enabled:
                explore(after, (*path, move))

    explore(start, ())
    return counts


def _keep_if_best(counts: Counts, path: tuple) -> None:
    workers = [move.worker for move in path if move.worker]
    key = (
        len(path),
        sum(move.kind not in ("", "+", "t") for move in path),
        sum(move.kind == "t" for move in path),
        sum(a != b for a, b in zip(workers, workers[1:], strict=False)),
        [(("", *"+-^?~!tfedu").index(m.kind), m.thread, m.worker or "") for m in path],
    )
    if counts.best is None or key < counts.best[0]:
        counts.best = (key, path)


def _final_state_fails(state: State, salt: int) -> bool:
    ends = []
    for letter in sorted({name[0] for name in state.workers}):
        threads = [local for name, local in state.workers.items() if name[0] == letter]
        over = all(local.end for local in threads)
        ends.append((letter, *(threads[0].end if over else ("stuck", None, "NoneType"))))
    store = []
    for key in KEYS:
        value, last = state.store.get(key, (None, None))
        ttl = -2 if value is None else -1 if last is None else last - state.now_ms
        store.append((key, value, ttl))
    store.append((QUEUE, state.store.get(QUEUE, ((), None))[0], -1))
    if state.history:
        store += answers((*state.history, ("check", ALL_ROWS)))[-1]
    return _is_wrong(salt, state.now_ms, ends, store)


def _enabled(state: State, programs: dict) -> list:
    if all(local.pending is None for local in state.workers.values()):
        return []
    edges = []
    for name, local in state.workers.items():
        kinds = _thread_steps(state, name, local, programs)
        edges += [(Move(kind, name[0], int(name[1:] or 1)), after) for kind, after in kinds]
    edges += [
        (Move("+", letter), _start_late(state, programs, letter))
        for letter, first in state.first.items()
        if state.now_ms and first == _process(state, letter)
    ]
    ends = [local.wakes_at for local in state.workers.values() if local.wakes_at is not None]
    ends += [last + 1 for _, last in state.store.values() if last is not None]
    can_run = any(map(_can_run, state.workers.values()))
    if not ends and not can_run:
        return []  # the remaining threads are blocked forever
    if ends and (not can_run or state.budget["t"]):
        spent = _spend(state, "t") if can_run else state
        edges.append((Move("t"), _advance_time(spent, programs, min(ends))))
    edges += [
        (Move(kind), _inject_server_fault(_spend(state, kind), programs, kind))
        for kind in "fedu"
        if state.budget.get(kind) and _can_happen(state, kind)
    ]
    return edges


def _process(state: State, letter: str) -> dict:
    return {name: local for name, local in state.workers.items() if name[0] == letter}


def _may_start_late(state: State) -> dict:
    letters = {name[0] for name, local in state.workers.items() if local.pending}
    return {
        letter: _process(state, letter)
        for letter in sorted(letters)
        if (letter, "now") in state.actions and (letter, "section") not in state.actions
    }


def _start_late(state: State, programs: dict, letter: str) -> State:
    first = {other: local for other, local in state.first.items() if other != letter}
    state = state._replace(
        first=first, signals=state.signals - {letter}, taken=state.taken - {letter}
    )
    for name in _process(state, letter):
        state = _resume(state, programs, name, Local())
    return state


def _can_run(local: Local) -> bool:
    asks = local.pending is not None and local.pending[0] not in ("sleep", "wait", "take")
    return asks and not local.waits


def _thread_steps(
    state: State, name: str, local: Local, programs: dict
) -> Iterator[tuple[str, State]]:
    """Yield (kind of step, next state) for each enabled step of one thread."""
    if local.late is not None:
        yield "", _arrive(state, programs, name)
    elif _can_run(local) and state.down and local.pending[0] != "SQL":
        yield "", _deliver_error(state, programs, name, REFUSED)
    elif _can_run(local):
        yield "", _record_unreplicated(state, _serve(_run(state, programs, name), programs))
        would_wait = _would_wait(state, local.pending)  # then no reply could be lost or late
        for kind in "-?~":
            if state.budget.get(kind) and not (would_wait and kind != "~"):
                spent = _spend(state, kind)
                if kind == "-":
                    after = _run(spent, programs, name, late=True)
                elif kind == "?":
                    after = _run(spent, {}, name)  # the store only
                    after = _time_out(after, programs, name, local)
                else:
                    after = _time_out(_delay(spent, name, local), programs, name, local)
                yield kind, _record_unreplicated(state, _serve(after, programs))
    if state.budget.get("^") and any(thread_name == name for thread_name, *_ in state.delayed):
        yield (
            "^",
            _record_unreplicated(state, _serve(_late_request(_spend(state, "^"), name), programs)),
        )
    process = {n: thread for n, thread in state.workers.items() if n[0] == name[0]}
    if (
        len(name) == 1
        and state.budget.get("!")
        and any(thread.pending for thread in process.values())
    ):
        yield "!", _crash(_spend(state, "!"), process)


def _crash(state: State, process: dict) -> State:
    gone = Local(end=("crashed", None, "NoneType"))
    history = state.history
    for name, local in process.items():
        history = _ended(history, name, local)
    return state._replace(
        workers={**state.workers, **dict.fromkeys(process, gone)},
        inside=state.inside - set(process),
        history=history,
        queue=tuple(waiter for waiter in state.queue if waiter not in process),
    )


def _record_unreplicated(before: State, after: State) -> State:
    """Keep the store from before a write, so that a failover can lose that write."""
    if "f" not in after.budget or before.store == after.store:
        return after
    return after._replace(unreplicated=(*after.unreplicated, before.store)[-after.lag :])


def _arrive(state: State, programs: dict, name: str) -> State:
    local = state.workers[name]._replace(late=None)
    received = state.workers[name].late
    if not received:  # the next command of the pipeline is pending
        return state._replace(workers={**state.workers, name: local})
    return _resume(state, programs, name, local._replace(received=(*local.received, *received)))


def _deliver_error(state: State, programs: dict, name: str, reply: Any) -> State:
    local = state.workers[name]
    return _resume(
        state, programs, name, local._replace(received=(*local.received, reply), watches=None)
    )


def _delay(state: State, name: str, local: Local) -> State:
    if "^" not in state.budget:
        return state
    request = local.pending[1 + local.ran] if local.pending[0] == "pipe" else local.pending
    return state._replace(delayed=(*state.delayed, (name, request, local.watches)))


def _late_request(state: State, name: str) -> State:
    index = [thread_name for thread_name, *_ in state.delayed].index(name)
    _, request, watches = state.delayed[index]
    state = state._replace(delayed=state.delayed[:index] + state.delayed[index + 1 :])
    if request[0] == "WATCH" or _would_wait(state, request):  # its connection has ended
        return state
    sender = state._replace(workers={name: Local(pending=request, watches=watches)})
    return _run(sender, {}, name)._replace(workers=state.workers)


def _can_happen(state: State, kind: str) -> bool:
    if kind == "f":
        return bool(state.unreplicated)
    if kind == "e":
        return not state.down and any(last is not None for _, last in state.store.values())
    return state.down == (kind == "u")


def _inject_server_fault(state: State, programs: dict, kind: str) -> State:
    """Apply a failover, an eviction, an outage or a recovery."""
    if kind == "u":
        return state._replace(down=False)
    if kind == "e":
        gone = {key for key, (_, last) in state.store.items() if last is not None}
        return state._replace(
            store={k: v for k, v in state.store.items() if k not in gone},
            changes={k: n + (k in gone) for k, n in state.changes.items()},
        )
    store = state.store
    if kind == "f":
        store = {
            k: (value, last)
            for k, (value, last) in state.unreplicated[0].items()
            if last is None or last >= state.now_ms
        }
    waited = state.queue
    changes = {key: n + 1 for key, n in state.changes.items()}  # no EXEC that watches succeeds
    state = state._replace(
        store=store,
        changes=changes,
        queue=(),
        delayed=(),
        down=kind == "d",
        unreplicated=() if kind == "f" else state.unreplicated,
    )
    for name in waited:
        state = _deliver_error(state, programs, name, REFUSED)
    return state


def _spend(state: State, kind: str) -> State:
    return state._replace(budget={**state.budget, kind: state.budget[kind] - 1})


def _advance_time(state: State, programs: dict, now_ms: int) -> State:
    store, changes = dict(state.store), dict(state.changes)
    for key, (_, last) in state.store.items():
        if last is not None and last < now_ms:
            del store[key]
            changes[key] += 1
    state = state._replace(now_ms=now_ms, store=store, changes=changes)
    for name in state.workers:
        local = state.workers[name]
        if local.wakes_at is not None and local.wakes_at <= now_ms:
            state = state._replace(queue=tuple(waiter for waiter in state.queue if waiter != name))
            state = _resume(state, programs, name, local._replace(received=(*local.received, None)))
    return state


def _would_wait(state: State, request: tuple) -> bool:
    return request[0] == "BLPOP" and request[1] not in state.store


def _serve(state: State, programs: dict) -> State:
    """Hand queued items to the threads blocked in BLPOP, in order of arrival."""
    while state.queue and QUEUE in state.store:
        name, *rest = state.queue
        store = dict(state.store)
        reply = _pop(store)
        state = state._replace(store=store, queue=tuple(rest), served=True)
        local = state.workers[name]
        state = _resume(state, programs, name, local._replace(received=(*local.received, reply)))
    return state


def _pop(store: dict) -> list:
    (first, *rest), last = store.pop(QUEUE)
    if rest:
        store[QUEUE] = (tuple(rest), last)
    return [QUEUE, first]


def _run(state: State, programs: dict, name: str, late: bool = False) -> State:
    """Execute the pending command. The reply is lost if `programs` is empty, delayed if `late`."""
    local = state.workers[name]
    request = local.pending
    store, changes = dict(state.store), dict(state.changes)
    if _would_wait(state, request):
        wakes_at = state.now_ms + request[2] if request[2] else None
        waiting = local._replace(waits=True, wakes_at=wakes_at)
        return state._replace(workers={**state.workers, name: waiting}, queue=(*state.queue, name))
    if request[0] == "pipe":
        reply = _execute(store, changes, state.now_ms, request[1 + local.ran])
        replies, ran = (*local.replies, reply), local.ran + 1
        local = local._replace(replies=replies, ran=ran)
        reply = list(replies)
        if any(isinstance(item, redis.ResponseError) for item in replies):
            reply = next(item for item in replies if isinstance(item, redis.ResponseError))
        done = ran == len(request) - 1
    elif request[0] == "EXEC":
        watched, done = local.watches, True
        local = local._replace(watches=None)
        if watched is not None and changes[watched[0]] != watched[1]:
            reply = None
        else:
            reply = [_execute(store, changes, state.now_ms, command) for command in request[1:]]
            errors = [item for item in reply if isinstance(item, redis.ResponseError)]
            reply = errors[0] if errors else reply
    elif request[0] == "WATCH":
        local, reply, done = local._replace(watches=(request[1], changes[request[1]])), True, True
    elif request[0] == "SQL":
        history = (*state.history, (f"{name}{local.session}", request[1]))
        state, reply, done = state._replace(history=history), answers(history)[-1], True
    else:
        reply, done = _execute(store, changes, state.now_ms, request), True
    if late:
        local = local._replace(late=(reply,) if done else ())
    state = state._replace(store=store, changes=changes, workers={**state.workers, name: local})
    if not done or not programs or late:
        return state
    return _resume(state, programs, name, local._replace(received=(*local.received, reply)))


def _time_out(state: State, programs: dict, name: str, local: Local) -> State:
    """The worker's client gives up waiting and drops its connection, with what it watched."""
    timed_out = local._replace(received=(*local.received, TIMED_OUT), watches=None)
    if local.pending[0] == "SQL":
        state = state._replace(history=_ended(state.history, name, local))
        timed_out = timed_out._replace(watches=local.watches, session=local.session + 1)
    return _resume(state, programs, name, timed_out)


def _ended(history: tuple, name: str, local: Local) -> tuple:
    return (*history, (f"{name}{local.session}", None)) if history else ()


def _resume(state: State, programs: dict, name: str, local: Local) -> State:
    """Run a thread to its next request, followed by any sibling threads that it unblocks."""
    state = _run_alone(state, programs, name, local)
    for other, waiting in state.workers.items():
        if other[0] == name[0] and _is_unblocked(state, other, waiting):
            resumed = waiting._replace(received=(*waiting.received, True))
            if waiting.pending[0] == "take":
                state = state._replace(taken=state.taken | {name[0]})
            return _resume(state, programs, other, resumed)
    return state


def _is_unblocked(state: State, name: str, local: Local) -> bool:
    request = local.pending or ("",)
    return (request[0] == "wait" and name[0] in state.signals) or (
        request[0] == "take" and name[0] not in state.taken
    )


def _run_alone(state: State, programs: dict, name: str, local: Local) -> State:
    """Replay a thread's generator on all its replies, up to its next request."""
    running = behaviour(programs[name], name[0])
    answers = iter(local.received)
    received, fresh = list(local.received), len(local.received)
    given = 0
    end: tuple = ()
    try:
        request = next(running)
        while True:
            if request[0] in ("enter", "leave", "set", "free"):
                if given == fresh:
                    state = _apply_local_action(state, name, request[0])
                request = next(running)
                continue
            if given == fresh:
                at_once = _immediate_reply(state, name, request)
                if at_once is None:
                    break
                if request[0] == "take":
                    state = state._replace(taken=state.taken | {name[0]})
                if request[0] == "now":
                    state = state._replace(actions=state.actions | {(name[0], "now")})
                received.append(at_once)
                fresh += 1
                answers = iter([at_once])
            given += 1
            answer = next(answers)
            if answer is TIMED_OUT or answer is REFUSED:
                lost = redis.ConnectionError if answer is REFUSED else redis.TimeoutError
                request = running.throw((ConnectionLost if request[0] == "SQL" else lost)())
            elif isinstance(answer, Exception):
                request = running.throw(answer)
            else:
                request = running.send(answer)
    except StopIteration as finished:
        request, end = None, ("returned", finished.value, "NoneType")
    except Exception as error:
        request, end = None, ("raised", None, type(error).__name__)
    inside = state.inside - {name} if end else state.inside
    waits_ms = request[1] if request and request[0] in ("sleep", "wait") else None
    wakes_at = None if waits_ms is None else state.now_ms + waits_ms
    history = _ended(state.history, name, local) if end else state.history
    local = local._replace(
        received=tuple(received),
        pending=request,
        end=end,
        wakes_at=wakes_at,
        ran=0,
        replies=(),
        waits=False,
        late=None,
    )
    workers = {**state.workers, name: local}
    return state._replace(workers=workers, inside=inside, history=history)


def _apply_local_action(state: State, name: str, action: str) -> State:
    """Apply an action that needs no reply and does not count as a step."""
    if action in ("enter", "leave"):
        state = state._replace(actions=state.actions | {(name[0], "section")})
    if action == "enter":
        violated = state.violated or bool(state.inside)
        return state._replace(inside=state.inside | {name}, violated=violated)
    if action == "leave":
        return state._replace(inside=state.inside - {name})
    if action == "set":
        return state._replace(signals=state.signals | {name[0]})
    return state._replace(taken=state.taken - {name[0]})


def _immediate_reply(state: State, name: str, request: tuple) -> Any:
    """Return the reply to a request that does not block, or None if it blocks."""
    if request[0] == "now":
        return state.now_ms
    return _is_unblocked(state, name, Local(pending=request)) or None


TABLES = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER CHECK (balance > 0))",
    "INSERT INTO account VALUES (1, 100)",
)
ALL_ROWS = "SELECT id, balance FROM account ORDER BY id"


@functools.cache
def answers(history: tuple) -> list:
    """Replay a history of statements in a new database, and return each result."""
    memory = "/dev/shm" if Path("/dev/shm").is_dir() else None
    with tempfile.TemporaryDirectory(dir=memory) as folder, ExitStack() as stack:
        path = Path(folder, "db")
        path.write_bytes(_new_database())

        def connect() -> sqlite3.Connection:
            connection = sqlite3.connect(path, isolation_level=None, timeout=0)
            stack.callback(connection.close)
            return connection

        sessions: dict = {}
        return [_answer(sessions, connect, *entry) for entry in history]


@functools.cache
def _new_database() -> bytes:
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        for statement in TABLES:
            connection.execute(statement)
        return connection.serialize()


def _answer(sessions: dict, connect: Any, session: str, statement: str | None) -> Any:
    if session not in sessions:
        sessions[session] = connect()
    if statement is None:
        sessions.pop(session).close()
        return None
    try:
        cursor = sessions[session].execute(statement)
        return cursor.rowcount if cursor.description is None else tuple(cursor.fetchall()) or 0
    except sqlite3.Error as error:
        return error


def _execute(store: dict, changes: dict, now_ms: int, command: tuple) -> Any:
    kind, key, *words = command
    if kind == "BLPOP":
        return _pop(store)
    value, last = store.get(key, (None, None))
    if kind == "RPUSH":
        store[key] = ((*(value or ()), *words), last)
        return len(store[key][0])
    if kind == "GET":
        return value
    if kind == "SET NX" and value is not None:
        return None
    if kind == "DEL" or (kind == "EVAL" and value == words[0]):
        changes[key] += value is not None
        store.pop(key, None)
        return int(value is not None)
    if kind == "EVAL" or (kind == "PEXPIRE" and value is None):
        return 0
    changes[key] += 1
    if kind in ("SET", "SET NX"):
        store[key] = (str(words[0]), None if kind == "SET" else now_ms + words[1])
        return True
    if kind == "PEXPIRE":
        store[key] = (value, now_ms + words[0])
        return 1
    assert kind == "INCR"
    try:
        store[key] = (str(int(value or 0) + 1), last)
    except ValueError:
        changes[key] -= 1
        return redis.ResponseError("value is not an integer or out of range")
    return int(value or 0) + 1
