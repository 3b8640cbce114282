"""Doubt a result that depends on a clock that the checker does not control.

A pause makes keys expire, but a program on the real clock does not see any time pass. That is
harmless unless the program uses its clock; see `locklab.programs.determinism.clock_use` for the
evidence.
"""

from collections.abc import Iterable
from typing import Any

from locklab.engine.model.external import ExternalProgram, external_programs
from locklab.engine.model.verdict import Doubt, Reason


def on_real_clock(workers: Iterable[Any]) -> list[ExternalProgram]:
    """Return the external programs that run without virtual time."""
    return [program for program in external_programs(workers) if program.real_clock_reason]


def find_dependence(workers: Iterable[Any], pauses: int, time_passed: bool) -> Doubt | None:
    """Return a doubt if such a program uses its clock, and time passed or could have passed."""
    for program in on_real_clock(workers):
        if (pauses or time_passed) and program.timestamped_command:
            evidence = f'sends the current time in "{program.timestamped_command}"'
        elif time_passed and (call := program.find_clock_call()):
            evidence = f"uses {call}"
        else:
            continue
        why = str(program.real_clock_reason)
        return Doubt(Reason.REAL_CLOCK, {"evidence": evidence, "why": why})
    return None


def find_sent_time(workers: Iterable[Any]) -> Doubt | None:
    """Explain runs that differ: a stored real time may have passed between them."""
    return find_dependence(workers, pauses=1, time_passed=False)
