"""Emulate the locking commands of specific Redis and Valkey versions.

The default is Redis 7. Select another version with `--redis valkey-9` or `lab.server = "valkey 9"`.
Commands that fakeredis lacks are then added to that store only, without patching fakeredis. The
tests in tests/locklab/servers compare them with real servers.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from locklab.engine.model.errors import LabkitError
from locklab.engine.model.option_names import has_flag, option
from locklab.engine.redis.private_apis import (
    Key,
    Signature,
    SimpleError,
    delete_keys,
    is_write_command,
    messages,
    set_key,
)

Handler = Callable[..., Any]  # (connection, key, ...) -> reply


@dataclass(frozen=True)
class Dialect:
    """The command set of one server version.

    Attributes:
        name: the value of `lab.server` that selects it.
        extra_commands: the handler and signature of each command that fakeredis lacks or implements
            only in part.
    """

    name: str
    kind: Literal["redis", "valkey"]
    version: tuple[int, ...]
    extra_commands: Mapping[str, tuple[Handler, Signature]]

    @property
    def title(self) -> str:
        return self.name.capitalize()

    @property
    def full_version(self) -> bytes:
        return b"%d.%d.%d" % (*self.version, 0, 0)[:3]

    @property
    def redis_version(self) -> bytes:
        """The Redis version that the server reports. Valkey reports the one it was forked from."""
        return b"7.2.4" if self.kind == "valkey" else self.full_version

    def is_write(self, argv: tuple[bytes, ...]) -> bool:
        """Whether a read-only script is forbidden to run this command."""
        name = argv[0].upper().decode("latin-1")
        replicated = {"PUBLISH", "SPUBLISH", "PFCOUNT", "XGROUP", *_ADDED_COMMANDS[self.name]}
        return name in replicated or is_write_command(argv[0].lower())

    @property
    def probes(self) -> list[tuple[bytes, ...]]:
        """Commands without side effects that test whether a real server supports this dialect."""
        return [_PROBES[command] for command in sorted(_ADDED_COMMANDS[self.name])]

    def version_hint(self, command: str) -> str:
        """Return a sentence naming the versions that support `command`, or "" if none does."""
        versions = [name for name, commands in _ADDED_COMMANDS.items() if command in commands]
        return f"To use it, {how_to_select(*versions)}." if versions else ""


def how_to_select(*names: str) -> str:
    """Tell the user how to select one of these versions, in Python or on the command line."""
    if has_flag("server"):
        return "pass " + " or ".join(option("server", name.replace(" ", "-")) for name in names)
    quoted = " or ".join(f'"{name}"' for name in names)
    return f"set lab.server = {quoted} in the setup"


def dialect(name: str) -> Dialect:
    """Look up a dialect by name.

    Raises:
        LabkitError: the version is not supported.
    """
    name = FLAG_VALUES.get(name, name)
    if name not in _ADDED_COMMANDS:
        supported = ", ".join(f'"{candidate}"' for candidate in _ADDED_COMMANDS)
        raise LabkitError(f"lab.server = {name!r}: the supported versions are {supported}.")
    _, _, version = name.partition(" ")
    kind: Literal["redis", "valkey"] = "redis" if name.startswith("redis") else "valkey"
    extra_commands = {
        command.lower(): _EMULATED[command]
        for command in _ADDED_COMMANDS[name]
        if command in _EMULATED
    }
    return Dialect(name, kind, tuple(map(int, version.split("."))), extra_commands)


def _delifeq(session: Any, key: Any, value: bytes) -> int:
    """DELIFEQ key value: delete the key if it holds this value."""
    if key and not isinstance(key.value, bytes):
        raise SimpleError(messages.WRONGTYPE_MSG)
    return delete_keys(key) if key and key.value == value else 0


def _set_ifeq(session: Any, key: Any, value: bytes, *options: bytes) -> Any:
    """Implement SET with the IFEQ option, which writes only if the key exists with that value."""
    names = [option.upper() for option in options]
    if b"IFEQ" not in names:
        return set_key(session, key, value, *options)
    index = names.index(b"IFEQ")
    if index + 1 == len(names) or b"NX" in names or b"XX" in names:
        raise SimpleError(messages.SYNTAX_ERROR_MSG)
    if key and not isinstance(key.value, bytes):
        raise SimpleError(messages.WRONGTYPE_MSG)
    rest = (*options[:index], *options[index + 2 :])
    if key and key.value == options[index + 1]:
        return set_key(session, key, value, *rest)
    # Invalid options must produce an error even when the comparison fails.
    set_key(session, _DummyKey(), value, *rest)
    return key.value if b"GET" in names else None


class _DummyKey:
    """A key that is not stored, for validating a command's options without side effects."""

    key, value, expireat = b"", None, None

    def __bool__(self) -> bool:
        return False

    def update(self, value: Any) -> None:
        pass


def _signature(name: str, fixed: tuple[Any, ...], repeat: tuple[Any, ...] = ()) -> Signature:
    return Signature(name, name, fixed, repeat)


_EMULATED = {
    "DELIFEQ": (_delifeq, _signature("delifeq", (Key(), bytes))),
    "SET": (_set_ifeq, _signature("set", (Key(), bytes), (bytes,))),
}
_PROBES = {
    "SET": (b"SET", b"labkit:probe", b"", b"IFEQ", b"no key holds this"),
    "DELEX": (b"DELEX", b"labkit:probe", b"IFEQ", b"no key holds this"),
    "DELIFEQ": (b"DELIFEQ", b"labkit:probe", b"no key holds this"),
}
REDIS_7 = "redis 7"
#: The locking commands that each version adds to Redis 7. "SET" means SET with IFEQ.
_ADDED_COMMANDS = {
    REDIS_7: frozenset[str](),
    "redis 8.4": frozenset({"SET", "DELEX"}),
    "valkey 8.1": frozenset({"SET"}),
    "valkey 9": frozenset({"SET", "DELIFEQ"}),
}
#: The values of --redis, and the version that each selects.
FLAG_VALUES = {name.replace(" ", "-"): name for name in _ADDED_COMMANDS}
