"""Embed the stepper, `<lab-stepper>`, in a chapter, a slide or a page of its own."""

import json
from collections.abc import Collection, Sequence
from functools import cache

from lockcourse.publish.site import frame
from lockcourse.publish.site.graph import Graph
from locklab.drawing import styles, svg, vocabulary
from locklab.drawing.svg import escape

_SOURCES = ("walk.js", "challenge.js", "panels.js", "sharing.js", "stepper.js")


def element(
    name: str,
    graph: Graph,
    fix: Graph | None = None,
    *,
    title: str,
    caption: str = "",
    goal: str = "",
    hint: str = "",
    progress_id: str = "",
    schedules: Sequence[str] = ("",),
    hidden: Collection[str] = (),
    page: str = "",
    tag: str = "lab-stepper",
) -> str:
    """Render a stepper with its data. `be_the_scheduler` documents the other arguments.

    Args:
        name: starts the name of a saved picture, and the fragment of a link.
        title, caption: the text below and above a saved picture.
        page: the URL of a page that can open this stepper at a schedule, unless it is this page.
        tag: the name of a subclass of the element.
    """
    data = {
        "name": name,
        "title": title,
        "caption": caption or title,
        "goal": goal,
        "hint": hint,
        "progressId": progress_id,
        "schedules": list(schedules),
        "hidden": sorted(hidden),
        "page": page,
        "graph": graph,
        "fix": fix,
    }
    text = frame.script_safe_json(data)
    code = "".join(f"<pre>{'&#10;'.join(lines)}</pre>" for _, lines in graph["listings"])
    fallback = f"<p>{escape(goal and f'Goal: {goal} ')}The stepper needs JavaScript.</p>{code}"
    return (
        f'<{tag} class="ll-stepper"><script type="application/json">{text}</script>'
        f"<noscript>{fallback}</noscript></{tag}>"
    )


def drawing_constants() -> dict[str, object]:
    """The constants and style rules that timeline.js shares with `locklab.drawing`."""
    shared = {name: value for name, value in vars(vocabulary).items() if name.isupper()}
    return shared | {
        "INHERITED": styles.INHERITED,
        "RULES": styles.RULES,
        "WORKER_RULES": styles.WORKER_RULES,
        "SHEETS": {theme: styles.halo(theme) for theme in vocabulary.THEMES},
    }


@cache
def sources() -> str:
    """The stepper's JavaScript, with its classes at the top level."""
    constants = {"CONSTANTS": drawing_constants(), "TEMPLATE": _read("stepper.html")}
    return "\n".join(
        [
            *(f"const {name} = {json.dumps(value)};" for name, value in constants.items()),
            svg.read_asset("timeline.js"),
            *map(_read, _SOURCES),
        ]
    )


def script(*more: str) -> str:
    """The stepper's JavaScript, followed by `more`, in a scope that other scripts cannot see."""
    return "\n".join(['"use strict";', "{", sources(), *more, "}", ""])


def stylesheet() -> str:
    return _read("stepper.css")


def stepper_page(title: str, content: str, *, about: str, book: bool, first: str = "") -> str:
    """Render a self-contained page whose fragment selects a `data-case` element and a schedule.

    Args:
        first: JavaScript that the stepper depends on.
    """
    scripts = f"<style>{stylesheet()}</style>{frame.script(first + script(_read('addresses.js')))}"
    return frame.page(title, content, about=about, root="..", scripts=scripts, book=book)


def _read(name: str) -> str:
    return frame.read_asset(f"stepper/{name}")
