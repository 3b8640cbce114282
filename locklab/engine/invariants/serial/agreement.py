"""Record which tables and keys agree with a serial execution, over all final states of a search.

This only describes what the check found. It has no influence on the verdict, and uses only serial
executions that the check has already run.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from locklab.engine.invariants.data_access import writes_between
from locklab.engine.invariants.serial.comparison.ignored import Ignored, pattern_for
from locklab.engine.invariants.serial.serializability import SerialExecutions, closest_differences
from locklab.engine.model.verdict import Doubt, Reason

#: These doubts arise only once the data has matched a serial execution.
_DATA_MATCHED = {
    Reason.OUTCOME_DIFFERS,
    Reason.OUTPUT_DIFFERS,
    Reason.ORDER_UNKNOWN,
    Reason.OPAQUE_VALUE,
}


@dataclass
class Agreement:
    """Tables and keys, each named by the pattern that would ignore it.

    Attributes:
        compared: those that were changed in a final state, and compared.
        differing: those that differed from the closest serial execution in some final state.
        uncompared_ttls: the changed keys that have a TTL whose length was not compared.
        guesses: a sentence for each guess from a name that has let a final state pass.
    """

    compared: set[str] = field(default_factory=set)
    differing: set[str] = field(default_factory=set)
    uncompared_ttls: set[str] = field(default_factory=set)
    guesses: set[str] = field(default_factory=set)
    _opaque: set[str] = field(default_factory=set)

    @property
    def agreeing(self) -> set[str]:
        """Those that agreed in every final state. An opaque value neither agrees nor differs."""
        return self.compared - self.differing - self._opaque

    def record(
        self, serial: SerialExecutions, store_state: int, finding: str | Doubt | None
    ) -> None:
        """Add a final state, given what the check found in it."""
        if (
            isinstance(finding, Doubt)
            and finding.reason is Reason.BOOKKEEPING_DIFFERS
            and finding.retry_with
        ):
            patterns = finding.retry_with["ignore"]  # without these, the check passed
            assert isinstance(patterns, tuple)
            self.differing.update(patterns)
        elif isinstance(finding, str) or (finding and finding.reason not in _DATA_MATCHED):
            differences = closest_differences(serial, store_state)
            if differences is None:
                return
            self.differing.update(pattern_for(each.record) for each in differences)
        self._opaque |= serial.comparison.opaque
        ignored = Ignored(serial.comparison.ignored.patterns, set())
        start, end = serial.contents(serial.start), serial.contents(store_state)
        self.compared.update(
            pattern_for(record)
            for record, column, _ in writes_between(start, end)
            if not (ignored.covers(record) or ignored.covers_column(record, column))
            and record.location not in serial.locks  # a lock that will expire is not compared
        )
        self.uncompared_ttls.update(
            pattern_for(record)
            for record in serial.comparison.delta(store_state).added
            if record.expires_at_ms is not None
            and record.location[0] not in serial.comparison.extended_keys
            and not (ignored.covers(record) or record.location in serial.locks)
        )
