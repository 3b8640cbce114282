"""Accept '0000-00-00' in a Python model whose declaration has it, as WordPress's tables do.

MySQL's default SQL mode rejects that date. An application with such tables must have changed the
mode, but a Python worker cannot send SET. The rest of strict mode stays as it is. SQL files and
external programs are left alone, because they choose their own mode.
"""

import re
from collections.abc import Iterable, Sequence

from locklab.sql import MYSQL, outline
from locklab.sql.script import ScriptStatement
from locklab.sql.tokens import Token

#: A value of its own, or one among the rows of an INSERT, which an outline keeps in one token.
_ZERO_DATE = re.compile(r"""(?:^|[(,])\s*['"]0000-00-00""")
#: TRADITIONAL would turn NO_ZERO_DATE on again. The other modes that it implies are listed too.
_ALLOW = "SET sql_mode = REPLACE(REPLACE(@@sql_mode, 'NO_ZERO_DATE', ''), 'TRADITIONAL', '')"


def zero_date_settings(statements: Iterable[str]) -> tuple[str, ...]:
    """Return the SET statements for the sessions that load these statements or serve Python."""
    declared = (outline(sql, MYSQL) for sql in statements if not isinstance(sql, ScriptStatement))
    return (_ALLOW,) if any(_stores_zero_date(each.tokens) for each in declared) else ()


def _stores_zero_date(tokens: Sequence[Token]) -> bool:
    """A statement that only looks for the date, such as a DELETE, works in the strict mode."""
    stores = bool(tokens) and tokens[0].text.upper() in ("CREATE", "ALTER", "INSERT")
    return stores and any(_ZERO_DATE.search(token.text) for token in tokens)
