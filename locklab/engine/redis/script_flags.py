"""Parse the optional first line of a Lua script, such as `#!lua flags=no-writes`.

Only no-writes has an effect on a standalone primary that is not out of memory.
"""

from locklab.engine.redis.private_apis import SimpleError

_FLAGS = {"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}


def split_shebang(script: bytes) -> tuple[set[str], bytes]:
    """Return a script's flags and its Lua source, in which the line numbers are unchanged."""
    if not script.startswith(b"#!"):
        return set(), script
    shebang, newline, body = script.partition(b"\n")
    if not newline:
        raise SimpleError("ERR Invalid script shebang")
    engine, *options = shebang.decode(errors="replace").split()
    if engine != "#!lua":
        raise SimpleError(f"ERR Unexpected engine in script shebang: {engine}")
    flags: set[str] = set()
    for option in options:
        if not option.startswith("flags="):
            raise SimpleError(f"ERR Unknown lua shebang option: {option}")
        if names := option.removeprefix("flags="):
            flags.update(names.split(","))
    if unknown := flags - _FLAGS:
        raise SimpleError(f"ERR Unexpected flag in script shebang: {min(unknown)}")
    return flags, newline + body
