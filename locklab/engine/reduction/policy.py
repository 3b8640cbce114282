"""Decides when the search uses its reductions.

The reductions (`state_merging` and `clock_reads`) infer from bytecode that two runs of a worker
will behave identically. Unusual code can defeat that analysis and hide a violation, and small
searches gain nothing from it. There are therefore three modes:

    auto  start without reductions, and enable them after `AUTO_AFTER_RUNS` worker runs
    on    use them from the start
    off   never use them

The switch depends on a count and not on elapsed time, so results are reproducible. States that were
discovered before the switch stay distinct, so the search continues without a restart.
"""

from typing import Literal, get_args

from locklab.engine.model.errors import LabkitError
from locklab.engine.reduction import bytecode

Mode = Literal["auto", "on", "off"]
MODES: tuple[Mode, ...] = get_args(Mode)

#: The total number of Python worker runs after which "auto" enables the reductions. One run can
#: serve thousands of states, so raising this slows `benchmarks/exploration.py` down considerably.
AUTO_AFTER_RUNS = 24


def validate(mode: object) -> None:
    """Raise `LabkitError` unless `mode` is one of `MODES`."""
    if mode not in MODES:
        raise LabkitError(f'reductions={mode!r}: choose "auto", "on" or "off".')


class ReductionPolicy:
    """Tracks whether the reductions are enabled for one search.

    Attributes:
        runs: how many runs of Python workers the search has started.
        applied: whether a reduction has merged any states, so that the result depends on it.
    """

    def __init__(self, mode: Mode) -> None:
        validate(mode)
        self.mode: Mode = mode if bytecode.is_supported() else "off"
        self.runs = 0
        self.applied = False

    @property
    def enabled(self) -> bool:
        """Whether newly discovered states may be merged."""
        return self.mode == "on" or (self.mode == "auto" and self.runs > AUTO_AFTER_RUNS)
