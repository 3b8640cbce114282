"""Check that the quotes and tests cited in docs/facts.toml exist."""

import ast
import json
import re
import tomllib
from functools import cache

import pytest

from tests.project.source import ROOT

FACTS = tomllib.loads((ROOT / "docs" / "facts.toml").read_text("utf-8"))["fact"]


@cache
def text_of(file):
    """Return a file's text with wrapped strings and comments joined."""
    text = (ROOT / file).read_text("utf-8")
    if file.endswith(".ipynb"):
        text = "".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
    text = re.sub(r'"\s*\n\s*f?"', "", text)  # implicit string concatenation
    return re.sub(r"\s+(?:(?://|#:?) )?", " ", text)


@cache
def known_tests():
    """The names of the tests in each file that seems to define a cited one. Parsing is slow."""
    cited = {fact["evidence"].partition(": ")[2] for fact in FACTS}
    sources = (file.read_text("utf-8") for file in (ROOT / "tests").rglob("test_*.py"))
    return {
        part.name
        for source in sources
        if cited.intersection(re.findall(r"def (\w+)", source))
        for node in ast.parse(source).body
        for part in (node.body if isinstance(node, ast.ClassDef) else [node])
        if isinstance(part, ast.FunctionDef)
    }


@pytest.mark.parametrize("fact", FACTS, ids=lambda fact: fact["claim"][:50])
def test_claim_has_its_quote_and_evidence(fact):
    assert fact.keys() == {"claim", "files", "quote", "version", "evidence", "invalidated_by"}
    for file in fact["files"]:
        assert fact["quote"] in text_of(file), f"{file} does not contain: {fact['quote']}"
    how, _, where = fact["evidence"].partition(": ")
    assert how == "read" or (how == "run" and where in known_tests())


def shortest_key_retention_hours() -> int:
    """The shortest time for which a provider that we name keeps an idempotency key."""
    claims = [fact["claim"] for fact in FACTS]
    about_keys = [claim for claim in claims if re.search("Idempotency-Key|Request-Id", claim)]
    return min(int(hours) for hours in re.findall(r"(\d+) hours?", " ".join(about_keys)))


def test_retries_stop_an_hour_before_any_provider_forgets_the_key() -> None:
    """The hour allows for clock skew, and for a call that stalls after its age was checked."""
    windows = {
        str(file.relative_to(ROOT)): int(seconds) / 3600
        for suffix in ("php", "py")
        for file in (ROOT / "lockcourse/checklist/patterns/idempotency_key").rglob(f"*.{suffix}")
        for seconds in re.findall(r"RETRY_WINDOW_SECONDS = (\d+)", file.read_text("utf-8"))
    }
    assert windows
    outbox = "examples/listings/outbox.php"
    [hours] = re.findall(r"\$createdAt > (\d+) \* 3600", text_of(outbox))
    windows[outbox] = int(hours)
    limit = shortest_key_retention_hours() - 1
    assert [file for file, window in windows.items() if window > limit] == []
