"""Accept '0000-00-00' in a Python model whose declaration has it, as WordPress's tables do.

MySQL's default SQL mode rejects that date. An application with such tables must have changed the
mode, but a Python worker cannot send SET. The rest of strict mode stays as it is. SQL files and
external programs are left alone, because they choose their own mode.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from locklab.sql import MYSQL, outline
from locklab.sql.script import ScriptStatement

_ZERO_DATE = re.compile("""['"]0000-00-00""")
#: TRADITIONAL would turn NO_ZERO_DATE on again. The other modes that it implies are listed too.
_ALLOW = "SET sql_mode = REPLACE(REPLACE(@@sql_mode, 'NO_ZERO_DATE', ''), 'TRADITIONAL', '')"


def zero_date_settings(statements: Iterable[str]) -> tuple[str, ...]:
    """Return the SET statements for the sessions that load these statements or serve Python."""
    declared = (outline(sql, MYSQL) for sql in statements if not isinstance(sql, ScriptStatement))
    tokens = (token for statement in declared for token in statement.tokens)
    return (_ALLOW,) if any(_ZERO_DATE.search(token.text) for token in tokens) else ()
