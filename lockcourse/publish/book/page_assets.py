"""A Sphinx extension that adds the scripts and style sheets listed in a page's front matter.

Sphinx puts a checksum in each address, so that an updated page never runs a cached script.
"""

from typing import Any

from sphinx.application import Sphinx

_AFTER_THE_SITES_OWN = 900


def setup(app: Sphinx) -> None:
    app.connect("html-page-context", _add_assets)


def _add_assets(app: Sphinx, page: str, template: str, context: dict[str, Any], *_: object) -> None:
    for name in (context.get("meta") or {}).get("assets", "").split():
        if name.endswith(".css"):
            app.add_css_file(name, _AFTER_THE_SITES_OWN)
        else:
            app.add_js_file(name, _AFTER_THE_SITES_OWN, loading_method="defer")
