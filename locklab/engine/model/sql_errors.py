"""The parts of a database's error, which `stores.sql_commands.encode_error` encodes as RESP."""

import re
from typing import NamedTuple

from locklab.engine.model import resp

#: SQLSTATE class 23, and SQLite's result codes. MySQL has the general SQLSTATE for a failed CHECK
#: (3819), and for a NOT NULL column that an INSERT leaves out (1364).
_CONSTRAINT_CODE = re.compile(r"(\d+/)?23\w{3}|SQLITE_CONSTRAINT\w*|(3819|1364)/\w*")


class SqlError(NamedTuple):
    """An error such as "IntegrityError 1062/23000 Duplicate entry".

    Attributes:
        kind: the name of the driver's exception class.
        code: "number/SQLSTATE" for MySQL, the SQLSTATE for PostgreSQL, or SQLite's result code.
    """

    kind: str
    code: str
    message: str

    @classmethod
    def from_reply(cls, reply: bytes) -> SqlError:
        return cls.parse(str(resp.decode(reply)))

    @classmethod
    def parse(cls, text: str) -> SqlError:
        kind, _, rest = text.partition(" ")
        code, _, message = rest.partition(" ")
        return cls(kind, code, message)

    @property
    def number(self) -> str:
        """MySQL's error number, or "" for another database."""
        return self.code.rpartition("/")[0]

    @property
    def sqlstate(self) -> str:
        """The SQLSTATE. SQLite has none, so its result code stands in."""
        return self.code.rpartition("/")[2]

    @property
    def violates_constraint(self) -> bool:
        return bool(_CONSTRAINT_CODE.fullmatch(self.code))


def is_snapshot_conflict(reply: bytes | None) -> bool:
    """Whether a reply is MariaDB's ER_CHECKREAD, which rolls back the whole transaction."""
    return reply is not None and reply[:1] == b"-" and SqlError.from_reply(reply).number == "1020"
