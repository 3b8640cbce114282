"""What a client remembers between requests: its cookies, its CSRF token, and JSON values.

`http.cookiejar` does not fit, because it compares expiry dates with the real clock.
"""

import contextlib
import json
import re
from collections.abc import Mapping
from dataclasses import replace
from email.utils import parsedate_to_datetime
from typing import Any
from urllib.parse import unquote

from locklab.engine.model.timestamps import start_s
from locklab.programs.web.exchange import RawResponse
from locklab.programs.web.forms import Page
from locklab.programs.web.livewire import Component, matching
from locklab.programs.web.syntax import Request

SAFE_METHODS = "GET", "HEAD", "OPTIONS"
#: The cookies in which Laravel and Django keep the current token, and the headers that return it.
_TOKEN_COOKIES = {"XSRF-TOKEN": "X-XSRF-TOKEN", "csrftoken": "X-CSRFToken"}
#: A request with one of these gets no Origin. It names its origin, or it comes from an API client,
#: or its origin depends on whether the application trusts a proxy.
_INSTEAD_OF_ORIGIN = re.compile(r"referer|authorization|forwarded|x-forwarded-(?!for$).*", re.I)
_HEADER_VALUE = re.compile(r"[!-~]+")


class Session:
    """One browser, or one client of an API.

    Attributes:
        files: the contents of the files in which the application stores this session.
        components: the Livewire components that are open in the browser, and up to date.
    """

    def __init__(self) -> None:
        self.clear()

    def clear(self) -> None:
        self._cookies: dict[tuple[str, str], str] = {}  # by name and path
        self._form_tokens: dict[str, dict[str, str]] = {}  # by action, the latest last
        self._meta_token = ""
        self._values: dict[str, Any] = {}
        self._login_headers: Mapping[str, str] = {}
        self.files: dict[str, bytes] = {}
        self.components: list[Component] = []

    @property
    def cookie_values(self) -> list[str]:
        return [unquote(value) for value in self._cookies.values()]

    def remember(self, request: Request, response: RawResponse) -> Page:
        """Take what later requests need from a response, and return the page that it contains."""
        path = path_of(request)
        for header in response.header_values(b"set-cookie"):
            self._set_cookie(header, path)
        text = response.body.decode(errors="replace")
        with contextlib.suppress(ValueError, RecursionError):
            if isinstance(values := json.loads(text), dict):
                self._values |= values
        page = Page(path, text)
        self._meta_token = page.meta_token or self._meta_token
        for action, tokens in page.tokens.items():
            self._form_tokens.pop(action, None)
            self._form_tokens[action] = tokens
        return page

    def log_in(
        self, request: Request, response: RawResponse, headers: Mapping[str, str], token: str
    ) -> None:
        """Keep the cookies of a login, its CSRF token, and the headers for all later requests."""
        for header in response.header_values(b"set-cookie"):
            self._set_cookie(header, path_of(request))
        self._login_headers = {**self._login_headers, **headers}
        self._meta_token = token or self._meta_token

    def filled(self, request: Request) -> Request:
        """Replace the request's placeholders."""
        return request.with_values(self._values)

    def completed(self, request: Request) -> Request:
        """Add the cookies, the token and the origin, unless the user has given those headers."""
        names_origin = request.has_header("Origin")
        request = _with_headers(self.filled(request), self._login_headers)
        if request.action:
            component = matching(self.components, request)[0]  # `Preparation` has opened it
            request = component.update(request)
        path = path_of(request)
        cookies = {
            name: value
            for (name, scope), value in sorted(self._cookies.items())
            if path == scope or path.startswith(scope.rstrip("/") + "/")
        }
        headers = {"Cookie": "; ".join(f"{name}={value}" for name, value in cookies.items())}
        if request.method not in SAFE_METHODS:
            tokens = {
                header: unquote(cookies[name])
                for name, header in _TOKEN_COOKIES.items()
                if name in cookies
            }
            if not tokens:  # a login renews the cookie, but not a page that was loaded before it
                fields = self._token_fields(path)
                tokens = {"X-CSRF-TOKEN": self._meta_token or next(iter(fields.values()), "")}
                for name, value in fields.items():
                    request = _with_token_field(request, name, value)
            headers |= {name: token for name, token in tokens.items() if _is_header_value(token)}
            # Sanctum demands a CSRF token once it sees an Origin, so only a browser gets one.
            is_browser = request.is_form or request.has_header("Cookie") or any(headers.values())
            if is_browser and not any(_INSTEAD_OF_ORIGIN.fullmatch(h) for h, _ in request.headers):
                headers["Origin"] = f"http://{request.host}"
            if is_browser and not names_origin:  # Laravel 13 may accept nothing else.
                headers["Sec-Fetch-Site"] = "same-origin"
        return _with_headers(request, headers)

    def _token_fields(self, path: str) -> dict[str, str]:
        """Return the tokens of the form for this path, or else those of the latest form."""
        return self._form_tokens.get(path) or next(reversed(self._form_tokens.values()), {})

    def _set_cookie(self, header: str, path: str) -> None:
        (name, value), *others = (_split_pair(part) for part in header.split(";"))
        attributes = {key.lower(): text for key, text in others}
        key = name, attributes.get("path") or path.rpartition("/")[0] or "/"
        if _has_expired(attributes):
            self._cookies.pop(key, None)
        elif name:
            self._cookies[key] = value


def path_of(request: Request) -> str:
    return request.target.partition("?")[0]


def _with_headers(request: Request, headers: Mapping[str, str]) -> Request:
    added = [item for item in headers.items() if item[1] and not request.has_header(item[0])]
    return replace(request, headers=(*request.headers, *added))


def _with_token_field(request: Request, name: str, value: str) -> Request:
    """Add a form's token, except to a JSON body, which a form could not have sent."""
    if request.is_form or not (request.fields or request.is_json or request.raw is not None):
        return replace(request, is_form=True).with_field(name, value)
    return request


def _is_header_value(text: str) -> bool:
    return _HEADER_VALUE.fullmatch(text) is not None


def _split_pair(text: str) -> tuple[str, str]:
    name, _, value = text.partition("=")
    return name.strip(), value.strip()


def _has_expired(attributes: dict[str, str]) -> bool:
    with contextlib.suppress(KeyError, ValueError):
        return int(attributes["max-age"]) <= 0
    with contextlib.suppress(KeyError, ValueError):
        return parsedate_to_datetime(attributes["expires"]).timestamp() <= start_s()
    return False
