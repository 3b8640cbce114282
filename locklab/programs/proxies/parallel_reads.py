"""Commands that a program sends at the same time over several connections.

They run in one fixed order, so every counterexample is real. The opposite order of two reads can
matter only if both can return different results, so that case rules out "holds".

A write may overlap a command on unrelated data. The two commute, so the serial runs give the same
results in either order, and a counterexample is still a violation. Such a pair always rules out
"holds", because the fixed order hides two things: another worker may see the second command's
effect without the first, and the program may go on after the second reply without awaiting the
first, for example to release its lock.
"""

from collections import defaultdict

from locklab.engine.model.commands import REDIS_READS, Command, Pending, Reply
from locklab.engine.model.verdict import Doubt, Reason
from locklab.stores.http_stub import HttpRequest

#: Redis commands that never block, and use only the key in their first argument.
_SINGLE_KEY = (REDIS_READS - {"MGET", "EXISTS"}) | {
    "SET", "SETEX", "PSETEX", "SETNX", "GETSET", "GETDEL", "APPEND", "INCR", "INCRBY", "DECR",
    "DECRBY", "INCRBYFLOAT", "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT", "PERSIST", "HSET",
    "HMSET", "HSETNX", "HDEL", "HINCRBY", "HINCRBYFLOAT", "LPUSH", "RPUSH", "LPOP", "RPOP", "LREM",
    "LTRIM", "SADD", "SREM", "ZADD", "ZREM", "ZINCRBY", "ZREMRANGEBYSCORE", "XADD",
}  # fmt: skip
_MULTI_KEY = {"MGET", "EXISTS", "DEL", "UNLINK", "MSET", "MULTI", "EXEC"}
_WRITES_MESSAGE = (
    'The program sends "{first}" and "{second}" concurrently, and only this order was checked. '
    "It showed no violation, but the other order might. Send one after the other for this check."
)


def is_read(command: Command) -> bool:
    """Whether a command certainly changes nothing and requests no lock."""
    if request := HttpRequest.of(command):
        return request.is_safe
    if statement := command.statement:
        access = statement.access
        return access.operation == "SELECT" and not (
            access.problem
            or access.locks
            or access.tables_written
            or statement.contains("into", "next value for")
            or any("lock" in name or name in ("nextval", "setval") for name in statement.functions)
        )
    return command.name in REDIS_READS


def are_unrelated(first: Command, second: Command) -> bool:
    """Whether two commands only use data, and name no common table, key or HTTP service."""
    names, other_names = _data_named_by(first), _data_named_by(second)
    if names is None or other_names is None:
        return False
    return first.store != second.store or names.isdisjoint(other_names)


def _data_named_by(command: Command) -> frozenset[str | bytes] | None:
    """Return a command's tables or keys, or None if it may do more than read and write them."""
    if HttpRequest.of(command):
        return frozenset([command.store])
    if statement := command.statement:
        access = statement.access
        is_plain_write = access.tables_written and not (
            access.problem or any("lock" in name for name in statement.functions)
        )
        return access.tables if is_plain_write or is_read(command) else None
    keys: set[bytes] = set()
    for name, *arguments in command.argvs:
        verb = name.decode("utf-8", "replace").upper()
        if verb not in _SINGLE_KEY | _MULTI_KEY:
            return None
        keys.update(arguments[:1] if verb in _SINGLE_KEY else arguments)
    return frozenset(keys)


class ParallelReads:
    """The overlapping commands of one program, and the replies to its commands in all schedules."""

    def __init__(self) -> None:
        self.pairs: set[tuple[Command, Command]] = set()
        self._replies: defaultdict[object, set[int]] = defaultdict(set)

    def record(self, command: Pending, reply: Reply) -> None:
        if isinstance(command, Command) and isinstance(reply, bytes):
            self._replies[command.argvs].add(hash(reply))

    def doubt(self) -> Doubt | None:
        for first, second in sorted(self.pairs, key=repr):
            if not (is_read(first) and is_read(second)):
                message = _WRITES_MESSAGE.format(first=first, second=second)
                return Doubt(Reason.SIMULATION_ERROR, {"message": message})
            if all(len(self._replies[read.argvs]) != 1 for read in (first, second)):
                return Doubt(Reason.PARALLEL_READS, {"first": str(first), "second": str(second)})
        return None
