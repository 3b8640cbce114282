"""Every pattern's folder is complete, and its code is valid both as stored and as rendered."""

import itertools
import json
import re
import subprocess
import sys

import pytest

from lockcourse.checklist.code.folders import PATTERNS, base_language, code_ids, languages
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    rendered,
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.databases import statements
from tests.requirements import ROOT

#: A longer listing needs an outline. Blank lines, comments and lone brackets do not count.
MAX_STATEMENT_LINES = 36
each_pattern = pytest.mark.parametrize("pattern", code_ids())


def renderings(pattern):
    for stack, variant in itertools.product(stacks(pattern), load_text(pattern).variants):
        yield (*stack, variant), rendered(pattern, *stack, variant)


@pytest.mark.slow
@each_pattern
def test_folder_is_complete(pattern):
    assert {"python", "php"} <= set(languages(pattern))
    assert {mutant.language for mutant in scenario(pattern)["MUTANTS"]} >= set(languages(pattern))
    assert (ROOT / "notebooks" / f"{load_text(pattern).chapter}.ipynb").exists()
    assert load_text(pattern).lock["verdict"] in ("fix", "not_needed", "not_enough", "no_help")
    for key, code in renderings(pattern):
        lines = re.findall(r"(?m)^ *(?![ #/*])(?=.*\w)", code.excerpt)
        assert re.search(r"(?m)^(def|function|class) ", code.excerpt), key
        assert len(lines) <= MAX_STATEMENT_LINES or load_text(pattern).outline, key
        if code.schema_kind == "schema":
            for statement in statements(code.schema_excerpt):
                assert re.match("CREATE|ALTER|INSERT|UPDATE", statement), "Show whole statements"
        assert "excerpt" not in code.source + code.schema, key
        assert max(map(len, code.source.splitlines())) <= 100, key


@each_pattern
def test_conditions_use_known_facts_and_values(pattern):
    model = catalogue()
    known = {name: set(fact.choices) for name, fact in model.facts.items()}
    known["framework"] = known["stack_framework"]
    known["database"] = known["stack_database"]
    known["recipe"] = set(model.recipes)
    known["loser"] = {use.loser for uses in model.uses.values() for use in uses} - {"configurable"}
    known["loser"] |= {loser.action for loser in model.losers}
    text = load_text(pattern)
    known["variant"] = set(text.variants)
    assert set(text.limits_if_unmet) <= set(model.patterns_and_variants[pattern].needs)
    assert set(text.equivalents) <= known["framework"]
    for entry in [*text.losers, *text.steps, *text.notes, *text.companions]:
        assert set(entry.except_in) <= set(model.recipes), entry.text
        for fact, values in entry.when.items():
            assert fact in known, f"questions.toml has no fact {fact!r}: {entry.text}"
            assert set(values) <= known[fact], f"Unknown value of {fact}: {entry.text}"


@pytest.mark.slow
def test_rendered_python_has_no_undefined_or_unused_names(tmp_path):
    for pattern in code_ids():
        for key, code in renderings(pattern):
            if base_language(key[0]) == "python":
                name = "_".join([*pattern.split("/"), *key])
                (tmp_path / f"{name}.py").write_text(code.source, "utf-8")
    command = [sys.executable, "-m", "ruff", "check", "--isolated", "--select=F,E4", "."]
    subprocess.run(command, cwd=tmp_path, check=True)


@each_pattern
@pytest.mark.needs("php")
def test_stored_php_is_valid(pattern):
    for file in (PATTERNS / pattern).glob("*.php"):
        subprocess.run(["php", "-n", "-l", file], check=True)


@each_pattern
@pytest.mark.needs("php")
def test_php_qualifies_global_classes(pattern):
    """In a namespace, an unqualified name fails only when its line runs, or never matches."""
    print_unqualified = r"""
        $classes = [...get_declared_classes(), ...get_declared_interfaces()];
        foreach (json_decode(stream_get_contents(STDIN)) as $source) {
            foreach (PhpToken::tokenize($source) as $token) {
                if ($token->is(T_STRING) && in_array($token->text, $classes, true)
                    && !preg_match("/^use .*\b$token->text\b/m", $source)) {
                    echo "$token->text ";
                }
            }
        }"""
    sources = {
        code.source for key, code in renderings(pattern) if base_language(key[0]) != "python"
    }
    command = ["php", "-r", print_unqualified]
    assert subprocess.check_output(command, input=json.dumps([*sources]), text=True) == ""
