"""A Sphinx extension that makes links work as they do on GitHub, and keeps former anchors alive."""

import html
import json
import posixpath
import tomllib
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.util import logging

from lockcourse.publish.book.build import ROOT
from lockcourse.publish.site.frame import source

FORMER_ANCHORS = tomllib.loads(Path(__file__).with_name("former_anchors.toml").read_text("utf-8"))


def setup(app: Sphinx) -> None:
    app.connect("doctree-read", _resolve_links)
    app.connect("html-page-context", _list_former_anchors)


def _list_former_anchors(
    app: Sphinx, page: str, template: str, context: dict[str, Any], *_: object
) -> None:
    """Tell book.js where to redirect them."""
    if anchors := FORMER_ANCHORS.get(page):
        content = html.escape(json.dumps(anchors))
        context["metatags"] += f'<meta name="former-anchors" content="{content}">'


def _resolve_links(app: Sphinx, document: nodes.document) -> None:
    for section in document.findall(nodes.section):
        if section.get("slug") and section["slug"] not in document.ids:
            section["ids"].append(section["slug"])
    for link in list(document.findall(nodes.reference)):
        url = urlsplit(link.get("refuri", ""))
        if url.scheme or url.netloc or not (url.path or url.fragment):
            continue
        if url.path.endswith(".ipynb") or not url.path:
            # Jupyter keeps the capitals of a heading in its anchor.
            url = url._replace(fragment=url.fragment.lower())
        if not url.path:
            link["refuri"] = url.geturl()
        elif target := _target(app, url.path, link):
            link["refuri"] = url._replace(path=target).geturl()
        else:
            link.replace_self(link.children)


def _target(app: Sphinx, relative: str, link: nodes.reference) -> str:
    """Return the URL of a linked file on the site or else on GitHub, or "" if there is neither."""
    path = posixpath.normpath(f"{app.env.docname}/../{unquote(relative)}")
    for page in (path.replace(".ipynb", ".md"), f"{path}/README.md", f"{path}.md"):
        if Path(app.srcdir, page).is_file() and (name := app.env.path2doc(page)):
            return "../" * app.env.docname.count("/") + f"{name}.html"
    if Path(app.outdir, path).is_file():
        return relative
    if not (ROOT / path).exists():
        logging.getLogger(__name__).warning("broken link: %s does not exist", path, location=link)
    return source(app.config.html_context["repository"], path)
