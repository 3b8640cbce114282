"""Describe the result of a query by the names of its columns."""

import re
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from locklab.command.report.races import rows_in
from locklab.engine.model import resp
from locklab.engine.model.formatting import shortened
from locklab.engine.model.transitions import Transition

_MAX_NAME_LENGTH = 20


class QueryResult(NamedTuple):
    """The number of rows, and each column's values as text, unless the names are unknown."""

    size: int
    columns: dict[str, str]

    @classmethod
    def of(cls, step: Transition, reply: bytes | None) -> QueryResult | None:
        """Read a reply to a step's query. Return None for any other command or reply."""
        command = step.command
        if not (command and command.statement and reply and reply.startswith(b"*")):
            return None
        if not (rows := resp.decode(reply)):
            return cls(0, {})
        tables = command.statement.access.tables
        names = [_column_name(each) for each in command.statement.select_list]
        if names == ["*"] and len(tables) == 1:
            stored = rows_in(step.after, command.store, *tables)
            names = next((list(row.columns) for row in stored), [])
        if len(names) != len(rows[0]) or "*" in names:
            return cls(len(rows), {})
        values = map(_values, zip(*rows, strict=True))
        return cls(len(rows), dict(zip(names, values, strict=True)))

    @property
    def row_count(self) -> str:
        return f"{self.size or 'no'} row{'s' * (self.size != 1)}"

    def equations(self, names: Iterable[str]) -> list[str]:
        return [f"{name} = {self.columns[name]}" for name in names]


def _column_name(expression: str) -> str:
    """
    >>> [_column_name(each) for each in ("`users`.`credit`", "count(*) as aggregate", "max(id)")]
    ['credit', 'aggregate', 'max(id)']
    """
    last = re.search(r"""(?:^|\.|\s[aA][sS]\s+)[`"]?(\w+|\*)[`"]?$""", expression)
    return last[1] if last else shortened(expression, _MAX_NAME_LENGTH)


def _values(column: Sequence[Any]) -> str:
    """
    >>> _values([19.99]), _values([b"red", None, 7])
    ('19.99', '["red", NULL, 7]')
    """
    texts = ["NULL" if cell is None else resp.show_value(cell) for cell in column]
    return texts[0] if len(texts) == 1 else f"[{', '.join(texts)}]"
