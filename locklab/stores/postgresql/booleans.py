"""Send a Python worker's True or False as 1 or 0 where PostgreSQL needs a number.

MySQL's TINYINT(1) becomes INT when a table is rewritten, but PostgreSQL does not convert a boolean
to a number. The server decides where one is needed, so a statement that it accepts is never
changed. For `UPDATE t SET flag = ?, n = ?` with (True, True), it is asked about these values:

    (True, True)   rejected, so look further
    (True, NULL)   accepted, because NULL suits any type
    (NULL, True)   rejected, so the second one may need to be a number
    (True, 1)      accepted, so this is sent. Otherwise, the worker would get the original error.
"""

from collections.abc import Callable, Collection

from locklab.engine.model.commands import Argv
from locklab.engine.model.sql_errors import SqlError

#: The type prefixes of parameters; see `sql_commands`.
_BOOL, _INT, _NULL = b"t", b"i", b"n"
#: The server checks types before it reads values. This extra one then keeps it from executing.
_INVALID_DATE = b"Dinvalid"
#: datatype_mismatch, and undefined_function, which includes operators.
_TYPE_ERRORS = ("42804", "42883")


class Booleans:
    """Remembers which parameters of each statement must be numbers."""

    def __init__(self) -> None:
        #: (SQL, the type of each parameter) -> indexes into `Argv`.
        self._numbers: dict[Argv, list[int]] = {}

    def convert(self, argv: Argv, run_alone: Callable[[Argv], bytes]) -> Argv:
        """Return the statement to send. `run_alone` must not affect any worker's session."""
        booleans = [index for index in range(2, len(argv)) if argv[index][:1] == _BOOL]
        if not booleans:
            return argv
        key = (argv[1], *(word[:1] for word in argv[2:]))
        if key not in self._numbers:
            self._numbers[key] = _find_numbers(argv, booleans, run_alone)
        return _as_numbers(argv, self._numbers[key])


def _find_numbers(argv: Argv, booleans: list[int], run_alone: Callable[[Argv], bytes]) -> list[int]:
    def is_rejected(words: Argv) -> bool:
        return SqlError.from_reply(run_alone((*words, _INVALID_DATE))).code in _TYPE_ERRORS

    if not is_rejected(argv):
        return []
    numbers = [index for index in booleans if is_rejected(_as_nulls(argv, {*booleans} - {index}))]
    return [] if is_rejected(_as_numbers(argv, numbers)) else numbers


def _as_numbers(argv: Argv, indexes: Collection[int]) -> Argv:
    return tuple(_INT + word[1:] if index in indexes else word for index, word in enumerate(argv))


def _as_nulls(argv: Argv, indexes: Collection[int]) -> Argv:
    return tuple(_NULL if index in indexes else word for index, word in enumerate(argv))
