"""Find the Livewire components of a page, and call their methods as Livewire's script does.

The server keeps nothing between requests. Each component's state is in a signed *snapshot* in the
page, which the browser posts back with the changed properties and the calls. The reply contains the
next snapshot; see `locklab.web.responses.livewire`. Versions 3 and 4 have the same protocol.
"""

import contextlib
import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from html.parser import HTMLParser
from typing import Any
from urllib.parse import quote, urlsplit

from locklab.programs.web.livewire_syntax import Action
from locklab.programs.web.syntax import Request
from locklab.web.responses.livewire import HEADER, read_update

_SCRIPT_CONFIG = re.compile(r"livewireScriptConfig\s*=\s*(?=\{)")
_LAZY_LOAD = re.compile(r"\$wire\.__lazyLoad\('([^']*)'\)")


@dataclass(frozen=True)
class Component:
    """A component in a page that a client has loaded.

    Attributes:
        page: the path and the query string of that page.
        position: its place among the page's components of this name, counted from 1.
        lazy_parameter: what the browser sends to load it, if it is only a placeholder so far.
        update_path, token: where its page sends updates, and with which CSRF token.
    """

    page: str
    name: str
    position: int
    snapshot: str
    lazy_parameter: str
    update_path: str
    token: str

    def update(self, request: Request) -> Request:
        """Return the HTTP request that sets the request's fields, and calls its action."""
        assert request.action is not None
        call = {"path": "", "method": request.action.method, "params": request.action.parameters}
        commit = {"snapshot": self.snapshot, "updates": dict(request.fields), "calls": [call]}
        origin = f"http://{request.host}"
        usual = {HEADER: "1", "Accept": "*/*", "Origin": origin, "Referer": origin + self.page}
        headers = *request.headers, *(h for h in usual.items() if not request.has_header(h[0]))
        body = json.dumps({"_token": self.token, "components": [commit]})
        return Request(request.text, "POST", self.update_path, headers, raw=body)

    def lazy_load(self, request: Request) -> Request:
        """Return the HTTP request that a browser sends once the placeholder is in view."""
        action = Action(self.name, "", "__lazyLoad", [self.lazy_parameter])
        return self.update(replace(request, action=action, fields=()))

    def after(self, reply: bytes) -> list[Component]:
        """Return its next state and its new children, or nothing if the browser leaves the page."""
        update = read_update(reply)
        if update is None or update.redirect:
            return []
        children = _Markup(update.html).components(self.page, self.update_path, self.token)
        return [replace(self, snapshot=update.snapshot, lazy_parameter=""), *children]

    def fits(self, instance: str) -> bool:
        """Whether it has this position, such as "2", or this property, such as "product=7"."""
        name, is_property, value = instance.partition("=")
        if not is_property:
            return instance in ("", str(self.position))
        own = json.loads(self.snapshot)["data"]
        own = own.get(name) if isinstance(own, dict) else None
        match own:
            case [_, {"key": key}]:  # an Eloquent model
                own = key
            case [plain, {"s": _}]:  # an enum, for example
                own = plain
        return (own if isinstance(own, str) else json.dumps(own)) == value.strip("'\"")


def components_of(page: str, html: str) -> list[Component]:
    """Return the components of a whole page. Their `update_path` is "" if it has no script."""
    markup = _Markup(html)
    # Only the path is used, so an update never goes to another host.
    path = quote(urlsplit(markup.update_uri).path, safe="/%:@")
    return markup.components(page, path, markup.token)


def matching(components: Sequence[Component], request: Request) -> list[Component]:
    """Return the components that a request may mean. A whole name wins over the end of another."""
    assert request.action is not None
    name = request.action.component
    on_page = [each for each in components if each.page == request.target]
    named = [each for each in on_page if each.name == name] or [
        each for each in on_page if each.name.endswith((f".{name}", f"::{name}", f"\\{name}"))
    ]
    return [each for each in named if each.fits(request.action.instance)]


def describe_mismatch(components: Sequence[Component], request: Request) -> str:
    """Say why the components of its page do not contain exactly one for a request."""
    assert request.action is not None
    action = request.action
    anywhere = replace(request, action=replace(action, instance=""))
    named = matching(components, anywhere)
    names = list(dict.fromkeys(each.name for each in named or components))
    if not names:
        return "has no component of Livewire 3 or 4. Give the path of the page that shows it."
    if not named:
        return f'has no component "{action.component}". It has: {", ".join(names)}.'
    if len(names) > 1:
        return f"has the components {' and '.join(names)}. Write the whole name."
    data = json.loads(named[0].snapshot)["data"]
    properties = f" Its properties are: {', '.join(data)}." if data else ""
    count = len(matching(components, request))
    fitting = f", of which {count} fit [{action.instance}]" if action.instance else ""
    return (
        f'has {len(named)} instance{"s" * (len(named) > 1)} of "{names[0]}"{fitting}. Choose one '
        f"by its position, as in {action.component}[1].{action.method}, or by a property, as in "
        f"{action.component}[NAME=VALUE].{action.method}.{properties}"
    )


class _Markup(HTMLParser):
    """What Livewire's script reads from HTML."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.update_uri = self.token = ""
        self._roots: list[dict[str, str]] = []
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        if "wire:snapshot" in attributes:
            self._roots.append(attributes)
        if "data-update-uri" in attributes:
            self.update_uri = attributes["data-update-uri"]
            self.token = attributes.get("data-csrf", "")

    def handle_data(self, data: str) -> None:
        """An application that bundles the script itself has @livewireScriptConfig instead."""
        if match := _SCRIPT_CONFIG.search(data):
            with contextlib.suppress(ValueError, KeyError):
                config = json.JSONDecoder().raw_decode(data, match.end())[0]
                self.update_uri, self.token = config["uri"], config["csrf"]

    def components(self, page: str, update_path: str, token: str) -> list[Component]:
        found: list[Component] = []
        for name, root in self._named_roots():
            position = 1 + sum(each.name == name for each in found)
            lazy = _LAZY_LOAD.search(f"{root.get('x-intersect')} {root.get('x-init')}")
            snapshot, parameter = root["wire:snapshot"], lazy[1] if lazy else ""
            found.append(Component(page, name, position, snapshot, parameter, update_path, token))
        return found

    def _named_roots(self) -> Iterator[tuple[str, dict[str, Any]]]:
        for root in self._roots:
            with contextlib.suppress(ValueError):
                match json.loads(root["wire:snapshot"]):
                    case {"data": _, "memo": {"name": str(name)}}:
                        yield name, root
