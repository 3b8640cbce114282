"""The part of `lupa.lua51` that fakeredis and Lock Lab use, on Lua 5.1.5 in WebAssembly.

Values travel to Lua as source text, and come back as JSON; see `web/bridge.lua`. For example,
`table[b"x"]` sends `{n=3,"get",R[7],"x"}`, and receives `[true,[["table",8]]]` if the value is
another table. Strings are always bytes, and a returned tuple is several values.
"""

import contextlib
import json
import re
from collections.abc import Iterable, Sequence
from functools import cache
from typing import Any, NoReturn

from lockcourse.publish.browser import host

allow_lua_module_loading = contextlib.nullcontext

_NEEDS_ESCAPE = re.compile(rb'[^ -~]|["\\]')
_CONSTANTS = {None: "nil", True: "true", False: "false"}
#: The runtimes that are executing a request, innermost last.
_running: list[LuaRuntime] = []


def connect() -> None:
    """Tell JavaScript where to send Lua's calls."""
    _lua().setCallback(host.callback(_call_from_lua))


@cache
def _lua() -> Any:
    return host.javascript().lua


class LuaError(Exception):
    """An error in Lua code."""


class _Reference:
    """A table, function, coroutine or userdata that stays in Lua."""

    def __init__(self, runtime: LuaRuntime, kind: str, number: int) -> None:
        self.runtime, self.kind, self.number = runtime, kind, number

    def __del__(self) -> None:
        self.runtime.released.append(self.number)

    def __call__(self, *arguments: Any) -> Any:
        return self.runtime.request("call", self, *arguments)

    def __getitem__(self, key: Any) -> Any:
        return self.runtime.request("get", self, key)

    def __setitem__(self, key: Any, value: Any) -> None:
        self.runtime.request("set", self, key, value)

    def keys(self) -> list[Any]:
        return self.runtime.exchange("keys", self)

    def values(self) -> list[Any]:
        return [value for _, value in self.items()]

    def items(self) -> list[tuple[Any, Any]]:
        keys = self.keys()
        return [(key, self[key]) for key in keys]


def lua_type(value: Any) -> str | None:
    return value.kind if isinstance(value, _Reference) else None


class LuaRuntime:
    """A Lua state.

    Attributes:
        objects: the Python objects that Lua has received, by ID.
        released: the references that Lua may forget at the next request.
    """

    def __init__(
        self,
        *,
        encoding: None,
        unpack_returned_tuples: bool,
        # These restrict Lua's access to Python, which the bridge never grants.
        register_eval: bool = False,
        register_builtins: bool = False,
        attribute_filter: object = None,
    ) -> None:
        self.objects: dict[int, Any] = {}
        self.released: list[int] = []
        self._state = _lua().open()

    def __del__(self) -> None:
        _lua().close(self._state)

    def globals(self) -> Any:
        return self.request("globals")

    def execute(self, code: str | bytes, *arguments: Any) -> Any:
        return self.request("execute", code, *arguments)

    def eval(self, code: str) -> Any:
        return self.execute(f"return {code}")

    def table(self) -> Any:
        return self.table_from({})

    def table_from(self, items: dict[Any, Any] | Iterable[Any]) -> Any:
        pairs = items.items() if isinstance(items, dict) else enumerate(items, 1)
        return self.request("table", *(part for pair in pairs for part in pair))

    def request(self, operation: str, *arguments: Any) -> Any:
        """Like `exchange`, but return a single value as it is, and none as None."""
        values = self.exchange(operation, *arguments)
        return tuple(values) if len(values) > 1 else next(iter(values), None)

    def exchange(self, operation: str, *arguments: Any) -> list[Any]:
        """Run one of the bridge's operations, and return its results."""
        released, self.released = self.released, []
        text = f"{self.encode((operation, *arguments))},{{{','.join(map(str, released))}}}"
        _running.append(self)
        try:
            succeeded, items = json.loads(_lua().request(self._state, text))
        finally:
            _running.pop()
        values = self.decode(items)
        if succeeded:
            return values
        error = values[0]
        if isinstance(error, BaseException):
            raise error
        raise LuaError(error.decode("latin-1") if isinstance(error, bytes) else "")

    def encode(self, values: Sequence[Any]) -> str:
        return f"{{n={len(values)},{','.join(map(self._literal, values))}}}"

    def _literal(self, value: Any) -> str:
        if value is None or isinstance(value, bool):
            return _CONSTANTS[value]
        if isinstance(value, int | float):
            return f'tonumber("{value!r}")'  # there is no literal for inf and nan
        if isinstance(value, str | bytes):
            raw = value.encode() if isinstance(value, str) else value
            escaped = _NEEDS_ESCAPE.sub(lambda match: b"\\%03d" % match[0][0], raw)
            return f'"{escaped.decode()}"'
        if isinstance(value, _Reference):
            return f"R[{value.number}]"
        self.objects[id(value)] = value
        return f"{'callable' if callable(value) else 'object'}({id(value)})"

    def decode(self, items: list[Any]) -> list[Any]:
        return [self._value(item) for item in items]

    def _value(self, item: Any) -> Any:
        if isinstance(item, str):
            return item.encode("latin-1")
        if isinstance(item, list):
            kind, number = item
            return self.objects[number] if kind == "python" else _Reference(self, kind, number)
        if isinstance(item, float) and item.is_integer() and abs(item) < 2**63:
            return int(item)
        return item


def _call_from_lua(text: str) -> str:
    """Serve `ask_python` in the bridge. An exception becomes a Lua error."""
    runtime = _running[-1]
    try:
        operation, subject, *arguments = runtime.decode(json.loads(text))
        if operation == b"refuse":
            _refuse(subject.decode())
        target = runtime.objects[subject]
        result = target(*arguments) if operation == b"call" else str(target)
    except BaseException as error:
        return runtime.encode((False, error))
    return runtime.encode((True, *(result if isinstance(result, tuple) else (result,))))


def _refuse(function: str) -> NoReturn:
    from lockcourse.publish.browser.limits import CannotCheck  # locklab needs the adapters first

    raise CannotCheck(
        f"The Lua script uses {function}() on an integer that needs more than 32 bits, "
        "which Lua in the browser does not support."
    )
