"""Searches recipes, patterns and problems with BM25F. The page uses the same index.

See Robertson and Zaragoza, "The Probabilistic Relevance Framework: BM25 and Beyond", section 3.6.
Weights and scores are integers, so web/logic/search.js ranks in exactly the same way.

The situations in situations.jsonl were retold by a model from the public threads that `source`
credits. They only lead to a recipe or problem, so the deciding questions are always asked.
"""

import json
import math
import tomllib
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from functools import cache
from itertools import pairwise
from pathlib import Path
from statistics import fmean
from typing import Any

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.model.schema import Recipe
from lockcourse.checklist.search_terms import (
    FILLER,
    MAX_CHARACTERS,
    SAME_STEM,
    TRACE_NOISE,
    essence,
    terms,
    word_stems,
)

#: The length of the main list. Named patterns before it and `MAX_EXTRAS` after it do not count.
MAX_HITS = 10
MAX_EXTRAS = 2
#: Hits that score less than this share of the best comparable hit are dropped.
CUTOFF = 0.3
#: After the first `SHORT_LIST` situations, one is listed only if it scores this share of the best.
SHORT_LIST, CLOSE = 6, 0.5
#: After a long query, a general problem needs this share, because recipes give better results.
PROBLEM_CUTOFF = 0.8
#: Text is unrelated unless its best score reaches FLOOR times the root of its number of terms.
#: The first term counts only a quarter, so that one common word, such as "payment", is enough.
FLOOR = 14
#: In a query with at most this many terms, a term may be the beginning of a word.
SHORT_QUERY = 3
#: Such a term is completed only if it occurs in at most this many documents as it is.
RARE = 3
#: The weights of the fields: a title, keywords or synonyms, search_phrases.toml, further wording,
#: and stories. A weight also identifies its field, so they must all differ.
NAME, SYNONYM, PHRASE, RELATED, SITUATION = 5, 4, 3, 2, 1
#: BM25's k1, and its b.
_SATURATION, _LENGTH_NORMALISATION = 8, 0.9
#: Weights are multiplied by this before they are rounded. Small integers keep the page small.
_SCALE = 10

#: A document's texts, by the weight of their field.
_Fields = dict[int, list[str]]


@dataclass(frozen=True)
class Hit:
    """A search result.

    Attributes:
        kind: "recipe", "pattern" or "problem".
        detail: a recipe's group, a pattern's synonyms, or examples of a problem.
    """

    kind: str
    id: str
    title: str
    detail: str


@dataclass(frozen=True)
class Index:
    """An inverted index. A document's number is its position in `hits`.

    Attributes:
        postings: for each term, the documents that contain it.
        weights: for each term, its BM25 score in each of those documents.
        uncovered: the problems that no recipe deals with.
        by_problem: for each problem, the recipes that state it, and then those that can imply it.
    """

    hits: list[Hit]
    postings: dict[str, list[int]]
    weights: dict[str, list[int]]
    uncovered: list[str]
    by_problem: dict[str, list[int]]


def search(query: str) -> list[Hit]:
    """The best matches, or nothing if the text is unrelated.

    Patterns that the query names come first, then recipes, and then the closest problems or
    patterns. A problem that no recipe deals with is ranked among the recipes.
    """
    wanted = terms(essence(query))
    scores = {index().hits[number]: score for number, score in sorted(_scores(wanted).items())}
    ranked = sorted(scores, key=lambda hit: -scores[hit])
    named = _named_patterns(wanted, ranked)
    if not ranked or scores[ranked[0]] ** 2 < FLOOR**2 * (len(wanted) - 0.75):
        return named
    situations = [hit for hit in ranked if _is_situation(hit)][:MAX_HITS]
    leading = [
        hit
        for place, hit in enumerate(situations)
        if scores[hit] >= (CUTOFF if place < SHORT_LIST else CLOSE) * scores[situations[0]]
    ]
    others = [hit for hit in ranked if hit.kind != "recipe" and hit not in named + leading]
    cutoff = CUTOFF
    if len(wanted) > SHORT_QUERY:  # It describes a problem, so a pattern would be a guess.
        others, cutoff = [hit for hit in others if hit.kind == "problem"], PROBLEM_CUTOFF
    others = [hit for hit in others if scores[hit] >= cutoff * scores[ranked[0]]]
    return named + leading + others[:MAX_EXTRAS]


def problems_of(pattern: str) -> list[str]:
    """The problems for which the checklist can recommend a pattern."""
    uses = [use for use in catalogue().uses["main"] if use.pattern == pattern]
    solved = {problem for use in uses for problem in use.when.get("problem", ())}
    return [problem for problem in catalogue().facts["problem"].choices if problem in solved]


def recipes_of(problem: str, query: str = "") -> list[Hit]:
    """The recipes that state or imply a problem, the best matches for the query first."""
    scores = _scores(terms(essence(query)))
    numbers = sorted(index().by_problem.get(problem, ()), key=lambda number: -scores[number])
    return [index().hits[number] for number in numbers]


@cache
def index() -> Index:
    """The index of everything that can be found."""
    lines = Path(__file__).with_name("situations.jsonl").read_text("utf-8").splitlines()
    return build_index([json.loads(line) for line in lines])


def build_index(situations: list[dict[str, Any]]) -> Index:
    """Index the catalogue. A situation's story counts for its `problem` and optional `recipe`."""
    documents = dict(_documents(situations))
    rarities = _rarities(documents)
    postings, weights = defaultdict(list), defaultdict(list)
    for number, frequencies in enumerate(_frequencies(documents)):
        for term, frequency in frequencies.items():
            if weight := round(_SCALE * rarities[term] * frequency / (frequency + _SATURATION)):
                postings[term].append(number)
                weights[term].append(weight)
    covered = {recipe.states["problem"] for recipe in catalogue().recipes.values()}
    uncovered = [key for key in catalogue().facts["problem"].choices if key not in covered]
    return Index(list(documents), dict(postings), dict(weights), uncovered, _by_problem())


def search_data() -> dict[str, Any]:
    """The index and the settings, for the page.

    To keep the page small, `terms`, `postings` and `weights` are parallel lists, and each posting
    is the gap from the one before.
    """
    postings = sorted(index().postings.items())
    return asdict(index()) | {
        "terms": [term for term, _ in postings],
        "postings": [[b - a for a, b in pairwise([0, *found])] for _, found in postings],
        "weights": [index().weights[term] for term, _ in postings],
        "filler": sorted(FILLER),
        "same_stem": SAME_STEM,
        "trace_noise": TRACE_NOISE,
        "max_hits": MAX_HITS,
        "max_extras": MAX_EXTRAS,
        "max_characters": MAX_CHARACTERS,
        "rare": RARE,
        "cutoff": CUTOFF,
        "short_list": SHORT_LIST,
        "close": CLOSE,
        "problem_cutoff": PROBLEM_CUTOFF,
        "floor": FLOOR,
        "short_query": SHORT_QUERY,
    }


def _documents(situations: list[dict[str, Any]]) -> Iterator[tuple[Hit, _Fields]]:
    model = catalogue()
    phrases = tomllib.loads(Path(__file__).with_name("search_phrases.toml").read_text("utf-8"))
    stories = defaultdict(list)
    for situation in situations:
        for kind in ("recipe", "problem"):
            stories[kind, situation.get(kind)].append(f"{situation['id']} {situation['story']}")
    for key, recipe in model.recipes.items():
        hit = Hit("recipe", key, recipe.symptom, model.recipe_groups[recipe.group])
        fields = {NAME: [recipe.symptom, _words(key)], SYNONYM: recipe.keywords}
        fields[PHRASE] = phrases.get(key, [])
        yield hit, fields | {RELATED: _wording(recipe), SITUATION: stories["recipe", key]}
    for key, choice in model.facts["problem"].choices.items():
        if key != "other":
            hit = Hit("problem", key, choice.label, choice.example)
            solvers = [one for one in model.patterns.values() if problems_of(one.id) == [key]]
            synonyms = [synonym for one in solvers for synonym in one.synonyms]
            fields = {NAME: [choice.label, _words(key)], SYNONYM: [choice.example]}
            yield hit, fields | {RELATED: synonyms, SITUATION: stories["problem", key]}
    for key, pattern in model.patterns.items():
        hit = Hit("pattern", key, pattern.name, ", ".join(pattern.synonyms))
        names = [text for one in model.variants_of(key) for text in (one.name, *one.synonyms)]
        yield hit, {NAME: [pattern.name], SYNONYM: pattern.synonyms, RELATED: names}


def _by_problem() -> dict[str, list[int]]:
    """The recipes are the first documents, so they have the same numbers as in the catalogue."""
    recipes = list(enumerate(catalogue().recipes.values()))
    numbers = defaultdict(list)
    for number, recipe in recipes:
        numbers[recipe.states["problem"]].append(number)
    for number, recipe in recipes:
        implied = (facts for question in recipe.questions for facts in question.implies.values())
        for facts in implied:
            if "problem" in facts and number not in numbers[facts["problem"]]:
                numbers[facts["problem"]].append(number)
    return dict(numbers)


def _wording(recipe: Recipe) -> list[str]:
    """A recipe's invariants and questions, without the choices that describe other recipes."""
    texts = list(dict.fromkeys(fix.invariant for fix in recipe.fixes))
    for question in recipe.questions:
        texts.append(question.fact.question)
        for value, choice in question.fact.choices.items():
            if value not in question.redirects:
                texts += [choice.label, choice.example]
    return texts


def _words(key: str) -> str:
    return key.replace("_", " ")


def _rarities(documents: dict[Hit, _Fields]) -> dict[str, float]:
    """Inverse document frequencies.

    Each story counts as a text of its own. Otherwise an everyday word would look rare, because it
    occurs only in the documents that have stories.
    """
    texts: set[str] = set()
    for fields in documents.values():
        texts.update(fields.get(SITUATION, ()))
        texts.add(" ".join(text for key in fields if key != SITUATION for text in fields[key]))
    counts = Counter(term for text in texts for term in terms(text))
    return {term: math.log((len(texts) + 1) / (count + 0.5)) for term, count in counts.items()}


def _frequencies(documents: dict[Hit, _Fields]) -> Iterator[dict[str, float]]:
    """Each document's weighted term frequencies, reduced in fields that are longer than usual."""
    counted = [
        {weight: Counter(word_stems(" ".join(texts))) for weight, texts in fields.items()}
        for fields in documents.values()
    ]
    lengths = defaultdict(list)
    for fields in counted:
        for weight, counts in fields.items():
            if counts:
                lengths[weight].append(counts.total())
    averages = {weight: fmean(values) for weight, values in lengths.items()}
    for fields in counted:
        frequencies: dict[str, float] = defaultdict(float)
        for weight, counts in fields.items():
            excess = max(0, counts.total() / averages.get(weight, 1) - 1)
            for term, count in counts.items():
                frequencies[term] += weight * count / (1 + _LENGTH_NORMALISATION * excess)
        yield frequencies


def _scores(wanted: list[str]) -> Counter[int]:
    """The score of each document that contains one of the terms."""
    scores: Counter[int] = Counter()
    for term in wanted:
        scores.update(_weights(term, prefix=len(wanted) <= SHORT_QUERY))
    return scores


def _weights(term: str, prefix: bool) -> dict[int, int]:
    """A term's weight by document. With `prefix`, a term that may be unfinished is completed."""
    postings, weights = index().postings, index().weights
    stems = [term] if term in postings else []
    if prefix and len(term) > 3 and len(postings.get(term, ())) <= RARE:
        stems = [stem for stem in postings if stem.startswith(term)]
    found: dict[int, int] = {}
    for stem in stems:
        for document, weight in zip(postings[stem], weights[stem], strict=True):
            found[document] = max(weight, found.get(document, 0))
    return found


def _named_patterns(wanted: list[str], ranked: list[Hit]) -> list[Hit]:
    """The patterns of which the query is the name, or else a synonym or part of the name.

    Words such as "deadlock" describe a symptom as well, and then they name no pattern.
    """

    def contains_query(text: str) -> bool:
        return set(wanted) <= set(terms(text))

    def is_query(text: str) -> bool:
        return set(wanted) == set(terms(text))

    patterns = [hit for hit in ranked if hit.kind == "pattern"]
    if exact := [hit for hit in patterns if is_query(hit.title)]:
        return exact
    recipes = (hit for hit in ranked if hit.kind == "recipe")
    if any(contains_query(f"{hit.title} {_words(hit.id)}") for hit in recipes):
        return []
    named = [
        hit
        for hit in patterns
        if contains_query(hit.title) or any(map(is_query, hit.detail.split(", ")))
    ]
    return named[:MAX_EXTRAS]


def _is_situation(hit: Hit) -> bool:
    return hit.kind == "recipe" or (hit.kind == "problem" and hit.id in index().uncovered)
