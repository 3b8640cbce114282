"""A review as text, as Markdown and as a saved record."""

import json
import textwrap
from collections.abc import Mapping

from lockcourse.checklist.records import Record
from lockcourse.checklist.review.gaps import form
from lockcourse.checklist.review.loading import opening
from lockcourse.checklist.review.result import (
    View,
    review_record,
    review_view,
)
from lockcourse.checklist.view.markdown import fenced, join_blocks
from lockcourse.checklist.view.text import lock_text, wrapped

_PARTS = ("tell", "risk", "fix")


def review_text(view: View) -> str:
    """Everything but the less likely causes."""
    sections = [section_text(view, key) for key in view["sections"] if key != "other"]
    paragraphs = [lock_text(view["lock"]), wrapped(view["right"], "")]
    paragraphs += sections or [wrapped(form().no_gaps)]
    return join_blocks([*paragraphs, wrapped(_setup_note(), "")]).rstrip()


def section_text(view: View, key: str) -> str:
    texts = opening().texts
    lines = [f"{texts[key]}:"]
    for number, finding in enumerate(view["sections"][key], start=1):
        priority = f"[{finding['priority']}] " if "priority" in finding else ""
        lines += ["", f"{number}. {priority}{finding['title']}"]
        lines += [
            wrapped(f"   {texts[part]}: {finding[part]}") for part in _PARTS if part in finding
        ]
        if finding.get("code"):
            lines += ["", textwrap.indent(finding["code"], " " * 6)]
        if "chapter" in finding:
            lines.append(f"   Chapter: notebooks/{finding['chapter']}.ipynb")
    return "\n".join(lines)


def finding_markdown(finding: View) -> list[str]:
    """The paragraphs and the code below a finding's title."""
    parts = [f"**{opening().texts[part]}:** {finding[part]}" for part in _PARTS if part in finding]
    return [*parts, fenced(finding.get("syntax", ""), finding.get("code", ""))]


def review_markdown(view: View) -> str:
    blocks = [
        "# {headline}\n\n{why} {existing}".format(**view["lock"]),
        "\n".join(f"- {question} \u2014 {answer}" for question, answer in view["answers"]),
        view["right"],
        "" if view["sections"] else form().no_gaps,
    ]
    for key, findings in view["sections"].items():
        blocks.append(f"## {opening().texts[key]}")
        for finding in findings:
            blocks += [f"### {finding['title']}", *finding_markdown(finding)]
    return join_blocks([*blocks, _setup_note()])


def saved_review(answers: Mapping[str, str]) -> Record:
    source = json.dumps(review_record(answers), indent=1)
    return Record(review_markdown(review_view(answers)), source + "\n")


def _setup_note() -> str:
    return f"{opening().texts['setup']} library notes (`docs/library-notes.md`)."
