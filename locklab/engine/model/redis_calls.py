"""Say what each Redis command of a step did, so that no verdict depends on how it was spelled.

The simulated server records a `Call` for every command that it runs: alone, in a transaction or in
a script. It knows which keys the command wrote. Names are needed only to tell how, because the
data looks the same after INCR as after a SET of the next number. A write that no table below lists
is `Action.OTHER`, so that an invariant can doubt it instead of overlooking it.
"""

from collections.abc import Iterator
from enum import Enum, auto
from itertools import takewhile
from typing import Any, NamedTuple

from locklab.engine.model.commands import Argv
from locklab.engine.model.store import Contents


class Action(Enum):
    """What a command did to a key, or to one of its members."""

    READ = auto()
    INSPECT = auto()  #: found that it exists, without seeing its value
    OVERWRITE = auto()  #: replaced the value, whatever it was
    CLAIM = auto()  #: wrote on a condition that the server checked, as SET NX does
    REFUSED = auto()  #: would have created it, but it exists
    INCREMENT = auto()
    UPDATE = auto()  #: built on the current value in another way, as RPUSH does
    EXPIRE = auto()  #: set or removed the TTL. A deadline in the past deletes the key.
    OTHER = auto()  #: any other write, such as a deletion or a trim by position

    @property
    def writes(self) -> bool:
        return self not in (Action.READ, Action.INSPECT, Action.REFUSED)


_WRITES = {
    name: action
    for action, names in {
        Action.OVERWRITE: "SET GETSET MSET MSETEX HSET HMSET ZADD LSET RESTORE RENAME COPY",
        Action.CLAIM: "SETNX MSETNX HSETNX SADD RENAMENX DELIFEQ",
        Action.INCREMENT: "INCR INCRBY INCRBYFLOAT DECR DECRBY HINCRBY HINCRBYFLOAT ZINCRBY",
        Action.UPDATE: "APPEND GETDEL PFADD SMOVE LPUSH RPUSH LPUSHX RPUSHX LINSERT LREM "
        "LPOP RPOP BLPOP BRPOP LMPOP LMOVE BLMOVE RPOPLPUSH BRPOPLPUSH ZPOPMIN ZPOPMAX ZMPOP "
        "ZREMRANGEBYSCORE XADD XACK XDEL XTRIM XCLAIM XAUTOCLAIM XREADGROUP",
        Action.EXPIRE: "EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST",
    }.items()
    for name in names.split()
}  # The store runs SETEX and PSETEX as SET.
_CONDITIONS = {b"NX", b"IFEQ", b"GT", b"LT"}
_ZADD_OPTIONS = {b"NX", b"XX", b"GT", b"LT", b"CH", b"INCR"}
TTL_READS = {"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"}
_INSPECTIONS = {"EXISTS", "TYPE", "HEXISTS", *TTL_READS}
_READING_WRITES = {"GETSET", "GETDEL", "GETEX", "HGETDEL", "HGETEX", "SORT", "BITFIELD"}
#: Where the fields, members or list indexes are among a command's arguments.
_MEMBERS = {
    name: position
    for names, position in {
        "HGET HEXISTS HSETNX HINCRBY HINCRBYFLOAT ZSCORE SISMEMBER LINDEX LSET": slice(1, 2),
        "HMGET HDEL ZMSCORE ZREM SMISMEMBER SADD SREM": slice(1, None),
        "HSET HMSET": slice(1, None, 2),
        "ZADD ZINCRBY": slice(2, None, 2),
    }.items()
    for name in names.split()
}


class Call(NamedTuple):
    """A command that Redis ran without an error. Keys are named as in `Contents`.

    Attributes:
        written: the keys that it wrote, even with the same value.
        result: its reply, if that is a string or an integer.
    """

    name: str
    arguments: Argv
    keys: tuple[str, ...]
    written: tuple[str, ...]
    result: bytes | int | None
    is_read_only: bool
    in_script: bool

    @property
    def options(self) -> list[bytes]:
        """The words that can make a write conditional or relative."""
        words = [word.upper() for word in self.arguments[1:]]
        if self.name == "ZADD":
            return list(takewhile(_ZADD_OPTIONS.__contains__, words))
        return {"SET": words[1:], "DELEX": words}.get(self.name, [])


class Access(NamedTuple):
    """`member` is a hash field, a member of a set or a list index, or "" for the whole key."""

    action: Action
    key: str
    member: str
    call: Call

    def overlaps(self, key: str, member: str) -> bool:
        return key == self.key and (member == self.member or not (member and self.member))


def accesses_of(call: Call, before: Contents) -> Iterator[Access]:
    """Yield what a call did, given the contents before its step."""
    for key in dict.fromkeys(call.keys + call.written):
        entry = before.get(key)
        for action in _actions(call, key, exists=entry is not None):
            for member in _members(call, entry and entry.value):
                yield Access(action, key, member, call)


def _actions(call: Call, key: str, *, exists: bool) -> Iterator[Action]:
    name, options = call.name, call.options
    if name in _INSPECTIONS:  # To know that a value is absent is to know all about it.
        yield Action.INSPECT if exists and call.result != 0 else Action.READ
    elif call.is_read_only or name in _READING_WRITES or b"GET" in options:
        yield Action.READ
    action = _WRITES.get(name, Action.OTHER)
    if b"INCR" in options:
        action = Action.INCREMENT
    elif _CONDITIONS.intersection(options):
        action = Action.CLAIM
    elif name == "RENAME" and key == call.keys[0]:  # Its value lives on under the new name.
        action = Action.UPDATE
    # fakeredis counts an SADD that adds nothing as a write, but not a ZADD of the same score.
    sets_score = exists and (name, action) == ("ZADD", Action.OVERWRITE)
    if sets_score or (key in call.written and (name, call.result) != ("SADD", 0)):
        yield action
    elif action is Action.CLAIM and (b"NX" in options or name.endswith(("SETNX", "SADD"))):
        yield Action.REFUSED


def _members(call: Call, value: Any) -> list[str]:
    if call.name not in _MEMBERS:
        return [""]
    words = call.arguments[len(call.options) :][_MEMBERS[call.name]]
    members = [word.decode("utf-8", "backslashreplace") for word in words]
    if isinstance(value, list) and call.name in ("LINDEX", "LSET") and int(words[0]) < 0:
        members.append(str(int(words[0]) + len(value)))
    return members
