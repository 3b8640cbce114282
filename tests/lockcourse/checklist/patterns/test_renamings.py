"""Every listing still works with the nouns that a fix gives it.

Eloquent infers a table's name from its model's, and SQL reserves words such as `order`.
"""

import re

import pytest

from lockcourse.checklist.code.folders import code_ids, languages
from lockcourse.checklist.code.renaming import identifiers, rename, rename_in_prose
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_one_language,
    is_adapted,
    is_usual,
    scenario_file,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule

PATTERNS = code_ids()
RENAMINGS = {
    "-".join([fix.code, *fix.names.values()]): fix
    for recipe in catalogue().recipes.values()
    for fix in recipe.fixes
    if fix.names and fix.code in PATTERNS
}
PROSE = re.compile(
    r'''""".*?"""|/\*.*?\*/|(?:#|//|--) [^\n]*|["'][A-Z][a-z ][^\n]*\. ?["']''', re.S
)


def test_only_declared_identifiers_change_in_every_spelling():
    names = identifiers(["product", "products", "product_id"], {"product": "event"})
    source = "Product::find($productId); array_product($products); // A product has a product_id."
    assert rename(source, names) == (
        "Event::find($eventId); array_product($events); // An event has an event_id."
    )
    assert rename_in_prose("The product of `products`", names) == "The product of `events`"


@pytest.mark.slow
@pytest.mark.parametrize("fix", RENAMINGS.values(), ids=RENAMINGS)
def test_every_noun_is_used_and_no_two_identifiers_merge(fix):
    text = load_text(fix.code)
    for old, new in fix.names.items():
        assert identifiers(text.names, {old: new}), f"text.toml declares no name with {old!r}"
    names = identifiers(text.names, fix.names)
    for language in languages(fix.code):
        for variant in text.variants:
            code = render(fix.code, language, [*text.databases, ""][0], variant)
            words = set(re.findall(r"\w+", PROSE.sub("", code.source + code.schema)))
            renamed = [names.get(word, word) for word in words]
            assert {word for word in renamed if renamed.count(word) > 1} == set(), language


@pytest.mark.slow
@pytest.mark.parametrize(
    "fix, language, database",
    [
        pytest.param(
            fix,
            *stack,
            id="-".join([name, *stack]),
            marks=in_one_language(*stack),
        )
        for name, fix in RENAMINGS.items()
        for stack in stacks(fix.code)
        if stack[0] == "python" or (is_usual(*stack) and not is_adapted(fix.code, stack[0]))
    ],
)
def test_the_renamed_listing_passes_its_renamed_scenario(fix, language, database):
    names, scenario = identifiers(load_text(fix.code).names, fix.names), {}
    exec(rename(scenario_file(fix.code).read_text("utf-8"), names), scenario)
    cases = [case for case in scenario["CASES"] if (language, database) in stacks(fix.code, case)]
    first_of_each_variant = {case.variant: case for case in reversed(cases)}
    assert first_of_each_variant
    for case in first_of_each_variant.values():
        with Lab(fix.code, case, language, database, names=names) as lab:
            lab.run(schedule=Schedule(case.workers, 2))
