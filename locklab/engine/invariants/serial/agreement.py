"""Record which tables and keys agree with a serial execution, over all final states of a search.

This only describes what the check found. It has no influence on the verdict, and uses only serial
executions that the check has already run.
"""

from locklab.engine.invariants.data_access import writes_between
from locklab.engine.invariants.serial.client_rules import ClientRules
from locklab.engine.invariants.serial.comparison.ignored import Ignored, pattern_for
from locklab.engine.invariants.serial.serializability import SerialExecutions, closest_differences
from locklab.engine.model.extension import extension
from locklab.engine.model.verdict import Doubt, Reason

#: These doubts arise only once the data has matched a serial execution.
_DATA_MATCHED = {
    Reason.OUTCOME_DIFFERS,
    Reason.OUTPUT_DIFFERS,
    Reason.ORDER_UNKNOWN,
    Reason.OPAQUE_VALUE,
}


def record_agreement(
    serial: SerialExecutions, store_state: int, finding: str | Doubt | None
) -> None:
    """Add a final state to the findings, given what the judge found in it."""
    final = serial.space.findings.final
    if (
        isinstance(finding, Doubt)
        and finding.reason in (Reason.BOOKKEEPING_DIFFERS, Reason.MIDDLEWARE_DATA)
        and finding.retry_with
    ):
        patterns = finding.retry_with["ignore"]  # without these, the check passed
        assert isinstance(patterns, tuple)
        final.differing.update(patterns)
    elif (
        isinstance(finding, Doubt)
        and (blamed := extension(ClientRules).blamed_patterns(serial, finding)) is not None
    ):
        state = Ignored(blamed, set())
        written = serial.comparison.delta(store_state).added
        final.differing.update(map(pattern_for, filter(state.covers, written)))
    elif isinstance(finding, str) or (finding and finding.reason not in _DATA_MATCHED):
        differences = closest_differences(serial, store_state)
        if differences is None:
            return
        final.differing.update(pattern_for(each.record) for each in differences)
    final.opaque |= serial.comparison.opaque
    ignored = Ignored(serial.options.ignored, set())
    start, end = serial.contents(serial.start), serial.contents(store_state)
    final.compared.update(
        pattern_for(record)
        for record, column, _ in writes_between(start, end)
        if not (ignored.covers(record) or ignored.covers_column(record, column))
        and record.location not in serial.locks  # a lock that will expire is not compared
    )
    final.uncompared_ttls.update(
        pattern_for(record)
        for record in serial.comparison.delta(store_state).added
        if record.expires_at_ms is not None
        and record.location[0] not in serial.comparison.extended_keys
        and not (ignored.covers(record) or record.location in serial.locks)
    )
