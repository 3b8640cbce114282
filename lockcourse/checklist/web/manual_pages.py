"""The manual as plain HTML, so that the checklist's links work without the website."""

import re
from html import unescape
from pathlib import Path
from string import Template

import mistune

from lockcourse.checklist.web.building import file

_STYLE = """<style>
body { max-width: 60rem; font: 1rem/1.5 system-ui, sans-serif; }
pre { overflow-x: auto; padding: 1rem; background: #8882; }
table { border-collapse: collapse; }
th, td { padding: .4rem; border: 1px solid #8886; vertical-align: top; }
</style>"""


class _Renderer(mistune.HTMLRenderer):
    """Only the manual's pages are served, so other local links and pictures become their text."""

    def heading(self, text: str, level: int, **attrs: object) -> str:
        words = unescape(re.sub("<.*?>", "", text)).lower()
        return super().heading(text, level, id=re.sub(r"[^\w -]", "", words).replace(" ", "-"))

    def link(self, text: str, url: str, title: str | None = None) -> str:
        return super().link(text, url, title) if re.match(r"https?:|#|[\w-]+\.md", url) else text

    def image(self, text: str, url: str, title: str | None = None) -> str:
        return text


def manual_page(path: Path) -> str:
    """Render a page, with the anchors that GitHub gives its headings."""
    render = mistune.create_markdown(renderer=_Renderer(escape=False), plugins=["table"])
    content = f"{_STYLE}{render(path.read_text('utf-8'))}"
    return Template(file("page.html")).substitute(title=path.name, content=content, scripts="")
