"""Recognize differences that probably affect only logs, queues and caches.

This is a guess, so it can turn "violated" into "undecided", but never into "holds". The name of a
table or key is not enough, because frameworks also keep counters and sessions in their caches. The
kind of difference must be harmless too:

* A log may have more, fewer or other entries, but an entry with a fixed key may not differ.
* A history may be a log or a ledger. Its entries may be reordered or reworded, and it may have one
  that no serial run has. It may not lose or duplicate an entry, or differ only in a number.
* A queue may have a job that no serial run has, such as a retry. It may not lose or duplicate one.
* A stream, whatever its name, may have its entries in another order, as a queue may.
* A cache may lack an entry, or have an extra one on whose value the serial runs agree, unless a
  worker invalidates that entry.
* A versioned cache, whatever its name, may have any value under a key that is no longer read.
* If the workers are requests, a row of a session table may differ in any way, because it holds
  flash messages and the time of the last request.
"""

from collections import Counter
from collections.abc import Callable, Container, Iterable, Sequence

from locklab.engine.invariants.name_guesses import (
    is_cache,
    is_history,
    is_log,
    is_queue,
    is_session,
)
from locklab.engine.invariants.ownership import Location
from locklab.engine.invariants.serial.comparison.atoms import split
from locklab.engine.invariants.serial.comparison.differences import Difference
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.comparison.matching import Item
from locklab.engine.invariants.serial.comparison.records import Kind, Record


def bookkeeping_rank(record: Record) -> int:
    """Rank a record for a report: business data, then queues and caches, sessions, and logs."""
    if is_log(record):
        return 3
    if is_session(record):
        return 2
    return 1 if is_queue(record) or is_cache(record) else 0


class Bookkeeping:
    """Classifies differences.

    Args:
        serial: the records that the serial runs of all workers leave behind.
        item: converts a record to the form in which it is compared.
        freed: the locations that a worker deletes in some serial run.
        has_requests: whether a worker is an HTTP request.
        outdated: the keys of versioned caches that may differ; see `versions`.
    """

    def __init__(
        self,
        serial: Sequence[Record],
        item: Callable[[Record], Item],
        freed: Container[Location],
        has_requests: bool,
        outdated: Container[str],
    ) -> None:
        self._item, self._freed, self._has_requests = item, freed, has_requests
        self._outdated = outdated
        self._serial = [item(record) for record in serial]

    def patterns(self, differences: Iterable[Difference]) -> dict[str, Difference]:
        """Return a pattern and an example for each table or key with only harmless differences."""
        harmless: dict[str, Difference] = {}
        harmful: dict[str, Difference] = {}
        for difference in differences:
            group = harmless if self._is_harmless(difference) else harmful
            group.setdefault(pattern_for(difference.record), difference)
        return {pattern: harmless[pattern] for pattern in harmless.keys() - harmful}

    def _is_harmless(self, difference: Difference) -> bool:
        if difference.actual and difference.expected and not difference.cells:
            return False  # a lost TTL, or a lost extension
        if difference.record.location[0] in self._outdated:
            return True
        if difference.record.is_stream and difference.is_reordered:
            return True
        if (
            self._has_requests
            and difference.record.kind is Kind.ROW
            and is_session(difference.record)
        ):
            return True
        if is_history(difference.record):
            return self._is_log_entry(difference) and (
                self._only_adds_unusual_entries(difference) or self._is_reworded(difference)
            )
        if is_log(difference.record):
            return self._is_log_entry(difference)
        if is_queue(difference.record):
            return self._only_adds_unusual_entries(difference)
        return is_cache(difference.record) and self._is_cache_fill(difference)

    def _is_log_entry(self, difference: Difference) -> bool:
        record = difference.record
        has_fixed_key = record.name and not self._item(record).name.symbols
        is_update = difference.actual and difference.expected and record.kind is not Kind.LIST
        return not (is_update and has_fixed_key)

    def _is_reworded(self, difference: Difference) -> bool:
        actual, expected = difference.actual, difference.expected
        if not (actual and expected) or len(actual.cells) != len(expected.cells):
            return False
        ours, theirs = (
            Counter(split(record.cells[index].text or "").template for index in difference.cells)
            for record in (actual, expected)
        )
        return ours != theirs

    def _only_adds_unusual_entries(self, difference: Difference) -> bool:
        if difference.actual is None:
            return False
        actual = self._entries(self._item(difference.actual))
        other = difference.expected
        expected = self._entries(self._item(other)) if other else Counter()
        usual = {entry for item in self._serial for entry in self._entries(item)}
        return expected <= actual and usual.isdisjoint(actual - expected)

    @staticmethod
    def _entries(item: Item) -> Counter[object]:
        if item.record.kind is Kind.LIST:
            key = item.record.namespace, item.name.shape
            return Counter((key, term.shape) for term in item.cells.values())
        return Counter([item.whole.shape])

    def _is_cache_fill(self, difference: Difference) -> bool:
        if difference.actual is None:
            return difference.record.kind is not Kind.MEMBER
        if difference.actual.location in self._freed:
            return False
        values = {
            item.whole.shape
            for item in self._serial
            if item.record.location == difference.actual.location
        }
        return difference.expected is None and values == {self._item(difference.actual).whole.shape}
