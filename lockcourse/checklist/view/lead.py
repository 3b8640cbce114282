"""The first screen of a result: the change, the verdict on a lock, the code, steps and alert."""

import re
from typing import Any, Literal

from lockcourse.checklist.code.folders import FRAMEWORKS
from lockcourse.checklist.code.renaming import rename
from lockcourse.checklist.code.rendering import Code
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import Recommendation, catalogue
from lockcourse.checklist.model.schema import Snippet, for_stack
from lockcourse.checklist.pull_requests import Diff, diff_for
from lockcourse.checklist.view.idea import idea
from lockcourse.checklist.view.lock_verdict import lock_verdict
from lockcourse.checklist.view.strings import strings

View = dict[str, Any]
#: The code that a result shows. Some advice has none.
Shown = Diff | Snippet | Literal["listing"] | None


def choose_code(result: Recommendation) -> Shown:
    """The most specific code that suits the reader's case and stack."""
    snippet = result.fix.snippet_for(result.facts) if result.fix else None
    return diff_for(result) or snippet or ("listing" if result.pattern else None)


def lead(result: Recommendation, shown: Shown, view: View) -> View:
    """The first screen for the chosen code."""
    fix, parts = result.fix, view["parts"]
    main = parts[0] if parts else {}
    lock = (fix and fix.lock) or (result.refusal.lock if result.refusal else main["lock"])
    if isinstance(shown, Diff):
        return _diff_lead(shown, lock, view["steps"])
    snippet = shown if isinstance(shown, Snippet) else None
    listing = main if shown == "listing" else {}
    features = fix.features_for(result.facts) if fix else []
    code = [_snippet_block(snippet)] if snippet else listing.get("key_lines", [])
    captions = [fix.adapt if fix and not snippet else "", listing.get("caption", "")]
    steps = for_stack(fix.steps, result.facts) + listing.get("steps", []) if fix else view["steps"]
    return {
        "title": (snippet and snippet.title) or (fix and fix.title) or view["title"],
        "cause": fix.cause if fix else main.get("why", ""),
        "summary": view["refusal"] or main["summary"],
        "outline": listing.get("outline", []),
        "idea": _idea(listing, result.facts["stack_framework"]) if listing else "",
        "code": [*map(_snippet_block, features), *code],
        "caption": " ".join(filter(None, captions)),
        "lock": lock_verdict((snippet and snippet.lock) or lock),
        "steps": list(steps),
        "companions": [{"name": part["name"], "text": part["summary"]} for part in parts[1:]],
        "watch": _watch(result, parts),
        "is_snippet": bool(snippet),
        "verify": snippet.verify if snippet else "",
        "command": snippet.command if snippet else "",
    }


def _watch(result: Recommendation, parts: list[View]) -> str:
    """The fix's line or else the pattern's, and that of each companion which can park work."""
    own = for_stack(result.fix.watch, result.facts) if result.fix else []
    main = own[:1] or [part["watch"] for part in parts[:1]]
    parking = [part["watch"] for part in parts[1:] if load_text(part["code_id"]).parks_work]
    return " ".join([*main, *parking])


def _idea(part: View, framework: str) -> str:
    if framework == "other":  # The commands are its listing.
        return ""
    language = framework if framework in FRAMEWORKS else part["language"]
    return rename(idea(part["code_id"], language, part["database"], part["variant"]), part["names"])


def _snippet_block(snippet: Snippet) -> View:
    source = snippet.source.strip("\n")
    return {"label": snippet.label, "syntax": snippet.syntax, "source": source, "copy": source}


def _diff_lead(diff: Diff, lock: dict[str, str], steps: list[str]) -> View:
    change = diff.change
    code = {"source": change.excerpt, "copy": change.diff}
    return {
        "title": change.title,
        "cause": diff.entry.cause or change.cause,
        "summary": change.summary,
        "outline": [],
        "idea": "",
        "code": [strings()["code_labels"]["diff"] | code],
        "lock": lock_verdict(change.lock or lock),
        "caption": diff.entry.adapt,
        "steps": list(steps),
        "companions": [],
        "watch": change.watch,
        "is_snippet": False,
        "verify": "",
        "command": "",
    }


def listings(view: View) -> list[View]:
    """The parts whose code the reader needs. A snippet replaces the first, and a diff all."""
    if view["pull_request"]:
        return []
    return list(view["parts"][1:] if view["lead"]["is_snippet"] else view["parts"])


def blocks_outside_listings(view: View) -> list[View]:
    """The first screen's code that no listing has: a diff, a snippet or a framework's feature."""
    excerpts = {block["source"] for part in listings(view) for block in part["key_lines"]}
    return [block for block in view["lead"]["code"] if block["source"] not in excerpts]


def step_groups(lead: View) -> tuple[list[str], list[str]]:
    """The steps that come with the code, and those that start with "Before you deploy, "."""
    prefix = f"{strings()['labels']['before_deploy']}, "
    once = [step.removeprefix(prefix) for step in lead["steps"] if step.startswith(prefix)]
    others = [step for step in lead["steps"] if not step.startswith(prefix)]
    return others, [step[0].upper() + step[1:] for step in once]


def open_question_texts(view: View) -> list[str]:
    """Each open question, followed by any answer that the result assumes."""
    return [f"{one['text']} {one['assumed']}".strip() for one in view["open_questions"]]


def key_lines(part: View, framework: str) -> list[View]:
    """A listing's change to the schema, and then its functions. `copy` adds the helpers."""
    code, labels = part["code"], strings()["code_labels"]
    functions = part["language"], code["excerpt"], code["source"]
    if framework == "other" and code["commands"]:
        functions = "commands", code["commands"], code["commands"]
    databases = catalogue().facts["stack_database"].choices
    has_sql = part["database"] and Code(**code).uses_database
    suffix = f", {databases[part['database']].label}" if has_sql else ""
    whole = code["migration" if code["schema_kind"] == "migration" else "schema_excerpt"]
    schema = code["schema_kind"], code["schema_excerpt"], whole
    *changes, main = [
        labels[kind] | {"label": labels[kind]["label"] + suffix, "source": source, "copy": copy}
        for kind, source, copy in (schema, functions)
        if source
    ]
    return [*changes, *_blocks(part, "imports"), main, *_blocks(part, "classes_excerpt")]


def complete_blocks(part: View) -> list[View]:
    """A listing's complete code, with one block for each place that the reader pastes into."""
    fields = "imports", "source", "classes", "addition_imports", "addition", "addition_classes"
    return [block for field in fields for block in _blocks(part, field)] + part.get("files", [])


def _blocks(part: View, field: str) -> list[View]:
    """One field of the code. Each class in it is a file, and so a block of its own."""
    sources = filter(None, re.split(r"\n(?=<\?php)", part["code"][field]))
    return [code_block(source, part["language"], field) for source in sources]


def code_block(source: str, language: str, field: str = "") -> View:
    """The source with its heading: the name of its class, or else what `field` holds."""
    block, labels = strings()["code_labels"][language], strings()["blocks"]
    label = labels.get(field, block["label"])
    if match := re.search(r"^namespace (\S+);.*?^(?:final )?class (\w+)", source, re.M | re.S):
        kind = "entity" if match[1].endswith("Entity") else "class"
        label = labels[kind].format(name=f"{match[1]}\\{match[2]}")
    return {**block, "label": label, "source": source.rstrip(), "copy": source}
