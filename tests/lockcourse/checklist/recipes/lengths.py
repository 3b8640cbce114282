"""Measure the first screens of the recipes' results.

To list those over the limits: python -m tests.lockcourse.checklist.recipes.lengths [GROUP...]
"""

import statistics
import sys

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.view.result import result_view
from tests.lockcourse.checklist.recipes.paths import STACKS, paths

#: Most screens have three. A condition that prevents data loss is never dropped to meet this.
MAX_STEPS = 6


def first_screens(recipe):
    """Yield the answers and the view of each result, on each framework and database."""
    others = [{"stack_framework": "symfony"}, {"stack_database": "postgresql"}]
    others.append({"stack_framework": "python", "stack_database": "sqlite"})
    walks = [answers for stack in STACKS for answers in paths(recipe, stack)]
    for answers in walks + [path | stack for path in paths(recipe) for stack in others]:
        view = result_view(answers)
        if view["case"]["invariant"]:  # Otherwise the stack rules out the recipe's fixes.
            yield answers, view


def words(view):
    """The length of the first screen, without its code."""
    lead = view["lead"]
    texts = [lead["title"], lead["cause"], lead["summary"], lead["caption"], *lead["steps"]]
    texts += [*lead["outline"], *(lead["lock"][key] for key in ("headline", "why", "existing"))]
    texts += [one["text"] for one in (*lead["companions"], *view["assumptions"])]
    return len(" ".join([*texts, *view["warnings"]]).split())


def faults(view):
    lead = view["lead"]
    if not lead["cause"]:
        yield "no cause"
    if len(lead["steps"]) > MAX_STEPS:
        yield f"{len(lead['steps'])} steps"
    if len(set(lead["steps"])) < len(lead["steps"]):
        yield "a repeated step"


if __name__ == "__main__":
    lengths, reports = [], {}
    groups = sys.argv[1:] or catalogue().recipe_groups
    for recipe in catalogue().recipes.values():
        for answers, view in first_screens(recipe.id) if recipe.group in groups else ():
            lengths.append(words(view))
            for fault in faults(view):
                reports.setdefault((recipe.id, view["lead"]["summary"][:50], fault), answers)
    for report, answers in reports.items():
        print(*report, answers["stack_framework"], answers["stack_database"], sep=" | ")
    print(f"Median: {statistics.median(lengths)} words. Longest: {max(lengths)}.")
