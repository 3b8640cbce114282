"""Tell what a request has changed in its session, and separate the flash messages from the data.

A flash message lasts until the next page, so it is a part of the response. Everything else that
changes is the application's data. A session that `session_keys` cannot read counts as all data.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from locklab.web.middleware.session_keys import is_encrypted, read_django_messages, read_session

#: Laravel and Symfony maintain these keys in every request.
_HOUSEKEEPING = "_flash", "_previous", "_sf2_meta"
_SYMFONY_FLASHES, _SYMFONY_DATA = "_symfony_flashes", "_sf2_attributes."
_DJANGO_MESSAGES = "_messages"
#: Symfony and Django keep their messages under these keys until a page has shown them.
_MESSAGE_QUEUES = _SYMFONY_FLASHES, _DJANGO_MESSAGES
#: With an error, Laravel also flashes the form's fields and the template for its messages.
_ERROR_BAG, _OLD_INPUT, _TEMPLATE = "errors", "_old_input", ":message"
_PHP_NUMBER = re.compile(r"^[bid]:([^;]*);$")


class SavedSession(NamedTuple):
    """How a saved session differs from the one that was loaded.

    Attributes:
        flash: the new flash messages, such as "error: Please wait."
        data: the other keys that have changed, with their new values.
        unreadable: the whole payload, if it has changed but cannot be read.
        spent: what a retry of the request would no longer find as it was, for a message.
        is_shared: whether the session is in the search, where another request may overwrite it.
    """

    flash: str = ""
    data: tuple[tuple[str, str], ...] = ()
    unreadable: str = ""
    spent: str = ""
    is_shared: bool = False

    @classmethod
    def of(cls, loaded: list[bytes], saved: list[bytes]) -> SavedSession:
        """Compare the payloads among the values of a reply and those of a command.

        >>> saved = b'{"cart": ["tea"], "note": "Added.", "_flash": {"old": ["note"]}}'
        >>> session = SavedSession.of([b'{"cart": []}'], [b"7200", saved])
        >>> session.flash, session.data
        ('note: Added.', (('cart.0', 'tea'),))
        """
        old, new = _session_among(loaded), _session_among(saved)
        if old is None or new is None:
            payload = max(saved, key=len)
            text = "" if payload in loaded else payload.decode(errors="backslashreplace")
            return cls(unreadable=text, spent="data" if text and not is_encrypted(payload) else "")
        (old_flash, old_data), (new_flash, new_data) = _divided(old), _divided(new)
        messages = (
            f"{key.removeprefix(f'{_SYMFONY_FLASHES}.').partition('.')[0]}: {text}"
            for key, text in new_flash.items()
            if text != _TEMPLATE and not _is_within(key, [_OLD_INPUT])
            if not (_is_within(key, _MESSAGE_QUEUES) and old_flash.get(key) == text)
        )
        keys = sorted(key for key in old_data | new_data if old_data.get(key) != new_data.get(key))
        data = tuple((key, new_data.get(key, "(removed)")) for key in keys)
        # Laravel drops what the previous request has flashed, which may be the input of this one.
        spent = _outermost([*keys, *(key for key in old_flash if key not in new_flash)])
        return cls(" ".join(messages), data, spent=spent)

    @property
    def may_refuse(self) -> bool:
        """Whether an unusual flash message counts as a refusal.

        Laravel's `withErrors()` is one. Any other may claim success, so it needs the user's option.
        """
        return not self.is_shared or self.flash.startswith(f"{_ERROR_BAG}: ")

    @property
    def data_keys(self) -> str:
        """The outermost keys of `data`, for a message."""
        return _outermost(key for key, _ in self.data)

    def __str__(self) -> str:
        changes = (f"{key}={text}" for key, text in self.data)
        return self.unreadable or " ".join([*changes, self.flash]).strip()


def _outermost(keys: Iterable[str]) -> str:
    return ", ".join(dict.fromkeys(key.partition(".")[0] for key in keys))


def _session_among(values: Iterable[bytes]) -> dict[str, Any] | None:
    return next(filter(None, map(read_session, values)), None)


def _divided(session: dict[str, Any]) -> tuple[dict[str, str], dict[str, str]]:
    """Return the flashed values and the lasting ones, by dotted key."""
    values = {key.removeprefix(_SYMFONY_DATA): text for key, text in _leaves(session, "")}
    # Before Laravel saves a session, it moves the names of the flashed keys to `_flash.old`.
    flashed = [*_MESSAGE_QUEUES, *(values[key] for key in values if key.startswith("_flash.old."))]
    return (
        {key: text for key, text in values.items() if _is_within(key, flashed)},
        {k: text for k, text in values.items() if not _is_within(k, [*flashed, *_HOUSEKEEPING])},
    )


def _is_within(key: str, outer_keys: Iterable[str]) -> bool:
    return any(f"{key}.".startswith(f"{outer}.") for outer in outer_keys)


def _leaves(value: Any, key: str) -> Iterator[tuple[str, str]]:
    if key == _DJANGO_MESSAGES and isinstance(value, str):
        value = read_django_messages(value) or value
    if isinstance(value, tuple):  # a PHP object, as its class and its properties
        value = value[1]
    if isinstance(value, dict | list):
        for name, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _leaves(item, f"{key}.{name}" if key else str(name))
    elif isinstance(value, bytes):
        yield key, value.decode(errors="backslashreplace")
    else:
        yield key, _PHP_NUMBER.sub(r"\1", str(value))
