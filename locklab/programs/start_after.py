"""Parse the order in which workers start, such as "B=A:PROVIDER_URL" or "B=A:note sent"."""

import re
from collections.abc import Collection, Sequence

from locklab.engine.model.causes import Cause
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.option_names import option
from locklab.programs.markers import EVENTS, MARKER_PREFIX

#: States that the workers start independently.
NO_ORDER = "none"
_RULE = re.compile(r"([A-Z])=([A-Z]):(.*\S.*)")
_MARKERS = [name for name in EVENTS if name not in ("returned", "uncaught")]


def parse_causes(rules: Sequence[str], stubs: Collection[str]) -> dict[str, Cause] | None:
    """Return the cause of each worker that has one, or None if nothing is said about the order.

    >>> parse_causes(["B=A:PAY_URL/refunds"], ["PAY_URL"])
    {'B': Cause(worker='A', trigger='PAY_URL/refunds', is_marker=False)}

    Raises:
        LabkitError: if a rule is malformed, or the rules contradict each other.
    """
    if list(rules) == [NO_ORDER]:
        return {}
    causes: dict[str, Cause] = {}
    for rule in rules:
        worker, cause = _parse_rule(rule, stubs)
        if worker in causes:
            raise _error(rule, f"worker {worker} already starts after {causes[worker]}. Keep one")
        ancestor = cause.worker
        while ancestor in causes:
            ancestor = causes[ancestor].worker
        if ancestor == worker:
            raise _error(rule, f"worker {worker} would wait for itself. Let one worker start first")
        causes[worker] = cause
    return causes or None


def _parse_rule(rule: str, stubs: Collection[str]) -> tuple[str, Cause]:
    if not (match := _RULE.fullmatch(rule)):
        raise _error(
            rule,
            "write B=A:PROVIDER_URL to start B after A's request to that stub, 'B=A:note sent' to "
            f"start it after A's marker, or only {NO_ORDER} if the workers are independent",
        )
    trigger = " ".join(match[3].strip().removeprefix(MARKER_PREFIX).split())
    is_request = trigger.partition("/")[0] in stubs
    if not is_request and trigger.partition(" ")[0] not in _MARKERS:
        variables = ", ".join(stubs) or "there is none"
        raise _error(
            rule,
            f'"{trigger}" is neither the variable of a stub ({variables}) '
            f"nor a marker ({', '.join(_MARKERS)})",
        )
    return match[1], Cause(match[2], trigger, is_marker=not is_request)


def _error(rule: str, problem: str) -> LabkitError:
    return LabkitError(f"{option('after', repr(rule))}: {problem}.")
