"""Resolves the overlaps between the results for several rules of one operation."""

import re
from collections.abc import Iterable
from itertools import combinations

from lockcourse.checklist.code.texts import TRANSACTION_CONTRACTS
from lockcourse.checklist.view.result import View
from lockcourse.checklist.view.strings import strings


def replacement(view: View, views: Iterable[View]) -> str:
    """A sentence that names the result to use instead of this one, or ""."""
    for other in views:
        # Of two fixes that replace each other, the same one must stay in every order.
        if _replaces(other, view) and (
            not _replaces(view, other) or _recipe(other) < _recipe(view)
        ):
            template: str = strings()["replaced"]
            return template.format(title=other["lead"]["title"])
    return ""


def nesting_warnings(views: list[View]) -> list[str]:
    """A warning for each pair of fixes of which one cannot run inside the other's transaction."""
    warnings = []
    for pair in combinations([one for one in views if not replacement(one, views)], 2):
        refused = [
            {"inner": inner["lead"]["title"], "outer": outer["lead"]["title"]}
            for inner, outer in (pair, pair[::-1])
            if _must_run_outside(inner) and _has_transaction(outer)
        ]
        if refused:
            template = strings()["nesting"]["neither_way" if len(refused) == 2 else "one_way"]
            warnings.append(template.format(**refused[0]))
    return warnings


def _must_run_outside(view: View) -> bool:
    """A listing declares this. A snippet or diff can differ from its listing, so read its code."""
    if _shows_listing(view):
        return _declares(view, "refuses") or _declares(view, "outside")
    return _code_matches(view, "guard")


def _has_transaction(view: View) -> bool:
    return _declares(view, "requires") or _code_matches(view, "opens")


def _shows_listing(view: View) -> bool:
    return bool(view["parts"]) and not view["pull_request"] and not view["lead"]["is_snippet"]


def _declares(view: View, contract: str) -> bool:
    text = TRANSACTION_CONTRACTS[contract]
    return _shows_listing(view) and view["parts"][0]["transaction"] == text


def _code_matches(view: View, expression: str) -> bool:
    copied = "".join(block["copy"] for block in view["lead"]["code"])
    code = view["parts"][0]["code"]["excerpt"] if _shows_listing(view) else copied
    return bool(re.search(strings()["nesting"][expression], code))


def _replaces(view: View, other: View) -> bool:
    return bool(view["case"] and other["case"]) and _recipe(other) in view["case"]["replaces"]


def _recipe(view: View) -> str:
    return str(view["case"]["recipe"])
