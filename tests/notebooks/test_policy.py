"""Every notebook follows the rules in `rules.py`."""

import json
import re
from pathlib import Path

import pytest

from tests.notebooks.contents import LIBRARY_NOTES, NOTEBOOKS, block, fenced, prose, sources
from tests.notebooks.rules import RULES, live_links, small_file

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / "notebooks"


@pytest.fixture(scope="module")
def notebooks() -> dict[str, dict]:
    found = {
        path.name: json.loads(path.read_text("utf-8")) for path in sorted(FOLDER.glob("*.ipynb"))
    }
    assert found, f"there are no notebooks in {FOLDER}: these tests would check nothing"
    return found


def test_the_readme_names_exactly_these_notebooks(notebooks):
    named = re.findall(r"notebooks/([\w-]+\.ipynb)", (ROOT / "README.md").read_text("utf-8"))
    assert sorted(set(named)) == sorted(notebooks)


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.__name__)
def test_rule(rule, notebooks):
    findings = [f"{name}: {line}" for name, nb in notebooks.items() for line in rule(nb)]
    assert not findings, "\n" + "\n".join(findings)


def test_relative_links_resolve(notebooks):
    findings = [f"{n}: {line}" for n, nb in notebooks.items() for line in live_links(nb, FOLDER)]
    assert not findings, "\n" + "\n".join(findings)


def test_links_into_the_library_notes_name_a_heading():
    headings = re.findall(r"(?m)^#+ (.+)", prose(LIBRARY_NOTES))
    anchors = {re.sub(r"[^\w -]", "", text).lower().replace(" ", "-") for text in headings}
    for path in [*NOTEBOOKS, LIBRARY_NOTES]:
        target = r"\]\(" if path == LIBRARY_NOTES else r"library-notes\.md"
        assert set(re.findall(rf"{target}#([\w-]+)", prose(path))) <= anchors, path.name


def test_files_are_small(notebooks):
    sizes = {name: (FOLDER / name).stat().st_size for name in notebooks}
    findings = [f"{name}: {line}" for name, size in sizes.items() for line in small_file(size)]
    assert not findings, "\n" + "\n".join(findings)


def test_php_blocks_have_the_opening_tag_that_jupyter_needs_to_highlight_them():
    for path in NOTEBOOKS:
        for code in fenced("\n".join(sources(path, "markdown")), "php"):
            assert code.startswith("<?php\n"), f"{path.name}: {code}"


def test_the_library_notes_show_the_same_helper_as_the_checklist():
    include = (ROOT / "lockcourse/checklist/code/includes/call_redis.php").read_text("utf-8")
    assert block("notes", "function callRedis") == include.removeprefix("<?php\n\n")


def test_a_chapter_that_shows_laravels_lock_names_its_prerequisite_outside_any_fold():
    for path in NOTEBOOKS:
        text = "\n".join(sources(path, "markdown"))
        if any("Cache::lock(" in code for code in fenced(text, "php")):
            visible = re.sub(r"(?s)<details>.*?</details>", "", text)
            assert "library-notes.md#laravel-locks" in visible, path.name


def test_php_catch_clauses_still_match_when_pasted_into_a_namespace():
    for path in NOTEBOOKS:
        for code in fenced("\n".join(sources(path, "markdown")), "php"):
            assert not re.search(r"catch \((Throwable|(PDO|Redis)?Exception)\b", code), path.name
