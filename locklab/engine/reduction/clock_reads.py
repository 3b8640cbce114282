"""A reduction that merges runs whose clock readings give the same comparison results.

A worker that polls until a deadline evaluates `time.monotonic() > end` at many different times, but
learns only whether the deadline has passed. `Reading` is a float that records its comparisons. The
reply tree can then reuse a node at any time for which they have the same results.

This is sound only if the value is used for nothing else. C code can read a float without calling
its methods, so `classify_use` also runs an escape analysis on the bytecode of the calling function.
Any unrecognized use counts as depending on the exact time. The analysis misses introspection such
as `locals()`, which is one reason why `policy` keeps reductions off for small searches.

    >>> import time
    >>> def waits(end):
    ...     return time.monotonic() > end
    >>> def formats(end):
    ...     return f"{time.monotonic()} of {end}"
    >>> for function in waits, formats:
    ...     call = next(op for op in dis.get_instructions(function) if op.opname == "CALL")
    ...     print(classify_use(function.__code__, call.offset).name)
    MAYBE_COMPARED
    EXACT
"""

import dis
import enum
import functools
import operator
from collections.abc import Callable, Iterable
from types import CodeType, FrameType
from typing import Any, NamedTuple, Protocol

from locklab.engine.reduction.bytecode import JUMPS, Bytecode, normalize
from locklab.engine.runtime.process import ClockComparison

#: Only calls to functions with these names are analyzed.
_CLOCK_FUNCTIONS = {"time", "monotonic", "perf_counter", "now"}
_COMPARISONS: dict[str, Callable[[Any, Any], bool]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
_ARITHMETIC: dict[str, Callable[[float, float], float]] = {
    "+": operator.add,
    "-": operator.sub,
    "rsub": lambda reading, other: other - reading,
}


class Use(enum.Enum):
    """How a function uses a clock reading."""

    EXACT = "the worker may depend on the exact value"
    COMPARED = "only compared, provided that the comparison is observed at run time"
    MAYBE_COMPARED = "compared or discarded before the worker is next suspended"


# -- Static escape analysis ------------------------------------------------------------------------

_LOADS = {"LOAD_FAST", "LOAD_FAST_CHECK", "LOAD_CONST", "LOAD_DEREF", "LOAD_GLOBAL"}
#: Instructions during which the worker cannot be suspended.
_NEVER_SUSPENDS = {*_LOADS, *JUMPS, "EXTENDED_ARG", "IS_OP", "NOP", "POP_TOP", "TO_BOOL"}


class _Flow(NamedTuple):
    """Where a clock reading is held just before one instruction.

    Attributes:
        position: the index of that instruction.
        above: how many values are above the reading on the stack; None if it is not on the stack.
        names: the local variables that hold it.
        suspended: whether the worker may have been suspended since it read the clock. Any further
            use would belong to a later step.
    """

    position: int
    above: int | None
    names: frozenset[str] = frozenset()
    suspended: bool = False


class _Escapes(Exception):
    """The reading is used for something other than a comparison."""


@functools.cache
def classify_use(code: CodeType, offset: int) -> Use:
    """Classify how `code` uses the clock reading returned by the call at `offset`."""
    function = Bytecode.of(code)
    instructions, call = function.instructions, function.index_at(offset)
    preceding = (
        op for op in reversed(instructions[:call]) if op.opname not in ("PRECALL", "PUSH_NULL")
    )
    if (
        instructions[call].opname != "CALL"
        or instructions[call].arg
        or next(preceding).argval not in _CLOCK_FUNCTIONS
    ):
        return Use.EXACT
    use, seen, worklist = Use.MAYBE_COMPARED, set(), [_Flow(call + 1, above=0)]
    while worklist:
        flow = worklist.pop()
        if flow in seen or (flow.above is None and not flow.names):
            continue
        seen.add(flow)
        try:
            after, observable = _transfer(instructions[flow.position], flow)
        except _Escapes:
            return Use.EXACT
        use = use if observable else Use.COMPARED
        worklist += [
            after._replace(position=successor)
            for successor, _ in function.successors(flow.position)
        ]
        worklist += [
            _Flow(successor, above=None, names=flow.names, suspended=True)
            for successor in function.handlers(flow.position)
        ]
    return use


def _transfer(instruction: dis.Instruction, flow: _Flow) -> tuple[_Flow, bool]:
    """Return the flow after an instruction, and whether `Reading` is sure to observe its use.

    A use as the right operand can go unobserved, because the left operand's method can read the
    float directly.
    """
    observable = True
    for name, argument in normalize(instruction):
        if flow.above is None:
            flow = _transfer_in_variables(name, argument, flow)
        else:
            observable = observable and not (
                flow.above == 0 and name in ("BINARY_OP", "COMPARE_OP")
            )
            observable = observable and name != "LOAD_ATTR"
            flow = _transfer_on_stack(name, argument, flow)
    return flow, observable


def _transfer_in_variables(name: str, argument: Any, flow: _Flow) -> _Flow:
    if argument in flow.names and name in ("LOAD_FAST", "LOAD_FAST_CHECK"):
        if flow.suspended:
            raise _Escapes
        return flow._replace(above=0)
    if argument in flow.names and name in ("STORE_FAST", "DELETE_FAST"):
        return flow._replace(names=flow.names - {argument})
    if argument in flow.names and name.endswith("_FAST_AND_CLEAR"):
        raise _Escapes
    may_suspend = name not in _NEVER_SUSPENDS and not name.startswith(("POP_JUMP", "STORE_FAST"))
    return flow._replace(suspended=flow.suspended or may_suspend)


def _transfer_on_stack(name: str, argument: Any, flow: _Flow) -> _Flow:
    above = flow.above or 0
    if name in _LOADS and argument not in flow.names:
        return flow._replace(above=above + 1)
    if name == "LOAD_ATTR" and above:
        return flow
    if name == "BINARY_OP" and argument in ("+", "-") and above < 2:
        return flow._replace(above=0)
    if name == "COMPARE_OP" and argument in _COMPARISONS and above < 2:
        return flow._replace(above=None)
    if name == "POP_TOP" and not above:
        return flow._replace(above=None)
    if name == "STORE_FAST" and not above:
        return flow._replace(above=None, names=flow.names | {argument})
    raise _Escapes


# -- Recording comparisons at run time -------------------------------------------------------------


class Comparison(NamedTuple):
    """A recorded comparison of a reading, after any arithmetic, as in `now() - start > 2`."""

    zero_s: int
    adjustments: tuple[tuple[str, float], ...]
    operation: str
    other: float
    outcome: bool

    def has_same_outcome_at(self, now_ms: int) -> bool:
        """Return whether a reading taken at `now_ms` would give the same result."""
        value = _compute_reading(self.zero_s, self.adjustments, now_ms)
        return _COMPARISONS[self.operation](value, self.other) == self.outcome


def _compute_reading(zero_s: int, adjustments: Iterable[tuple[str, float]], now_ms: int) -> float:
    """Repeat the worker's arithmetic in its original order, so that rounding is identical."""
    value = zero_s + now_ms / 1000
    for operation, other in adjustments:
        value = _ARITHMETIC[operation](value, other)
    return value


class Reader(Protocol):
    """The attributes of a worker process in which a `Reading` records its uses."""

    now_ms: int
    comparisons: list[ClockComparison]
    pending_comparisons: int
    used_exact_time: bool


class Reading(float):
    """A clock value that records its comparisons. Used only if it cannot escape."""

    _process: Reader
    _zero_s: int
    _adjustments: tuple[tuple[str, float], ...]
    _must_compare: bool

    @classmethod
    def of(
        cls,
        process: Reader,
        zero_s: int,
        must_compare: bool,
        adjustments: tuple[tuple[str, float], ...] = (),
    ) -> Reading:
        """Create a reading of the current virtual time.

        Args:
            zero_s: the clock's value at virtual time 0.
            must_compare: whether to assume that the exact value was used unless a comparison is
                recorded before the worker is suspended.
            adjustments: the additions and subtractions applied so far.
        """
        self = cls(_compute_reading(zero_s, adjustments, process.now_ms))
        self._process = process
        self._zero_s = zero_s
        self._adjustments = adjustments
        self._must_compare = must_compare
        process.pending_comparisons += must_compare
        return self

    def _adjust(self, operation: str, other: Any) -> Any:
        must_compare = self._mark_used()
        if type(other) not in (int, float):
            return self._use_exact_value(_ARITHMETIC[operation], other)
        return Reading.of(
            self._process, self._zero_s, must_compare, (*self._adjustments, (operation, other))
        )

    def _compare(self, operation: str, other: Any) -> Any:
        self._mark_used()
        if type(other) not in (int, float):
            return self._use_exact_value(_COMPARISONS[operation], other)
        outcome = _COMPARISONS[operation](float.__add__(self, 0.0), other)
        self._process.comparisons.append(
            Comparison(self._zero_s, self._adjustments, operation, other, outcome)
        )
        return outcome

    def _mark_used(self) -> bool:
        """Clear this reading's pending comparison, and return whether it had one."""
        must_compare, self._must_compare = self._must_compare, False
        self._process.pending_comparisons -= must_compare
        return must_compare

    def _use_exact_value(self, operation: Callable[[Any, Any], Any], other: Any) -> Any:
        """Fall back to the exact time, because `other` is not a plain int or float."""
        self._process.used_exact_time = True
        return operation(float.__add__(self, 0.0), other)

    def __add__(self, other: Any) -> Any:
        return self._adjust("+", other)

    __radd__ = __add__

    def __sub__(self, other: Any) -> Any:
        return self._adjust("-", other)

    def __rsub__(self, other: Any) -> Any:
        return self._adjust("rsub", other)

    def __lt__(self, other: Any) -> Any:
        return self._compare("<", other)

    def __le__(self, other: Any) -> Any:
        return self._compare("<=", other)

    def __gt__(self, other: Any) -> Any:
        return self._compare(">", other)

    def __ge__(self, other: Any) -> Any:
        return self._compare(">=", other)


def tracked_reading(process: Reader, zero_s: int, caller: FrameType) -> Reading | None:
    """Return a `Reading` for the call in `caller`, or None if it may depend on the exact time."""
    use = classify_use(caller.f_code, caller.f_lasti)
    if use == Use.EXACT:
        return None
    return Reading.of(process, zero_s, must_compare=use == Use.COMPARED)
