"""What a statement reads, writes and locks. All names are unqualified and in lower case."""

import enum
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import NamedTuple


class Unknown(enum.Enum):
    """The value of an expression that only the server can evaluate."""

    VALUE = enum.auto()


@dataclass(frozen=True)
class Parameter:
    """A placeholder, counted from zero."""

    position: int


Operand = str | bytes | int | float | Decimal | Parameter | Unknown | None


def bind(operand: Operand, parameters: Sequence[Operand]) -> Operand:
    """Replace a placeholder with its value."""
    if not isinstance(operand, Parameter):
        return operand
    return parameters[operand.position] if operand.position < len(parameters) else Unknown.VALUE


class Comparison(NamedTuple):
    """A condition on one column. The operator is =, <>, <, <=, >, >=, "is" or "is not"."""

    column: str
    operator: str
    value: Operand


class Assignment(NamedTuple):
    """`column = value`, or `column = column + sign * value` if `sign` is not zero."""

    column: str
    value: Operand
    sign: int = 0


class Wait(enum.Enum):
    """What a locking read does at a row that another transaction has locked."""

    BLOCK = enum.auto()
    NOWAIT = enum.auto()
    SKIP_LOCKED = enum.auto()


class RowLock(NamedTuple):
    """A locking clause, such as FOR UPDATE, with the tables and conditions of its SELECT."""

    tables: frozenset[str]
    conditions: tuple[Comparison, ...]
    exclusive: bool
    wait: Wait
    in_subquery: bool


@dataclass(frozen=True)
class Access:
    """The result of analysing a statement. Empty for utility statements such as COMMIT.

    Attributes:
        problem: why the statement was not understood. If set, the other fields are incomplete.
        operation: the main verb, after any WITH clause. REPLACE counts as INSERT.
        target: the first table that is written or, failing that, read.
        tables_read: the tables that are referenced other than as the target of a write.
        tables_written: the targets of writes. All joined tables count in a multi-table write.
        updates: whether it contains an UPDATE, possibly in a WITH clause.
        compound: whether it has a join, a subquery, a set operation or a WITH clause.
        reads_other_rows: whether it depends on rows other than those that it writes or locks.
        filtered: whether it has a WHERE clause.
        conditions: comparisons that every selected row satisfies. There may be further conditions.
        fixed_columns: the columns that a WHERE clause without OR compares with a single value.
        assignments: the SET clause of an UPDATE.
        inserted_columns: the column list of an INSERT, if it has one.
        inserted_values: the values in its VALUES clause, if it has a column list.
        inserted_rows: the number of rows in the VALUES clause of an INSERT.
        limit: the row count of the LIMIT clause.
        is_plain_write: whether it is an INSERT or UPDATE that is known to return no stored value,
            and to compare values for equality at most.
    """

    problem: str | None = None
    operation: str | None = None
    target: str | None = None
    tables_read: frozenset[str] = frozenset()
    tables_written: frozenset[str] = frozenset()
    updates: bool = False
    compound: bool = False
    reads_other_rows: bool = False
    locks: tuple[RowLock, ...] = ()
    filtered: bool = False
    conditions: tuple[Comparison, ...] = ()
    fixed_columns: Mapping[str, Operand] = field(default_factory=dict)
    assignments: tuple[Assignment, ...] = ()
    inserted_columns: frozenset[str] | None = None
    inserted_values: tuple[Assignment, ...] = ()
    inserted_rows: int = 0
    limit: Operand = None
    is_plain_write: bool = False

    @property
    def tables(self) -> frozenset[str]:
        return self.tables_read | self.tables_written

    @property
    def assigned_columns(self) -> frozenset[str]:
        return frozenset(assignment.column for assignment in self.assignments)

    @property
    def locks_result(self) -> bool:
        """Whether a SELECT locks the rows that it returns, and not just those of a subquery."""
        return any(not lock.in_subquery for lock in self.locks)

    @property
    def nonblocking_locks(self) -> list[RowLock]:
        return [lock for lock in self.locks if lock.wait is not Wait.BLOCK]
