"""The result as plain text."""

import textwrap
from collections.abc import Iterable

from lockcourse.checklist.view.lead import (
    View,
    blocks_outside_listings,
    complete_blocks,
    listings,
    open_question_texts,
    step_groups,
)
from lockcourse.checklist.view.strings import strings
from locklab.engine.model.formatting import fill


def wrapped(line: str, indent: str = "   ") -> str:
    """Wrap a line, with a hanging indent."""
    return fill(line, subsequent_indent=indent)


def printable(text: str) -> str:
    """Remove the control characters from a user's text before it reaches a terminal."""
    return "".join(character if character.isprintable() else " " for character in text)


def first_screen_text(view: View, has_lock: bool = False) -> str:
    """What to change, and what to do about a Redis lock. Long code comes last.

    Unless the reader has a lock, the advice on an existing one is left to `details_text`.
    """
    lead = view["lead"]
    heading = [lead["title"], strings()["provisional"] if view["open_questions"] else ""]
    steps, before_deploy = step_groups(lead)
    conditions = [
        _field("warning", *view["warnings"]),
        _bullets(steps),
        *(_field("companion", f"{one['name']}. {one['text']}") for one in lead["companions"]),
        _field("before_deploy", *before_deploy),
        _field("watch", lead["watch"]),
        _list("assumptions", [one["text"] for one in view["assumptions"]]),
    ]
    code = [*map(_code_block, lead["code"]), wrapped(lead["caption"], indent="")]
    advice = [_lines(*conditions)]
    blocks = [
        _lines(*heading, _field("open_questions", *open_question_texts(view))),
        wrapped(f"{lead['cause']} {lead['summary']}".strip(), indent=""),
        lock_text(lead["lock"]) if has_lock else _verdict_text(lead["lock"]),
        _numbered(lead["outline"]),
        lead["idea"] and _code_block({"label": strings()["idea"], "source": lead["idea"]}),
        *(advice + code if lead["outline"] else code + advice),
    ]
    return "\n\n".join(filter(None, blocks))


def lock_text(lock: View) -> str:
    """The verdict on a Redis lock, and then a paragraph that readers without one can skip."""
    paragraphs = f"{lock['headline']} {lock['why']}", lock["existing"]
    return "\n\n".join(wrapped(text, indent="") for text in paragraphs)


def _verdict_text(lock: View) -> str:
    return wrapped(f"{lock['headline']} {lock['why']} {strings()['existing_in_details']}", "")


def details_text(view: View, has_lock: bool = False) -> str:
    """Everything else, except the complete code."""
    case, change = view["case"] or {}, view["pull_request"]
    shows_listing = not change and not view["lead"]["is_snippet"]
    main = view["parts"][0] if view["parts"] and shows_listing else None
    return _lines(
        _field("existing", "" if has_lock else view["lead"]["lock"]["existing"]),
        _field("problem", view["problem"] if case else ""),
        _field("invariant", case.get("invariant", "")),
        _field("more_steps", *(one for one in view["steps"] if one not in view["lead"]["steps"])),
        *(_behaviour(main) if main else ()),
        _field("tempting", case.get("tempting", "")),
        _field("limits", *view["limits"]),
        _field("notes", *view["notes"]),
        _field("runner_up", view["runner_up"]["text"] if view["runner_up"] else ""),
        _verification(change or main or view["lead"]),
        *map(_chapter, view["parts"][:1]),
    )


def pattern_text(part: View) -> str:
    """A catalogue entry."""
    return _lines(
        part["name"],
        wrapped(part["summary"]),
        f"\n{lock_text(part['lock'])}",
        _numbered(part["outline"]),
        *(f"\n{_code_block(block)}\n" for block in part["key_lines"]),
        *_behaviour(part),
        *(_field(key, *part[key]) for key in ("steps", "guarantees", "limits", "notes")),
        _field("watch", part["watch"]),
        _verification(part),
        _chapter(part),
    )


def complete_code_text(view: View) -> str:
    """The whole pull request, or the code of the pattern and its companions."""
    if change := view["pull_request"]:
        return f"{view['lead']['title']}\n\n{change['diff']}"
    snippets = blocks_outside_listings(view)
    files = map(_file_text, view["files"])
    return _lines(*map(_code_block, snippets), *map(code_text, listings(view)), *files)


def code_text(part: View) -> str:
    """A pattern's schema and complete code."""
    code = part["code"]
    heading = f"{part['name']} ({strings()['code_labels'][part['language']]['label']})"
    usage = wrapped(f"{part['transaction']} {part['caveat']}".strip())
    blocks = [heading, usage, code["migration"] or code["schema"]]
    blocks += map(_file_text, complete_blocks(part))
    return "\n\n".join(block.rstrip() for block in blocks if block) + "\n"


def _file_text(block: View) -> str:
    return f"{block['label']}:\n\n{block['source']}\n"


def _code_block(block: View) -> str:
    return f"{block['label']}:\n{textwrap.indent(block['source'], '    ')}"


def _behaviour(part: View) -> list[str]:
    return [
        wrapped(f"{part['transaction']} {part['caveat']}".strip()),
        _field("equivalent", part["equivalent"]),
        _field("loser", part["loser"]),
    ]


def _verification(code: View) -> str:
    return _lines(_field("verify", code["verify"]), textwrap.indent(code["command"], "    "))


def _chapter(part: View) -> str:
    return _field("chapter", f"notebooks/{part['chapter']}.ipynb")


def _lines(*lines: str) -> str:
    return "\n".join(filter(None, lines))


def _numbered(sentences: Iterable[str]) -> str:
    return _lines(*(wrapped(f"{number}. {text}") for number, text in enumerate(sentences, 1)))


def _bullets(sentences: Iterable[str]) -> str:
    return _lines(*(wrapped(f" - {sentence}") for sentence in sentences))


def _list(label: str, sentences: Iterable[str]) -> str:
    bullets = _bullets(sentences)
    return bullets and f"{strings()['labels'][label]}:\n{bullets}"


def _field(label: str, *sentences: str) -> str:
    if len(sentences) > 1:
        return _list(label, sentences)
    text = "".join(sentences)
    return text and wrapped(f"{strings()['labels'][label]}: {text}")
