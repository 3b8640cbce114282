"""Parse an HTTP request in the syntax of HTTPie's command line, with a path in place of the URL.

    POST /vouchers/redeem code=XMAS count:=2 lang==de 'Authorization:Bearer {token}'

The text is split into words as by a shell. Lock Lab has two additions. `{token}` stands for a
field of an earlier JSON response. LIVEWIRE takes the place of the method for a Livewire action:

    LIVEWIRE /gifts gift-form.claim code=XMAS
"""

import json
import re
import shlex
import shutil
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, quote, urlencode

from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import shortened
from locklab.engine.model.reading import TooDeep, decode_text, parse_json
from locklab.programs.web.livewire_syntax import Action, property_path, split_action
from locklab.programs.web.nested_json import build_json

METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS")
EXAMPLE = "POST /vouchers/redeem code=XMAS"
MAX_FILE_BYTES = 100_000_000
#: The port differs in every run, so the application must not see it in the Host header.
HOST = "localhost"
#: Applications store this in sessions, so it has no version that could change a report.
USER_AGENT = "LockLab"

_START = re.compile(
    rf"\s*(?:(?:-f|--form|-j|--json)\s+)*({'|'.join(METHODS)}|LIVEWIRE)(?:\s|$)", re.I
)
_LIVEWIRE = re.compile(r"\s*LIVEWIRE(?:\s+|$)(\S*)\s*(.*)", re.I | re.DOTALL)
#: The first separator that is not escaped ends the name, and the longest one wins.
_ITEM = re.compile(r"((?:\\.|[^\\:=@;])*)(:=@|==@|:=|:@|==|=@|[:=@;])(.*)", re.DOTALL)
_ESCAPE = re.compile(r"(\\\\)|\\([:=@;])")
_HEADER_NAME = re.compile(r"[-!#$%&'*+.^_`|~0-9A-Za-z]+")
_NOT_IN_HEADER = re.compile(r"[^\t -~]")
#: These delimit the message, so a wrong value could hang the server or smuggle a second request.
_FRAMING_HEADERS = ("content-length", "transfer-encoding")
_PLACEHOLDER = re.compile(r"\{([A-Za-z_][\w-]*(?:\.[\w-]+)*)\}")
_TOKEN_NAME = re.compile(r"authorization|cookie|token$|(api|idempotency)[-_]?key", re.I)
_SAFE_IN_TARGET = "!$%&'()*+,/:;=?@[]~{}"


class _JsonPlaceholder(str):
    """The value in `order:={data.id}`, which keeps the type that it has in the response."""


@dataclass(frozen=True)
class Request:
    """An HTTP request, before cookies and a CSRF token are added.

    Attributes:
        text: what the user wrote.
        target: the path and the query string.
        headers: the user's headers. The value None removes a header that would be sent by default.
        fields: the names and values for the body.
        raw: a body that is sent as it is.
        action: a Livewire action. The request then names its page, and the fields are properties.
            `Session.completed` turns it into the request that is sent.
    """

    text: str
    method: str
    target: str
    headers: tuple[tuple[str, str | None], ...] = ()
    fields: tuple[tuple[str, Any], ...] = ()
    raw: str | None = None
    is_form: bool = False
    is_json: bool = False
    action: Action | None = None

    @property
    def host(self) -> str:
        return next((value for name, value in self.headers if name.lower() == "host"), None) or HOST

    @property
    def has_token(self) -> bool:
        """Whether the user has given it a value that identifies its client or its operation."""
        query = parse_qsl(self.target.partition("?")[2])
        items = *self.headers, *query, *self.fields
        return any(value and _TOKEN_NAME.search(name) for name, value in items)

    def has_header(self, name: str) -> bool:
        """Whether the user has set or removed this header."""
        return any(own.lower() == name.lower() for own, _ in self.headers)

    def with_field(self, name: str, value: str) -> Request:
        """Add a field to the body, unless the user has given it or a raw body."""
        if self.raw is not None or any(own == name for own, _ in self.fields):
            return self
        return replace(self, fields=(*self.fields, (name, value)))

    def with_values(self, values: Mapping[str, Any]) -> Request:
        """Replace the placeholders with fields of JSON responses.

        Raises:
            LabkitError: if there is no such field, or a header cannot hold its value.
        """

        def in_target(match: re.Match[str]) -> str:
            return quote(str(_look_up(match[1], values)), safe="")

        def in_header(name: str, value: str) -> str:
            filled = _PLACEHOLDER.sub(lambda match: str(_look_up(match[1], values)), value)
            return _header_value(name, filled)

        try:
            headers = [(name, value and in_header(name, value)) for name, value in self.headers]
            target = _PLACEHOLDER.sub(in_target, self.target)
            fields = tuple((name, _filled(value, values)) for name, value in self.fields)
            action = self.action and replace(
                self.action,
                instance=_filled(self.action.instance, values),
                parameters=_filled(self.action.parameters, values),
            )
        except ValueError as error:
            raise _malformed(self.text, error) from None
        return replace(self, target=target, headers=tuple(headers), fields=fields, action=action)

    def encode(self) -> tuple[list[tuple[str, str]], bytes]:
        """Return the headers and the body. The caller adds Host and the session's headers."""
        body = self._body().encode(errors="surrogateescape")
        defaults = {"User-Agent": USER_AGENT, "Accept": "*/*"}
        if self.is_form:
            defaults["Content-Type"] = "application/x-www-form-urlencoded; charset=utf-8"
        elif body or self.is_json:
            defaults["Accept"] = "application/json, */*;q=0.5"
            defaults["Content-Type"] = "application/json"
        if body or self.method not in ("GET", "HEAD", "OPTIONS"):
            defaults["Content-Length"] = str(len(body))
        headers = [item for item in defaults.items() if not self.has_header(item[0])]
        headers += ((name, value) for name, value in self.headers if value is not None)
        return headers, body

    def _body(self) -> str:
        if not self.fields:
            return self.raw or ""
        if not self.is_form:
            return json.dumps(build_json(self.fields))
        for name, value in self.fields:
            if not isinstance(value, str | int | float):
                raise ValueError(
                    f'a form cannot hold the JSON value of "{name}". Write one field for each '
                    f"value, as in {name}[]=1, or remove --form."
                )
        return urlencode(self.fields, errors="surrogateescape")


def is_request(text: str) -> bool:
    """Whether a worker's text is meant as a request. In lower case, `head` is a program."""
    match = _START.match(text)
    return match is not None and (match[1].isupper() or shutil.which(match[1]) is None)


def parse_request(text: str) -> Request:
    """Parse a method, a path and HTTPie's request items.

    >>> request = parse_request("POST /orders lang==de items[0][sku]=A7 items[0][count]:=2")
    >>> request.target, request.encode()[1]
    ('/orders?lang=de', b'{"items": [{"sku": "A7", "count": 2}]}')

    Raises:
        LabkitError: if the request is malformed. The message suggests a correction.
    """
    try:
        request = (
            _parse_livewire(text, *match.groups())
            if (match := _LIVEWIRE.match(text))
            else _parse(text)
        )
        request.encode()
    except ValueError as error:
        raise _malformed(text, error) from None
    return request


def _malformed(text: str, error: ValueError) -> LabkitError:
    return LabkitError(f"In the request {text!r}, {error}")


def _parse(text: str) -> Request:
    words, options = _split(text)
    if not words or words[0].upper() not in METHODS:
        raise ValueError(
            f'the method is missing. Begin with one of {", ".join(METHODS)}, as in "{EXAMPLE}".'
        )
    method, path, *items = words if len(words) > 1 else [*words, ""]
    request = Request(text, method.upper(), _parse_target(path), **options)
    for item in items:
        request = _with_item(request, item)
    if request.raw is not None and request.fields:
        raise ValueError("--raw and the fields both give the body. Remove one or the other.")
    return request


def _parse_livewire(text: str, page: str, rest: str) -> Request:
    action, items = split_action(rest)
    request = _parse(f"GET {page} {items}")
    if request.is_form or request.raw is not None:
        raise ValueError("Lock Lab builds the body of a Livewire action. Remove --form and --raw.")
    fields = tuple((property_path(name), value) for name, value in request.fields)
    return replace(request, text=text, fields=fields, action=action)


def _split(text: str) -> tuple[list[str], dict[str, Any]]:
    """Separate the options, as arguments for `Request`, from the other words."""
    try:
        remaining = shlex.split(text)
    except ValueError:
        raise ValueError(
            "a quote is not closed, or a backslash ends the text. Write a value with an "
            'apostrophe as "name=O\'Brien".'
        ) from None
    words: list[str] = []
    options: dict[str, Any] = {}
    while remaining:
        word = remaining.pop(0)
        if word in ("-f", "--form", "-j", "--json"):
            is_form = word in ("-f", "--form")
            options.update(is_form=is_form, is_json=not is_form)
        elif word.startswith("--raw="):
            options["raw"] = word.removeprefix("--raw=")
        elif word == "--raw" and remaining:
            options["raw"] = remaining.pop(0)
        elif word.startswith("-"):
            raise ValueError(
                f'"{word}" is not an option of a request. Those are --form, --json and --raw BODY. '
                "Put the options of locklab outside the quotes."
            )
        else:
            words.append(word)
    return words, options


def _parse_target(path: str) -> str:
    if re.match(r"(?:[A-Za-z][\w+.-]*:)?//|[\w.-]*:[0-9]+(?:/|$)", path):
        raise ValueError(
            f'"{path}" names a host or a port. Write only the path, such as /vouchers/redeem, '
            "because Lock Lab starts the application itself and sends requests nowhere else."
        )
    if not path.startswith("/"):
        raise ValueError(f'a path that begins with "/" must follow the method, as in "{EXAMPLE}".')
    return quote(path.partition("#")[0], safe=_SAFE_IN_TARGET, errors="surrogateescape")


def _with_item(request: Request, item: str) -> Request:
    name, separator, value = _split_item(item)
    if separator in (":", ";"):
        return replace(request, headers=(*request.headers, _parse_header(name, separator, value)))
    if separator == "==":
        joint = "&" if "?" in request.target else "?"
        parameter = urlencode({name: value}, errors="surrogateescape")
        return replace(request, target=request.target + joint + parameter)
    field = name, _parse_json(name, value) if separator == ":=" else value
    return replace(request, fields=(*request.fields, field))


def _split_item(item: str) -> tuple[str, str, str]:
    """Return the name, the separator and the value, which is read from a file after an "@"."""
    match = _ITEM.fullmatch(item)
    if match is None or not match[1]:
        raise ValueError(
            f'"{item}" is not field=text, field:=JSON, parameter==text or Header:text. Quote a '
            "value that contains spaces, as in name='Ana Lima'."
        )
    name, value = (_ESCAPE.sub(r"\1\2", part) for part in (match[1], match[3]))
    separator = match[2]
    if separator == "@":
        raise ValueError(
            f'"{item}" would upload a file, which is not supported. To send the text of a file as '
            f"a field, write {name}=@{value}."
        )
    if not separator.endswith("@"):
        return name, separator, value
    try:
        with Path(value).expanduser().open("rb") as file:
            data = file.read(MAX_FILE_BYTES + 1)
        if len(data) > MAX_FILE_BYTES:
            raise ValueError(
                f"{value} exceeds the limit of {MAX_FILE_BYTES / 1e6:g} MB. Use a smaller example."
            )
        content = decode_text(data)
    except OSError, RuntimeError, UnicodeDecodeError:
        raise ValueError(
            f'"{item}" refers to the file {value}, which cannot be read as UTF-8 text. If the '
            f"value begins with an @, write '{name}{separator[:-1]}\\@{value}'."
        ) from None
    return name, separator[:-1], content if separator == "=@" else content.rstrip("\r\n")


def _parse_json(name: str, text: str) -> Any:
    if _PLACEHOLDER.fullmatch(text):
        return _JsonPlaceholder(text)
    try:
        return parse_json(text)
    except TooDeep as error:
        raise ValueError(f'the value of "{name}" cannot be sent, because {error}.') from None
    except ValueError:
        raise ValueError(
            f'the value of "{name}" is not JSON: {shortened(text, 200)}. Write a string as '
            f"""{name}=text, and put JSON in single quotes, as in {name}:='{{"id": 7}}'."""
        ) from None


def _parse_header(name: str, separator: str, value: str) -> tuple[str, str | None]:
    if not _HEADER_NAME.fullmatch(name):
        raise ValueError(
            f"{name!r} is not a valid header name. Write a field as name=text, a header as "
            "Name:text, and a whole JSON body as --raw '{...}'."
        )
    if name.lower() in _FRAMING_HEADERS:
        raise ValueError(f"{name} cannot be set, because it follows from the body. Remove it.")
    if separator == ":":
        return name, _header_value(name, value) or None
    if value:
        raise ValueError(f'text follows "{name};", which is an empty header. Write {name}:{value}.')
    return name, ""


def _header_value(name: str, value: str) -> str:
    if match := _NOT_IN_HEADER.search(value):
        raise ValueError(
            f"the header {name} contains {match[0]!r}. Use only printable ASCII characters in it."
        )
    return value.strip()


def _filled(value: Any, values: Mapping[str, Any]) -> Any:
    """Replace the placeholders in a field. Within a longer text, other braces stay as they are.

    >>> _filled({"order": "{id}", "note": "Order {id}, dear {name}"}, {"id": 7})
    {'order': '7', 'note': 'Order 7, dear {name}'}
    """
    if isinstance(value, dict):
        return {key: _filled(member, values) for key, member in value.items()}
    if isinstance(value, list):
        return [_filled(element, values) for element in value]
    if not isinstance(value, str) or not _PLACEHOLDER.search(value):
        return value
    if whole := _PLACEHOLDER.fullmatch(value):
        found = _look_up(whole[1], values)
        return found if isinstance(value, _JsonPlaceholder) else str(found)
    known = _scalar_fields(values)
    return _PLACEHOLDER.sub(lambda match: str(known.get(match[1], match[0])), value)


def _look_up(name: str, values: Mapping[str, Any]) -> Any:
    """Return the field that a name such as "data.items.0.id" refers to."""
    fields = _scalar_fields(values)
    if name not in fields:
        known = f" The responses have: {', '.join(list(fields)[:20])}." if fields else ""
        raise ValueError(
            f"{{{name}}} is not a field of a JSON response to a preparatory request. Send a "
            f"request that returns it with --before, or send this text itself with --raw.{known}"
        )
    return fields[name]


def _scalar_fields(value: Any, prefix: str = "") -> dict[str, Any]:
    if not isinstance(value, Mapping | list):
        return {} if value is None else {prefix.removesuffix("."): value}
    fields: dict[str, Any] = {}
    for key, member in value.items() if isinstance(value, Mapping) else enumerate(value):
        fields |= _scalar_fields(member, f"{prefix}{key}.")
    return fields
