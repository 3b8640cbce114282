"""Every Redis lock that we recommend, with the lines that call it."""

import re
import textwrap
import tomllib
from dataclasses import dataclass
from pathlib import Path

import pytest

from lockcourse.checklist.code.folders import PATTERNS, base_language, languages
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.shared_texts import parse_toml
from tests.lockcourse.checklist.patterns.harness.catalogue import lock_calls
from tests.lockcourse.checklist.recipes.snippets import lock_inside_a_task
from tests.notebooks.contents import FILES_WITH_CODE, NOTEBOOKS, code_blocks, sources
from tests.notebooks.listings import with_dependencies

ENTRIES = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))


@dataclass(frozen=True)
class Listing:
    name: str
    stack: str
    #: The definitions, which run once. `setup` and `call` run for every job.
    source: str
    call: str
    #: The lock's key. It must never change, or old and new workers do not exclude each other.
    key: str
    setup: str = ""
    #: The work is a cache rebuild, which continues after a lock error.
    fails_open: bool = False
    #: The work stores its result in the lock's Redis, so it fails in an outage even without a lock.
    stores: bool = False
    #: Who releases the lock: the "listing", the "framework", or for a key per period, "nobody".
    released_by: str = "listing"
    renews: bool = False

    @property
    def notices_expiry(self):
        """Symfony's release does not report that the lock was gone, so its jobs ask first."""
        return self.stack != "symfony" or self.name.startswith(("redis_lock-", "renewed_"))


def pattern_listings():
    for pattern, entry in ENTRIES["patterns"].items():
        for variant in entry.get("variants", load_text(pattern).variants):
            for stack in languages(pattern):
                source = render(pattern, stack, "mysql", variant).source
                if stack == "django" and "shared_task" not in source:
                    continue  # This is code.py again.
                call, setup = lock_calls(pattern, variant, stack)
                fields = {"call": call, "setup": setup} | entry.get("all", {})
                fields |= entry.get(variant, {}) | entry.get(stack, {})
                source = re.sub(r"SLOTS = \d+", "SLOTS = 1", source)
                name = "-".join(filter(None, [pattern, variant, stack]))
                yield Listing(name, stack, source, **fields)


def snippets():
    """Yield the place and the code of everything that we show outside the patterns."""
    yield "one_server_overlap", lock_inside_a_task()
    for recipe in catalogue().recipes.values():
        yield from ((recipe.id, one.source) for fix in recipe.fixes for one in fix.snippets)
    for path in sorted((PATTERNS.parent / "review/locks").glob("*.toml")):
        for name, cause in parse_toml(path.read_text("utf-8"))["causes"].items():
            yield f"{path.stem}.{name}", cause.get("code", "")
    for path in FILES_WITH_CODE:
        codes = code_blocks(path, "(?:php|python)")
        codes += sources(path, "code") if path in NOTEBOOKS else []
        place = path.stem.partition("-")[0] if path in NOTEBOOKS else "library"
        yield from ((place, code.removeprefix("<?php\n")) for code in codes)


SNIPPETS = list(snippets())


def find(place, quote=""):
    [code] = {code for where, code in SNIPPETS if where == place and quote in code}
    return code


def snippet_listing(place, stack, quote="", uses=(), before="", edits=None, call="", **fields):
    """`uses` quotes other cells. Without a `call`, the code is the body of a function."""
    code = find(place, quote)
    is_php = base_language(stack) == "php"
    helpers = with_dependencies(code)[:-1] if is_php else [find(place, one) for one in uses]
    for old, new in (edits or {}).items():
        code, count = re.subn(old, new, code)
        assert count, f"{place} does not contain {old!r}"
    source = "\n".join(dict.fromkeys(helpers))
    if call:
        source += f"\n{before}\n{code}"
    elif is_php:
        call = f"$id = 1; {before}\n{code}"
    else:
        source = f"{before}\ndef body(pk=1, order_id=1):\n{textwrap.indent(code, '    ')}"
        call = "print(body())"
    return Listing("-".join([place, *re.findall(r"\w+", quote)]), stack, source, call, **fields)


def in_one_language(names):
    """Parameters with which `--full` runs each pattern's lock in one language, and each snippet."""
    return [pytest.param(name, marks=pytest.mark.stack(LISTINGS[name].stack)) for name in names]


LISTINGS = {
    one.name: one
    for one in [*pattern_listings(), *(snippet_listing(**entry) for entry in ENTRIES["snippets"])]
}
