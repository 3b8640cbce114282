"""A violation's sentence, together with the facts that the sentence states.

Code reads only the fields, so a sentence can be reworded without changing a schedule or a report.
"""

import copy
import re
from collections.abc import Iterable
from enum import StrEnum, auto
from typing import NamedTuple, Self

from locklab.engine.model.formatting import apply_display_names


class Breach(StrEnum):
    """The rule that a schedule has broken."""

    DATA = auto()  # The final data is wrong.
    STALE_ENTRY = auto()  # A cache entry, which is filled without a lock, is out of date.
    ENDING = auto()  # A worker has ended as it should not, or has never finished.
    LEFTOVER = auto()  # A worker that stopped has left something behind.
    RESULTS = auto()  # The workers' results are not those of one serial run.
    EFFECTS = auto()  # The side effects or emails are not those of a serial run.
    REPEATED_EFFECT = auto()  # The second of the `workers` has repeated an effect of the first.
    FOREIGN_RELEASE = auto()  # The first of the `workers` has released a lock of the second.
    LOCK = auto()  # Any other rule about locks, leases and fencing tokens.
    CUSTOM = auto()  # The user's own invariant.


class Place(NamedTuple):
    """A Redis key, or a table such as "db.orders" and perhaps the primary key of one row."""

    name: str
    is_table: bool = False
    row: str = ""


class Violation(str):
    """The description of a violation. As a string, it equals any other with the same text.

    Attributes:
        rule: what was broken.
        workers: those that it names.
        data: the keys, tables and rows that are wrong.
        effects: the operations and emails that happened too often or too seldom.
        sql_error: the conflict that made a worker fail, as `conflicts.failure_in` names it.
        responses: the comparison of the HTTP responses, if that is what it states.
        row: the row of the table of excuses that decided it, if one did.
        users_text: what the user wrote about it. Only this text may be searched.
    """

    rule: Breach
    workers: tuple[str, ...]
    data: tuple[Place, ...]
    effects: tuple[str, ...]
    sql_error: str = ""
    responses: str = ""
    row: int | None = None
    users_text: str = ""

    def __new__(
        cls,
        text: str,
        rule: Breach = Breach.CUSTOM,  # `copy` and `pickle` pass only the text, and add the rest.
        *,
        workers: Iterable[str] = (),
        data: Iterable[Place] = (),
        effects: Iterable[str] = (),
    ) -> Self:
        self = super().__new__(cls, text)
        self.rule, self.workers = rule, tuple(workers)
        self.data, self.effects = tuple(data), tuple(effects)
        return self

    @staticmethod
    def of(text: str | None, invariant: str | None = None) -> Violation:
        """Return a violation as it is. A plain string comes from the user's own `invariant`."""
        if isinstance(text, Violation):
            return text
        violation = Violation(text or "")
        violation.users_text = text or ""
        # Such an invariant may be named after its query, which says what its message does not.
        violation.data = tuple(
            Place(table, is_table=True) for table in _tables_in(f"{text} {invariant}")
        )
        return violation

    def reworded(self, text: str) -> Self:
        """Return the same facts with another text."""
        violation = type(self)(text)
        vars(violation).update(vars(self))
        return violation

    def decided_by(self, row: int) -> Self:
        violation = copy.copy(self)
        violation.row = row
        return violation

    def including(self, other: Violation) -> Self:
        """Add the facts of another violation, which the text of this one quotes."""
        both = copy.copy(self)
        both.workers += tuple(each for each in other.workers if each not in self.workers)
        both.data += other.data
        both.effects += other.effects
        both.sql_error = self.sql_error or other.sql_error
        both.responses = self.responses or other.responses
        return both

    def concerns_key(self, key: str) -> bool:
        name = apply_display_names(key)
        keys = (apply_display_names(each.name) for each in self.data if not each.is_table)
        whole_name = rf"(?<![\w:.-]){re.escape(name)}(?![:.-]?\w)"
        return name in keys or bool(re.search(whole_name, self.users_text))

    def concerns_table(self, store: str, table: str) -> bool:
        """A query names its tables without their store."""
        names = {each.name.lower() for each in self.data if each.is_table}
        return not names.isdisjoint((table.lower(), f"{store}.{table}".lower()))

    def concerns_row(self, store: str, table: str, key: str) -> bool:
        row = f"{store}.{table}".lower(), apply_display_names(key).lower()
        return any(each.row and (each.name.lower(), each.row.lower()) == row for each in self.data)

    def concerns_effect(self, name: str) -> bool:
        return name in self.effects or name in self.users_text

    def blames(self, worker: str) -> bool:
        """Whether the violation lies in how this worker ended."""
        is_about_ending = self.rule in (Breach.ENDING, Breach.LEFTOVER)
        return (is_about_ending and worker in self.workers) or (
            f"worker {worker} " in self.users_text
        )


def _tables_in(text: str) -> list[str]:
    """Return each name that follows FROM or JOIN, and each that looks like "db.orders"."""
    queried = re.findall(r"(?i)\b(?:FROM|JOIN)\W+(\w+)", text)
    return queried + re.findall(r"(?=\b(\w+\.\w+))", text)
