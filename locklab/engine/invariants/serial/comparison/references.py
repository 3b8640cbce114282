"""Find out which numbers refer to generated IDs, by experiment.

In a nearly empty database, an order ID, an invoice ID and a quantity are all 1. So the workers run
serially once more, after every ID generator has skipped ahead by a different amount. The IDs of
these runs are *markers*: a number refers to an ID only where a marker shows up. This needs neither
foreign keys nor a naming convention. A number that the experiment does not explain is not renamed.

Terms:
    position     a number in the *name* of a record, such as the "#" in "order:#"
    place        a number anywhere in a record, as (index of the cell, index of the atom)
    domain       what an ID identifies, as the table and the text before the number, joined by "#".
                 Order 1 and invoice 1 are in different domains, so they are renamed separately.
    context      what the same place in similar records has in common: the table or key template,
                 and the text around the number. It links a marked run to the ordinary runs.
    tentative    a position whose number equalled a cell that the worker had incremented. That cell
                 may be an ID counter, or a quantity that happened to have the same value.
    confirmed    a position in which a marker showed up. A tentative one counts only if confirmed.
    refuted      a position that kept an ordinary number although every counter had skipped ahead

For example, a worker takes an order ID from a counter, and stores a shipment that names the order
and a quantity. In an ordinary run, both numbers are 1:

>>> from locklab.engine.invariants.serial.comparison.records import Cell, Kind
>>> def key(name, value):
...     return Record(Kind.VALUE, "", name, (Cell("", value),), location=(name, ""))
>>> order, shipment = key("order:1", "paid"), key("shipment", "order=1 quantity=1")

`IdTracker` has seen that the number in the order's name came from a counter:

>>> ids = GeneratedIds()
>>> ids.record(Position("", "order:#", 0), "1", generated=True)

After the counter has skipped ahead, the same worker writes the marker 7104, which confirms that
position. The marker also shows up after "order=", but not after "quantity=":

>>> marked = [key("order:7104", "paid"), key("shipment", "order=7104 quantity=1")]
>>> references = References(ids, {}, marked)

So the order's name defines an ID, and only the first number in the shipment's value refers to it.
The comparison may rename these two together, but the quantity must match exactly.

>>> references.defined_by(order)
{('#order:', '1')}
>>> references.ids_in(shipment)
{(1, 0): ('#order:', '1')}
"""

import functools
import sys
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from typing import NamedTuple

from locklab.engine.invariants.serial.comparison.atoms import NUMBER, Atom, split
from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.generated_ids import GeneratedIds, Position, numbers_in
from locklab.engine.model.store import Contents

#: The index of a cell (0 for the record's name), and of an atom in it.
Place = tuple[int, int]
#: How many records each cache remembers. Most final states have the same few rows and responses.
RECENT_RECORDS = 4096


class _Marked(NamedTuple):
    """A number in a place that had markers of one domain. `seen` has all that was there."""

    place: Place
    domain: str
    digits: str
    seen: set[str]


class References:
    """The places that hold generated IDs, and the domain (such as the table) of each.

    Args:
        marked: the records and outputs that the workers produced after `skip_ids`.
        with_cells: whether that also advanced `ids.counter_cells`.
    """

    def __init__(
        self,
        ids: GeneratedIds,
        initial: Contents,
        marked: Iterable[Record],
        *,
        with_cells: bool = True,
    ) -> None:
        self._ids, self._initial, self.with_cells = ids, initial, with_cells
        counters = {*ids.counters, *((row, "") for row, _ in ids.counter_cells if with_cells)}
        records = [record for record in marked if record.location not in counters]
        keys = sorted(pair for record in records for pair in numbers_in(record) if pair[0] in ids)
        self._markers = {
            number: position.domain
            for position, number in keys
            if number not in ids.issued[position.domain]
        }
        self._confirmed = {position for position, number in keys if number in self._markers}
        self._refuted: set[Position] = set()
        # Other counters cannot always be advanced, so their IDs may look like chosen numbers.
        if all(command.store == "redis" for command in ids.counters.values()):
            self._refuted = {position for position, number in keys if number not in self._markers}
        self._seen: defaultdict[Hashable, set[str]] = defaultdict(set)
        for record in records:
            for _, atom, contexts in self._numbers(record):
                for context in contexts:
                    self._seen[context].add(atom.digits)
        # `ids` grows with each serial run, so whatever depends on it is not cached.
        self._named = functools.lru_cache(RECENT_RECORDS)(lambda each: tuple(numbers_in(each)))
        self._marked = functools.lru_cache(RECENT_RECORDS)(self._find_marked)

    @property
    def unconfirmed(self) -> set[Position]:
        """The positions that seemed to hold IDs from a counter row, but got no marker."""
        return self._ids.tentative - self._confirmed

    def ids_in(self, record: Record) -> dict[Place, tuple[str, str]]:
        """Return the domain and value of each number that is in a place for IDs."""
        found = {
            (0, position.atom): (position.domain, number)
            for position, number in self._named(record)
            if self._is_generated(position)
        }
        for place, domain, digits, seen in self._marked(record) if self._markers else ():
            if seen.isdisjoint(self._ids.issued[domain]):  # No other number could pass for an ID.
                found[place] = domain, digits
        return found

    def defined_by(self, record: Record) -> set[tuple[str, str]]:
        """Return the generated IDs that identify a new record."""
        found = self.ids_in(record)
        return {
            found[0, position.atom]
            for position, _ in numbers_in(record)
            if self._is_generated(position)
        }

    def _is_generated(self, position: Position) -> bool:
        return position in self._ids and position not in self._refuted | self.unconfirmed

    def _find_marked(self, record: Record) -> list[_Marked]:
        found = []
        for place, atom, contexts in self._numbers(record):
            seen = next((self._seen[key] for key in contexts if key in self._seen), set())
            domains = {self._markers[number] for number in seen & self._markers.keys()}
            if len(domains) == 1:
                found.append(_Marked(place, domains.pop(), atom.digits, seen))
        return found

    def _numbers(self, record: Record) -> Iterator[tuple[Place, Atom, tuple[Hashable, Hashable]]]:
        """Yield each number with a specific and a general description of its context.

        The specific one includes the other columns, which may determine the number's meaning, as
        `subject_type` does for `subject_id`.
        """
        cells = [(None, record.name), *record.cells]
        parts = [split(text or "") for _, text in cells]
        name = record.name if record.location[0] in self._initial and record.table else ""
        family = record.namespace, name or parts[0].template
        # Otherwise, looking up each number of a page would compare the whole page again.
        templates = sys.intern("\0".join(part.template for part in parts))
        for cell, ((column, _), part) in enumerate(zip(cells, parts, strict=True)):
            for index, atom in enumerate(part.atoms):
                if atom.kind == NUMBER:
                    place = cell, index
                    yield place, atom, ((family, templates, place), (family, column, atom.prefix))
