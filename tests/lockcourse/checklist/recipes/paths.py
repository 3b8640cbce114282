"""Walk every path through a recipe.

To read the results, each with the files that supply it:
python -m tests.lockcourse.checklist.recipes.paths RECIPE [STACK] [--details]
"""

import sys
from collections.abc import Iterator

from lockcourse.checklist.code.folders import COMMANDS, FRAMEWORKS, code_file, schema_file
from lockcourse.checklist.decision import Decision
from lockcourse.checklist.model.case import case_of
from lockcourse.checklist.view.lead import View, listings

STACK_FACTS = ("stack_framework", "stack_database", "stack_redis")
#: On these stacks, every path must end in one of the recipe's own fixes.
STACKS = {
    "laravel": ("laravel", "mysql", "yes"),
    "no-redis": ("php", "mariadb", "no"),
    "django": ("django", "postgresql", "yes"),
    "other": ("other", "mysql", "yes"),
}


def paths(recipe, stack="laravel"):
    """Yield the answers at the end of each path that stays in this recipe."""
    pending = [dict(zip(STACK_FACTS, STACKS[stack], strict=True)) | {"recipe": recipe}]
    while pending:
        answers = pending.pop(0)
        case = case_of(answers)
        if case.redirected_from:
            continue
        if not case.unanswered:
            yield answers
        for question in case.unanswered[:1]:
            pending += [answers | {question.id: value} for value in question.choices]


def sources(advice: Decision) -> Iterator[tuple[str, str]]:
    """Yield each file under lockcourse/checklist with what it supplies. Earlier ones override."""
    result, view = advice.recommendation, advice.view
    change, shown = view["pull_request"], listings(view)
    if change:
        yield f"pull_requests/{change['id']}/text.toml", "the first screen, with its excerpt"
        yield f"pull_requests/{change['id']}/change.diff", "the complete code"
    if result.fix:
        role = "texts and snippet" if view["lead"]["is_snippet"] else "texts"
        role = "only the details" if change else role
        yield f"recipes/{view['case']['recipe']}.toml", f'{role}, from "{result.fix.title}"'
    for part in view["parts"]:
        if part in shown:
            yield from _listing_sources(part, result.facts["stack_framework"])
        else:
            yield f"patterns/{part['code_id']}/text.toml", "at most the verdict and some limits"


def _listing_sources(part: View, framework: str) -> Iterator[tuple[str, str]]:
    pattern, code = part["code_id"], part["code"]
    language = framework if framework in FRAMEWORKS else part["language"]
    folder = f"patterns/{pattern}"
    yield f"{folder}/text.toml", "the remaining texts"
    if framework == "other" and code["commands"]:
        yield f"{folder}/{COMMANDS}", "the commands"
    mode = part["variant"] or "default"
    yield f"{folder}/{code_file(pattern, language)}", f"the code, in the mode {mode}"
    if code["schema"]:
        yield f"{folder}/{schema_file(pattern, language)}", "the tables"


if __name__ == "__main__":
    for path in paths(*(word for word in sys.argv[1:] if word != "--details")):
        chosen = {key: value for key, value in path.items() if key not in STACK_FACTS}
        advice = Decision(path)
        print(f"=== {chosen}")
        for file, role in sources(advice):
            print(f"--- lockcourse/checklist/{file}: {role}")
        print(f"{advice if '--details' in sys.argv else advice.first_screen}\n")
