"""Tell what a request has changed in its session, and separate the flash messages from the data.

A flash message lasts until the next page, so it is a part of the response. Everything else that
changes is the application's data. A session that `session_keys` cannot read counts as all data.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from locklab.engine.model.session_keys import read_session

#: Laravel and Symfony maintain these keys in every request.
_HOUSEKEEPING = "_flash", "_previous", "_sf2_meta"
_SYMFONY_FLASHES, _SYMFONY_DATA = "_symfony_flashes", "_sf2_attributes."
#: With an error, Laravel also flashes the form's fields and the template for its messages.
_OLD_INPUT, _TEMPLATE = "_old_input", ":message"
_PHP_NUMBER = re.compile(r"^[bid]:([^;]*);$")


class SavedSession(NamedTuple):
    """How a saved session differs from the one that was loaded.

    Attributes:
        flash: the new flash messages, such as "error: Please wait."
        data: the other keys that have changed, with their new values.
        unreadable: the whole payload, if it has changed but cannot be read.
    """

    flash: str = ""
    data: tuple[tuple[str, str], ...] = ()
    unreadable: str = ""

    @classmethod
    def of(cls, loaded: list[bytes], saved: list[bytes]) -> SavedSession:
        """Compare the payloads among the values of a reply and those of a command.

        >>> saved = b'{"cart": ["tea"], "note": "Added.", "_flash": {"old": ["note"]}}'
        >>> SavedSession.of([b'{"cart": []}'], [b"7200", saved])
        SavedSession(flash='note: Added.', data=(('cart.0', 'tea'),), unreadable='')
        """
        old, new = _session_among(loaded), _session_among(saved)
        if old is None or new is None:
            payload = max(saved, key=len)
            text = "" if payload in loaded else payload.decode(errors="backslashreplace")
            return cls(unreadable=text)
        (old_flash, old_data), (new_flash, new_data) = _divided(old), _divided(new)
        messages = (
            f"{key.removeprefix(f'{_SYMFONY_FLASHES}.').partition('.')[0]}: {text}"
            for key, text in new_flash.items()
            if text != _TEMPLATE and not _is_within(key, [_OLD_INPUT])
            if not (_is_within(key, [_SYMFONY_FLASHES]) and old_flash.get(key) == text)
        )
        keys = sorted(key for key in old_data | new_data if old_data.get(key) != new_data.get(key))
        return cls(" ".join(messages), tuple((key, new_data.get(key, "(removed)")) for key in keys))

    @property
    def data_keys(self) -> str:
        """The outermost keys of `data`, for a message."""
        return ", ".join(dict.fromkeys(key.partition(".")[0] for key, _ in self.data))

    def __str__(self) -> str:
        changes = (f"{key}={text}" for key, text in self.data)
        return self.unreadable or " ".join([*changes, self.flash]).strip()


def _session_among(values: Iterable[bytes]) -> dict[str, Any] | None:
    return next(filter(None, map(read_session, values)), None)


def _divided(session: dict[str, Any]) -> tuple[dict[str, str], dict[str, str]]:
    """Return the flashed values and the lasting ones, by dotted key."""
    values = {key.removeprefix(_SYMFONY_DATA): text for key, text in _leaves(session, "")}
    # Before Laravel saves a session, it moves the names of the flashed keys to `_flash.old`.
    flashed = [_SYMFONY_FLASHES, *(values[key] for key in values if key.startswith("_flash.old."))]
    return (
        {key: text for key, text in values.items() if _is_within(key, flashed)},
        {k: text for k, text in values.items() if not _is_within(k, [*flashed, *_HOUSEKEEPING])},
    )


def _is_within(key: str, outer_keys: Iterable[str]) -> bool:
    return any(f"{key}.".startswith(f"{outer}.") for outer in outer_keys)


def _leaves(value: Any, key: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, tuple):  # a PHP object, as its class and its properties
        value = value[1]
    if isinstance(value, dict | list):
        for name, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _leaves(item, f"{key}.{name}" if key else str(name))
    elif isinstance(value, bytes):
        yield key, value.decode(errors="backslashreplace")
    else:
        yield key, _PHP_NUMBER.sub(r"\1", str(value))
