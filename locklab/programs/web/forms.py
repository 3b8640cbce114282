"""Find the CSRF tokens and the password fields of an HTML page."""

import re
from html.parser import HTMLParser
from urllib.parse import urljoin, urlsplit

#: Such as Laravel's _token, Symfony's _csrf_token and form[_token], and csrfmiddlewaretoken.
_TOKEN_NAME = re.compile(r"[cx]srf|(^|\[)_?token\]?$|authenticity_token|nonce$", re.IGNORECASE)
_META_NAMES = "csrf-token", "csrf_token", "_csrf", "_token"


class Page(HTMLParser):
    """The parts of a page that a later request depends on.

    Attributes:
        tokens: the hidden token fields of the forms, by the path to which they are posted.
        meta_token: the token for scripts, or "".
        passwords: the names of the password fields.
    """

    def __init__(self, path: str, html: str) -> None:
        super().__init__()
        self._path = self._action = path
        self.tokens: dict[str, dict[str, str]] = {}
        self.meta_token = ""
        self.passwords: set[str] = set()
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        name, kind = attributes.get("name", ""), attributes.get("type", "").lower()
        if tag == "form":
            try:
                self._action = urlsplit(urljoin(self._path, attributes.get("action", ""))).path
            except ValueError:
                self._action = self._path
        elif tag == "meta" and name.lower() in _META_NAMES:
            self.meta_token = attributes.get("content", "")
        elif tag == "input" and kind == "password":
            self.passwords.add(name)
        elif tag == "input" and kind == "hidden" and _TOKEN_NAME.search(name):
            self.tokens.setdefault(self._action, {})[name] = attributes.get("value", "")
