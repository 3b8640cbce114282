"""The catalogue, texts and rendered code as data for the JavaScript modules."""

import base64
import gzip
import json
from dataclasses import asdict, replace
from functools import cache
from itertools import combinations, product
from pathlib import Path
from typing import Any

from locklab.decision.code.folders import CODE_FILES
from locklab.decision.code.rendering import render
from locklab.decision.code.texts import MAX_NOTES, TRANSACTION_CONTRACTS, load_text
from locklab.decision.migration import translation_table
from locklab.decision.migration.numbers import HIGH_LOAD, SHORT_MS, Z99
from locklab.decision.migration.vocabulary import LOWER_UPPER_PAIRS, vocabulary
from locklab.decision.model import MODEL_VERSION, catalogue
from locklab.decision.review import PRIORITIES, form
from locklab.decision.saved import MAX_ANSWERS, MAX_BYTES, MAX_DEPTH
from locklab.decision.search import CUTOFF, FILLER, MAX_HITS, SHORT_QUERY, index, problems_of
from locklab.decision.view.document import FIELDS, FORMAT, FREE_TEXT_FIELDS
from locklab.decision.view.strings import strings
from locklab.decision.web.stories import stories
from locklab.ttl.calculation import CLOCK_ERROR

MAX_OPERATIONS = 100  #: of one job, which a link holds together

TITLE = "Which concurrency pattern do you need?"
DESCRIPTION = "Answer a few questions to get a named pattern, code to paste and a way to test it."


@cache
def packed() -> str:
    """The data as gzipped JSON in Base64. Code for different stacks compresses very well."""
    text = json.dumps(data(), separators=(",", ":"))
    return base64.b64encode(gzip.compress(text.encode(), mtime=0)).decode()


def data() -> dict[str, Any]:
    """Everything that the page needs. The order of keys is significant."""
    return asdict(catalogue()) | {
        "title": TITLE,
        "description": DESCRIPTION,
        "strings": strings(),
        "content": {key: _content(key) | {"timelines": runs} for key, runs in stories().items()},
        "max_notes": MAX_NOTES,
        "transaction_contracts": TRANSACTION_CONTRACTS,
        "alerts": Path(__file__).with_name("alerts.yml").read_text("utf-8"),
        "record": {
            "format": FORMAT,
            "model": MODEL_VERSION,
            "typed": FREE_TEXT_FIELDS,
            "fields": FIELDS,
        },
        "limits": {
            "bytes": MAX_BYTES,
            "answers": MAX_ANSWERS,
            "depth": MAX_DEPTH,
            "operations": MAX_OPERATIONS,
        },
        "translation": translation_table(),
        "vocabulary": vocabulary() | {"ordered": LOWER_UPPER_PAIRS},
        "numbers": {
            "CLOCK_DRIFT": CLOCK_ERROR,
            "HIGH_LOAD": HIGH_LOAD,
            "SHORT_MS": SHORT_MS,
            "Z99": Z99,
        },
        "review": asdict(form()) | {"priorities": PRIORITIES},
        "search": {
            **asdict(index()),
            "filler": sorted(FILLER),
            "cutoff": CUTOFF,
            "max_hits": MAX_HITS,
            "short_query": SHORT_QUERY,
        },
    }


def _content(pattern: str) -> dict[str, Any]:
    text = load_text(pattern)
    stacks = product(CODE_FILES, text.databases or [""], text.variants)
    return asdict(text) | {
        "problems": problems_of(pattern),
        "renderings": {"/".join(stack): _rendering(pattern, *stack) for stack in stacks},
    }


def _rendering(pattern: str, language: str, database: str, variant: str) -> dict[str, Any]:
    """The code; for a companion, also without each set of helpers that may precede it."""
    code = render(pattern, language, database, variant)
    roles = {
        role for role, uses in catalogue().uses.items() for use in uses if use.pattern == pattern
    }
    helpers = code.includes if roles - {"main"} else ()
    without = {}
    for count in range(1, len(helpers) + 1):
        for names in combinations(helpers, count):
            earlier = [replace(code, includes=names)]
            shorter = render(pattern, language, database, variant, after=earlier)
            without[",".join(names)] = asdict(shorter)
    command = load_text(pattern).verify.command(language, database)
    return {"code": asdict(code), "without": without, "command": command or ""}
