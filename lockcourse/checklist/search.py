"""Searches pattern names, synonyms, problems and situations. The page uses the same index.

The situations in situations.jsonl were retold by a model from the public threads that `source`
credits. They only lead to a problem, so the deciding questions are always asked.
"""

import json
import math
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from lockcourse.checklist.model import catalogue

MAX_HITS = 6
#: Hits that score less than this share of the best hit are dropped.
CUTOFF = 0.3
#: A query with more terms than this describes a problem, so problems are listed before patterns.
SHORT_QUERY = 3
#: The extra weight of a match in each kind of text.
NAME, SYNONYM, RELATED, SITUATION = 5, 4, 2, 0
_FILLER = """
a about after again all also am an and any app application are as at be because been best bug but
by can could did do does each for from get gets getting got had happen happens has have having he
help her here his how i if in into is issue issues it its just like me my need no not of often on
or our please prevent problem problems s she should so some something sometimes t than that the
their them then there these they this to up us use using very want was way we were what when where
which while who why will with would you your avoid fix
"""
FILLER = frozenset(_FILLER.split())


@dataclass(frozen=True)
class Hit:
    """A search result. `kind` is "pattern" or "problem"; `detail` lists synonyms or examples."""

    kind: str
    id: str
    title: str
    detail: str


@dataclass(frozen=True)
class Index:
    """An inverted index. Each document is (position in `hits`, weight, number of terms)."""

    hits: list[Hit]
    documents: list[tuple[int, int, int]]
    postings: dict[str, list[int]]


def search(query: str) -> list[Hit]:
    """The best matches, or nothing if the text is unrelated."""
    wanted = terms(query)
    rarities = defaultdict(list)
    for term in wanted:
        found = _containing(term, prefix=len(wanted) <= SHORT_QUERY)
        for document in found:
            rarities[document].append(math.log(len(index().documents) / len(found)))
    scores = defaultdict(list)
    for document, matched in rarities.items():
        hit, weight, length = index().documents[document]
        if len(matched) >= min(length, len(wanted) // 2 + 1, 3 if weight == SITUATION else 2):
            coverage = len(matched) / max(length, len(wanted))
            scores[hit].append(sum(matched) * (1 + weight * coverage))
    totals = {hit: _total(values) for hit, values in scores.items()}
    cutoff = max(totals.values(), default=0) * CUTOFF
    ranked = sorted(totals, key=lambda hit: (-totals[hit], hit))
    hits = [index().hits[hit] for hit in ranked if totals[hit] >= cutoff]
    if len(wanted) > SHORT_QUERY:
        hits.sort(key=lambda hit: hit.kind == "pattern")
    return hits[:MAX_HITS]


def terms(text: str) -> list[str]:
    """The distinct word stems of a text, without filler words."""
    words = re.findall(r"[a-z0-9]+", text.lower())
    return list(dict.fromkeys(_stem(word) for word in words if word not in FILLER))


def problems_of(pattern: str) -> list[str]:
    """The problems for which the checklist can recommend a pattern."""
    uses = [use for use in catalogue().uses["main"] if use.pattern == pattern]
    solved = {problem for use in uses for problem in use.when.get("problem", ())}
    return [problem for problem in catalogue().facts["problem"].choices if problem in solved]


@cache
def index() -> Index:
    """The index of everything that can be found."""
    positions: dict[Hit, int] = {}
    documents: list[tuple[int, int, int]] = []
    postings: dict[str, list[int]] = {}
    for hit, weight, text in _documents():
        stems = terms(text)
        for stem in stems:
            postings.setdefault(stem, []).append(len(documents))
        documents.append((positions.setdefault(hit, len(positions)), weight, len(stems)))
    return Index(list(positions), documents, postings)


def _documents() -> Iterator[tuple[Hit, int, str]]:
    problems = {
        key: Hit("problem", key, choice.label, choice.example)
        for key, choice in catalogue().facts["problem"].choices.items()
        if key != "other"
    }
    for hit in problems.values():
        for text in (hit.title, *hit.detail.split(", ")):
            yield hit, SYNONYM, text
        yield hit, RELATED, hit.id
        yield hit, RELATED, f"{hit.id} {hit.title} {hit.detail}"
    for pattern in catalogue().patterns.values():
        hit = Hit("pattern", pattern.id, pattern.name, ", ".join(pattern.synonyms))
        yield hit, NAME, pattern.name
        solved = problems_of(pattern.id)
        for text in pattern.synonyms:
            yield hit, SYNONYM, text
            if len(solved) == 1:
                yield problems[solved[0]], RELATED, text
    for line in Path(__file__).with_name("situations.jsonl").read_text("utf-8").splitlines():
        situation = json.loads(line)
        if situation["problem"] in problems:
            text = f"{situation['id']} {situation['story']}"
            yield problems[situation["problem"]], SITUATION, text


def _stem(word: str) -> str:
    word = re.sub(r"(?<=..)ie[sd]$", "y", word)
    word = re.sub(r"(?<=...)(ings?|ed|es|e|s)$", "", word)
    return re.sub(r"(?<=..)([a-z])\1$", r"\1", word)


def _containing(term: str, prefix: bool) -> set[int]:
    """The documents with a term. One that is in no name or synonym also counts as a prefix."""
    postings, documents = index().postings, index().documents
    exact = postings.get(term, [])
    if not prefix or len(term) < 3 or any(documents[one][1] != SITUATION for one in exact):
        return set(exact)
    return {number for stem in postings if stem.startswith(term) for number in postings[stem]}


def _total(scores: list[float]) -> int:
    """Each further document counts half as much. Rounding makes ties the same in JavaScript."""
    ranked = enumerate(sorted(scores, reverse=True))
    return round(1000 * sum(score * 0.5**rank for rank, score in ranked))
