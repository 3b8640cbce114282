"""The code for a decision as one string."""

from dataclasses import replace

from lockcourse.checklist.advice import Advice
from lockcourse.checklist.model.validation import validate
from lockcourse.checklist.view.result import assemble


def skeleton(decision: Advice, language: str, database: str = "") -> str:
    """The code of the pattern and its companions in "Python" or "PHP", with schemas as comments."""
    stack = {"stack_framework": language.lower()}
    if database:
        stack["stack_database"] = database.lower()
    validate(stack)
    result = decision.recommendation
    view = assemble(replace(result, facts=result.facts | stack), decision.answers)
    blocks = ["<?php" if language.lower() in ("php", "laravel", "symfony") else ""]
    blocks.append(_comment(view["refusal"]))
    for part in view["parts"]:
        blocks += [_comment(part["caveat"]), _comment(part["code"]["schema"])]
        blocks.append(part["code"]["source"].removeprefix("<?php").strip())
    return "\n\n".join(filter(None, blocks))


def _comment(text: str) -> str:
    return "\n".join(f"# {line}".rstrip() for line in text.splitlines())
