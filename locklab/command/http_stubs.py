"""The stubs of `locklab explore --http VARIABLE=FILE`."""

import contextlib
import mimetypes
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from locklab.command.database import NAME
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.reading import decode_text, json_problem, parse_json
from locklab.stores.http_routes import Route, RoutedStub
from locklab.stores.http_stub import HttpStub

MAX_BODY_BYTES = 100_000_000
_RESERVED = {NAME, "redis", "REDIS_URL", "DATABASE_URL", "DB_URL"}
_TARGET = re.compile(r"([A-Za-z][A-Za-z0-9_]*)(?: +([A-Z]+) +(/[^\s?]*))?")
_ANY = "", ""  # the method and path of the response to all other requests


def load_stubs(options: Sequence[str]) -> dict[str, HttpStub]:
    """Build a stub for each variable, from VARIABLE=FILE and "VARIABLE METHOD /PATH=FILE"."""
    responses: dict[str, dict[tuple[str, str], tuple[bytes, str]]] = {}
    for text in options:
        target, _, file = text.partition("=")
        match = _TARGET.fullmatch(target)
        if not match or not file or "://" in file:
            raise LabkitError(
                f"--http {target}: give an environment variable and a file with the response "
                "body, as in --http PAYMENT_URL=charge.json. To answer only some requests, add "
                "a method and a path without a query, as in "
                '--http "PAYMENT_URL GET /charges/*=paid.json".'
            )
        variable, method, path = match.groups("")
        by_endpoint = responses.setdefault(variable, {})
        if (method, path) in by_endpoint or variable in _RESERVED:
            kind = "path" if path and variable not in _RESERVED else "variable"
            raise LabkitError(f"--http: {target} is already in use. Choose another {kind}.")
        by_endpoint[method, path] = _read_response(target, file)
    return {variable: _stub(by_endpoint) for variable, by_endpoint in responses.items()}


def _read_response(target: str, file: str) -> tuple[bytes, str]:
    """Return a response's body and content type."""
    try:
        with Path(file).expanduser().open("rb") as stream:
            body = stream.read(MAX_BODY_BYTES + 1)
    except OSError as error:
        raise LabkitError(f"--http {target}: cannot read {file}: {error.strerror}.") from error
    if len(body) > MAX_BODY_BYTES:
        raise LabkitError(
            f"--http {target}: {file} exceeds the limit of {MAX_BODY_BYTES / 1e6:g} MB. "
            "Keep only the part of the response that the program reads."
        )
    content_type = mimetypes.guess_type(file)[0] or "text/plain"
    # A program that cannot parse the response takes its error path, which can hide a race.
    if file.lower().endswith(".json"):
        try:
            body = decode_text(body).encode()
            parse_json(body.decode())
        except ValueError as error:
            problem = "it is not UTF-8" if isinstance(error, UnicodeError) else json_problem(error)
            raise LabkitError(
                f"--http {target}: {file} is not valid JSON: {problem}. Correct it. To send it "
                "as it is, give it another extension, such as .txt."
            ) from error
    # XML names its encoding. A file of unknown type may be binary, with a 0 that passes for UTF-16.
    elif content_type.startswith("text/") and content_type != "text/xml" and 0 not in body[:2]:
        with contextlib.suppress(UnicodeError):
            body = decode_text(body).encode()
    return body, content_type


def _stub(responses: Mapping[tuple[str, str], tuple[bytes, str]]) -> HttpStub:
    routes = tuple(
        Route(*endpoint, *response) for endpoint, response in responses.items() if endpoint != _ANY
    )
    if not routes:
        return HttpStub(*responses[_ANY])
    body, content_type = responses.get(_ANY, (b"", ""))
    return RoutedStub(body, content_type, routes=routes, has_default=_ANY in responses)
