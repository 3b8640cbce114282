"""Evaluates the expressions in parameters.toml.

    floor(ttl_ms * (1 - 0.01) - final_write_p99_ms)

A number that was not given is missing (NaN), and so is what needs it. `first`, `min` and
`max` go on without the missing ones.
"""

from __future__ import annotations

import ast
import math
import operator
from collections.abc import Callable, Iterable, Mapping
from functools import cache
from typing import Any

Numbers = Mapping[str, float]
Compute = Callable[[Numbers], float]

RETRY_BASE_MS, RETRY_CAP_MS = 50, 1_000


@cache
def expression(text: str) -> Compute:
    """Compile a formula.

    Raises:
        ValueError: the text has a part that no formula has.
    """
    return _read(ast.parse(text, mode="eval").body)


def known(value: float) -> float | None:
    """A result as Python has it: None where it is missing."""
    return None if math.isnan(value) else value


def _read(part: ast.expr) -> Compute:
    match part:
        case ast.Constant(int() | float() as number):
            return lambda numbers: number
        case ast.Name(key):
            return lambda numbers: numbers.get(key, math.nan)
        case ast.BinOp(left, sign, right) if type(sign) in _SIGNS:
            return _applied(_SIGNS[type(sign)], (left, right))
        case ast.Compare(left, [ast.Lt()], [right]):
            return _applied(operator.lt, (left, right))
        case ast.Call(ast.Name(name), arguments) if name in _FUNCTIONS:
            return _applied(_FUNCTIONS[name], arguments)
    raise ValueError(f"{ast.unparse(part)!r} is no part of a formula.")


def _applied(function: Callable[..., float], arguments: Iterable[ast.expr]) -> Compute:
    parts = tuple(map(_read, arguments))
    return lambda numbers: function(*(part(numbers) for part in parts))


def _divided(one: float, other: float) -> float:
    return one / other if other else math.nan


def _given(values: Iterable[float]) -> list[float]:
    return [value for value in values if not math.isnan(value)]


def _passing(function: Callable[[float], float]) -> Callable[[float], float]:
    """A function of one number that leaves a missing one missing."""
    return lambda value: value if math.isnan(value) else function(value)


def _tries(limit_ms: float) -> float:
    """Sleeps that fit into a time on average (full jitter: half of each maximum)."""
    mean, sleeps = 0.0, 0
    while True:
        mean += min(RETRY_CAP_MS, RETRY_BASE_MS * 2 ** min(sleeps, 10)) / 2
        if mean > limit_ms or sleeps >= 1_000:
            return sleeps
        sleeps += 1


_SIGNS: dict[type[ast.operator], Callable[..., float]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: _divided,
}
_FUNCTIONS: dict[str, Callable[..., Any]] = {
    "min": lambda *values: min(_given(values), default=math.nan),
    "max": lambda *values: max(_given(values), default=math.nan),
    "first": lambda *values: next(iter(_given(values)), math.nan),
    "when": lambda *given: given[1] if given[0] else math.nan,  # holds, value
    "ceil": _passing(math.ceil),
    "floor": _passing(math.floor),
    "near": _passing(lambda value: round(value, 6)),  # 0.1 + 0.2 is a little above 0.3
    "positive": _passing(lambda value: max(0, value)),
    "square": lambda value: value * value,
    "sqrt": _passing(math.sqrt),
    "log": _passing(math.log),
    "exp": _passing(math.exp),
    "expm1": _passing(math.expm1),
    "tries": _passing(_tries),
}
