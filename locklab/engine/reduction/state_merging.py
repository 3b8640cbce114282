"""A reduction that merges runs with equal call stacks and live variables.

A worker that polls for a lock keeps returning to the same state, and one that has written a new
balance no longer needs the old one. Such runs behave identically from then on, even though they
received different replies, so they can share a node of the reply tree.

A snapshot covers the call stack, the live variables, the random generator, the `me` handle, its
Redis client, and the globals (see `global_state`). Merging is sound only if nothing else retains a
reply. An attribute added to the client's connection pool, for example, is missed.

A run is never merged if it has several threads, has used a store other than Redis, or is inside a
`for` loop or a `with` block. Nor is it merged if it holds anything but scalars, tuples, and plain
objects that refer to its handle or client, such as a lock.
"""

import inspect
from collections.abc import Hashable, Iterator, Mapping
from types import FrameType
from typing import Any

from locklab.engine.model.commands import Waiting
from locklab.engine.redis import private_apis
from locklab.engine.reduction.bytecode import Bytecode
from locklab.engine.reduction.clock_reads import Reading
from locklab.engine.reduction.global_state import (
    SCALAR_TYPES,
    NotComparable,
    fingerprint_globals,
    scalar_key,
)
from locklab.engine.runtime import connection, process

#: A dead variable is ignored only if it has one of these types. Others may have a destructor.
_NO_DESTRUCTOR = {*SCALAR_TYPES, Reading}
#: Modules whose frames lie between worker code and the point where it is suspended.
_LIBRARY_MODULES = (
    "locklab.engine.",
    "redis.client",
    "redis.commands.",
    "redis.connection",
    "redis.retry",
    "redis.utils",
    "redis._parsers",
)
#: Wrappers in those modules. Worker code calls them by the name of the wrapped function.
_WRAPPERS = {private_apis.WRAPPER_NAME, "dispatch", "<lambda>"}
#: Code that uses one of these names can read variables that appear to be dead.
_INTROSPECTION_NAMES = {"currentframe", "dir", "eval", "exec", "locals", "vars", "_getframe"}
#: Code flags of generators and coroutines.
_RESUMABLE_FLAGS = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
#: What `__reduce_ex__` returns as the constructor of an object without custom pickling.
_DEFAULT_CONSTRUCTOR = object().__reduce_ex__(2)[0]


def snapshot(run: process.Process) -> Hashable:
    """Return a key that is equal for runs that will behave identically, or None if unsure."""
    main = run.threads[0]
    if len(run.threads) > 1 or run.loop is not None or main.gr_context:
        return None
    try:
        return _SnapshotBuilder(run).build(main.gr_frame), fingerprint_globals(run.function)
    except NotComparable:
        return None


class _SnapshotBuilder:
    """Converts the state of one suspended run into a hashable value."""

    def __init__(self, run: process.Process) -> None:
        self._run, self._client = run, vars(run.me).get("redis")
        self._handles = {id(run.me): "me"}
        if self._client is not None:
            self._handles[id(self._client)] = "client"
        self._visited: dict[int, int] = {}  # object ID -> visit order, for cycles and aliases

    def build(self, frame: FrameType) -> Hashable:
        """Capture the run's state, from the innermost `frame` out to the worker function."""
        parts: list[Hashable] = [hash(self._run.random.getstate()), *self._handle_state()]
        callee, options, frame = self._skip_library_frames(frame)
        parts.append(options)
        while frame.f_code is not process.call.__code__:
            parts += self._frame_state(frame, callee)
            callee, frame = frame.f_code.co_name, _caller(frame)
        return tuple(parts)

    def _handle_state(self) -> Iterator[Hashable]:
        """Yield the state of the `me` handle and its Redis client."""
        for name, obj in vars(self._run.me).items():
            if name == "shared" and any(not attribute.startswith("_") for attribute in vars(obj)):
                raise NotComparable  # the worker has used a store other than Redis
            if name not in ("_process", "_ask_async", "shared", "simulated_server"):
                yield name, self._fingerprint(obj)
        if self._client is not None:
            sessions = connection.connection_state(self._client)
            if sessions is None:
                raise NotComparable
            yield sessions

    def _skip_library_frames(self, frame: FrameType) -> tuple[str, Any, FrameType]:
        """Walk out to worker code; return (callee name, command options, worker frame)."""
        callee, options = "", None
        while frame.f_globals.get("__name__", "").startswith(_LIBRARY_MODULES):
            if frame.f_code is private_apis.EXECUTE_COMMAND_CODE:
                client, keywords = private_apis.client_and_options(_variables(frame))
                if client is not self._client:
                    raise NotComparable
                options = self._fingerprint(tuple(keywords.items()))
            elif options is not None and not _is_tail_call(frame):
                raise NotComparable  # this frame still has to process the reply
            if frame.f_code.co_name not in _WRAPPERS:
                callee = frame.f_code.co_name
            frame = _caller(frame)
        pending = self._run.pending_actions[0]
        sleeps = isinstance(pending, Waiting) and pending.command is None
        if sleeps != (options is None):
            raise NotComparable
        return callee, options, frame

    def _frame_state(self, frame: FrameType, callee: str) -> Iterator[Any]:
        """Yield a frame's code position and the variables that can still matter.

        Args:
            callee: the function that this frame must have called directly. Otherwise a C function
                such as `map` lies in between, and its state cannot be inspected.
        """
        code, function = frame.f_code, Bytecode.of(frame.f_code)
        call = function.index_at(frame.f_lasti)
        load = function.callee_load(call)
        if load is None or load.argval != callee or function.has_stack_temporaries(call):
            raise NotComparable
        if code.co_flags & _RESUMABLE_FLAGS or _INTROSPECTION_NAMES.intersection(code.co_names):
            raise NotComparable
        yield code, call
        live = function.live_after(call)
        for name, obj in _variables(frame).items():
            if name in live or type(obj) not in _NO_DESTRUCTOR:
                yield name, self._fingerprint(obj)

    def _fingerprint(self, obj: Any) -> Any:
        kind = type(obj)
        if kind in SCALAR_TYPES:
            return scalar_key(obj)
        if kind is tuple:
            return kind, *map(self._fingerprint, obj)
        if id(obj) in self._handles:
            return self._handles[id(obj)]
        if id(obj) in self._visited:
            return kind, self._visited[id(obj)]
        self._visited[id(obj)] = len(self._visited)
        return kind, *(
            (name, self._fingerprint(member)) for name, member in self._attributes(obj).items()
        )

    def _attributes(self, obj: Any) -> Mapping[str, Any]:
        """Return the attributes of a thread-local, or a plain object holding `me` or its client."""
        if type(obj) is private_apis.PythonLocal:
            return private_apis.attributes_of_local(obj)
        try:
            attributes: Mapping[str, Any] = object.__getattribute__(obj, "__dict__")
            if any(id(member) in self._handles for member in attributes.values()):
                constructor, arguments, state, *extras = obj.__reduce_ex__(2)
                plain = (
                    constructor is _DEFAULT_CONSTRUCTOR
                    and arguments == (type(obj),)
                    and not any(extras)
                )
                if plain and state is attributes:
                    return attributes
        except Exception as error:  # objects that refuse pickling raise various exceptions
            raise NotComparable from error
        raise NotComparable


def _caller(frame: FrameType) -> FrameType:
    if frame.f_back is None:
        raise NotComparable
    return frame.f_back


def _is_tail_call(frame: FrameType) -> bool:
    """Return whether a frame immediately returns the result of the call that it is in."""
    function = Bytecode.of(frame.f_code)
    return function.instructions[function.index_at(frame.f_lasti) + 1].opname == "RETURN_VALUE"


def _variables(frame: FrameType) -> dict[str, Any]:
    """Return a copy of a function frame's local variables."""
    if not frame.f_code.co_flags & inspect.CO_OPTIMIZED:
        raise NotComparable  # a module or class body
    return dict(frame.f_locals)
