"""The page's JavaScript gives the same results as Python."""

import atexit
import json
import random
import re
import subprocess
from contextlib import ExitStack
from dataclasses import asdict
from functools import cache
from itertools import pairwise, product
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from prometheus_client import CollectorRegistry

from lockcourse.checklist import load
from lockcourse.checklist.decision import Decision
from lockcourse.checklist.draft import Draft
from lockcourse.checklist.migration import migrate
from lockcourse.checklist.migration.vocabulary import check, vocabulary
from lockcourse.checklist.model import UNKNOWN, catalogue, deny, next_questions, recommend
from lockcourse.checklist.model.case import case_of
from lockcourse.checklist.review.description import named_in
from lockcourse.checklist.review.documents import review_markdown
from lockcourse.checklist.review.gaps import (
    asks_about_a_lock,
    form,
    mentions_a_lock,
    review,
    verdict,
)
from lockcourse.checklist.review.loading import lock, stores
from lockcourse.checklist.review.result import (
    carried_answers,
    known_cost,
    needs_diagnosis,
    opening_questions,
    overrules_result,
    review_record,
    review_view,
)
from lockcourse.checklist.search import search
from lockcourse.checklist.view.document import link
from lockcourse.checklist.view.markdown import brief, plan, pull_request
from lockcourse.checklist.view.result import pattern_view
from lockcourse.checklist.view.rules import nesting_warnings, replacement
from lockcourse.checklist.web.building import FOLDER, bundle, file, page
from lockcourse.checklist.web.columns import to_columns
from lockcourse.checklist.web.data import pack, packed
from tests.lockcourse.checklist.recipes.paths import STACKS, paths
from tests.lockcourse.checklist.review.test_stores import DESCRIPTIONS, WITH_STORES
from tests.lockcourse.checklist.test_search import QUERIES, UNRELATED
from tests.lockcourse.checklist.test_several_rules import two_rules
from tests.lockcourse.checklist.views import result_view
from tests.lockcourse.locks.metrics import LockMetrics

pytestmark = [pytest.mark.needs("node"), pytest.mark.usefixtures("cached_listings")]
SAVED = Path(__file__).with_name("saved")


@cache
def page_logic():
    """Start a Node.js process that has the page's data and evaluates one expression a line."""
    script = f"""{bundle(*map(str, sorted(FOLDER.glob("logic/*.js"))))}
        await loadData("{packed()}");
        const testLines = (await import("node:readline")).createInterface(process.stdin);
        for await (const testLine of testLines) {{
            try {{
                console.log(JSON.stringify({{results: eval(JSON.parse(testLine))}}));
            }} catch (error) {{
                console.log(JSON.stringify({{error: error.stack}}));
            }}
        }}"""
    stack = ExitStack()
    atexit.register(stack.close)
    path = Path(stack.enter_context(TemporaryDirectory())) / "logic.mjs"
    path.write_text(script, "utf-8")
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    return stack.enter_context(subprocess.Popen(["node", path], encoding="utf-8", **pipes))


def assert_same(javascript, python, inputs):
    """Apply a JavaScript function and a Python function to each input, and compare."""
    node = page_logic()
    print(json.dumps(f"{json.dumps(inputs)}.map({javascript})"), file=node.stdin, flush=True)
    reply = json.loads(node.stdout.readline())
    assert "error" not in reply, reply["error"]
    for given, result in zip(inputs, reply["results"], strict=True):
        assert result == json.loads(json.dumps(python(given), default=asdict)), given


def current_answers(seed):
    rng, answers = random.Random(seed), {}
    while (screen := next_questions(answers)) and rng.random() < 0.95:
        answers |= {fact.id: rng.choice([*fact.choices, UNKNOWN]) for fact in screen}
    return answers


def recipe_answers(seed):
    """A walk from a recipe that may follow redirects, say "I don't know" and deny preconditions."""
    rng = random.Random(seed)
    answers = {"recipe": rng.choice([*catalogue().recipe_choice.choices, UNKNOWN])}
    while rng.random() < 0.9:
        if screen := next_questions(answers):
            answers |= {fact.id: rng.choice([*fact.choices, UNKNOWN]) for fact in screen}
        elif (preconditions := recommend(answers).preconditions) and rng.random() < 0.5:
            answers = deny(answers, rng.choice(preconditions).fact)
        else:
            break
    return answers


def old_answers(seed):
    rng, known = random.Random(seed), vocabulary()
    answers = {key: rng.choice(values) for key, values in known["choices"].items()}
    answers |= {key: rng.sample(values, 3) for key, values in known["lists"].items()}
    answers |= {key: rng.choice([0, 0.5, 40, 900, 60_000, -1]) for key in known["numbers"]}
    answers["confidence"] = {"goal": rng.choice(["measured", "invalid"])}
    return {key: value for key, value in answers.items() if rng.random() < 0.7}


def assert_same_advice(inputs):
    """Compare the questions, the result, its denials and its Markdown record."""
    typed = {"name": " <b>*Zoë*</b> & [x]\n#1", "because": "$5 | `a`"}
    typed |= {"writers": "<i>cron</i>", "next_step": "Add *it*", "owner": "@ops"}
    javascript = f"""(given) => {{
        const answers = migrate(given), view = resultView(given);
        const fragment = ruleFragment({{answers: given}});
        return [
            answers,
            nextQuestions(answers),
            view,
            view.assumptions.map((one) => ({{...answers, ...denial(answers, one.fact)}})),
            pullRequest(view, {json.dumps(typed)}, "decide.html#" + fragment),
            brief({json.dumps(typed["name"])}, [plan(view, {{}}, answers)]),
        ];
    }}"""

    def python(given):
        answers, view = migrate(given).answers, result_view(given)
        denials = [deny(answers, one["fact"]) for one in view["assumptions"]]
        record = pull_request(view, typed, link(given))
        request = brief(typed["name"], [plan(view, {}, Decision(given).answered)])
        return [answers, next_questions(answers), view, denials, record, request]

    assert_same(javascript, python, inputs)


def test_questions_results_denials_and_records():
    inputs = [current_answers(seed) for seed in range(100)]
    inputs += [check(old_answers(seed))[0] for seed in range(50)]
    inputs.append({"problem": "stuck_lock", "double_run": "wasteful", "work_max_ms": 95_000})
    assert_same_advice(inputs)


@pytest.mark.parametrize(
    "stack",
    [pytest.param(one, marks=pytest.mark.stack(one, preferred=one == "laravel")) for one in STACKS],
)
def test_every_path_through_every_recipe(stack):
    assert_same_advice([path for recipe in catalogue().recipes for path in paths(recipe, stack)])


def test_random_walks_through_the_recipes():
    inputs = [recipe_answers(seed) for seed in range(150)]
    assert any(case_of(answers).redirected_from for answers in inputs)
    assert any(case_of(answers).unknown for answers in inputs)
    assert_same_advice(inputs)


def test_rules_that_replace_each_other():
    every_path = [path for recipe in catalogue().recipes for path in paths(recipe)]
    pairs = [
        [path, next(paths(recipe))]
        for path in every_path
        if (fix := recommend(path).fix)
        for recipe in fix.replaces
    ]

    def python(pair):
        views = list(map(result_view, pair))
        return [replacement(view, views) for view in views]

    javascript = "(pair) => pair.map(resultView).map((view, _, views) => replacement(view, views))"
    assert pairs
    assert_same(javascript, python, pairs)


@pytest.mark.parametrize(
    "stack", [pytest.param(one, marks=pytest.mark.stack(one)) for one in ("laravel", "django")]
)
def test_rules_that_cannot_be_nested(stack):
    pairs = [
        [next(paths(recipe.id, stack)), next(paths(other, stack))]
        for recipe in catalogue().recipes.values()
        for other in recipe.related
    ]
    javascript = "(pair) => nestingWarnings(pair.map(resultView))"
    view_of = cache(lambda recipe: result_view(next(paths(recipe, stack))))
    assert_same(
        javascript, lambda pair: nesting_warnings([view_of(one["recipe"]) for one in pair]), pairs
    )


def test_invalid_answers_are_ignored_but_survive_in_the_link():
    assert_same(
        """(answers) => [
            checkAnswers(answers).valid,
            fromFragment(ruleFragment({answers})).rules[0].answers,
        ]""",
        lambda answers: [check(answers)[0], answers],
        [*map(old_answers, range(100)), {"constructor": "x", "goal": ["correct"], "name": 7}],
    )


def test_code_of_every_pattern_and_variant():
    stacks = [("laravel", "mysql"), ("django", "sqlite"), ("symfony", "postgresql")]
    inputs = [
        (pattern, {"stack_framework": framework, "stack_database": database})
        for pattern, (framework, database) in product(catalogue().patterns_and_variants, stacks)
    ]
    assert_same("(given) => patternView(...given)", lambda given: pattern_view(*given), inputs)


def assert_same_records(sources):
    """Open each record and save it again, on the page by way of its link."""
    javascript = """(source) => {
        const saved = writeRecord(fromFragment(toFragment(readRecord(source))).rules);
        return [saved, changedAdvice(saved.result, saved.history ?? [])];
    }"""

    def python(source):
        opened = Draft()
        opened.restore(load(source))
        saved = json.loads(opened.record("pr").json)
        for rule in saved, *saved.get("also", []):
            del rule["result"]["answers_used"]
        for key in "blockers", "to_build":  # The page does not track controls.
            saved["result"][key] = opened.decision.view["result"][key]
        return [saved, opened.decision.changed_advice]

    assert_same(javascript, python, sources)


def test_old_records_are_opened_and_saved_alike():
    sources = [path.read_text("utf-8") for path in sorted(SAVED.glob("*.json"))]
    for path in sorted(SAVED.glob("*.jsonl")):
        sources += path.read_text("utf-8").splitlines()[:40]
    assert_same_records(sources)


def test_records_of_recipes_are_opened_and_saved_alike():
    recipes = catalogue().recipes
    drafts = [Draft() for _ in recipes]
    for draft, recipe in zip(drafts, recipes, strict=True):
        draft.answers = next(paths(recipe))
    records = [json.loads(draft.record("pr").json) for draft in drafts]
    outdated = [one | {"result": other["result"]} for one, other in pairwise(records[::8])]
    assert_same_records([json.dumps(record) for record in records + outdated])


def test_records_of_several_rules_are_opened_and_saved_alike():
    written = two_rules().record("pr")
    whole = json.loads(written.json)
    damaged = [json.dumps(whole | {"review": review}) for review in ({"lock": "x"}, [], None)]
    assert_same_records([written.json, written.markdown, *damaged])


def test_when_a_review_comes_first_and_when_it_overrules_a_result():
    recipes = "lock_expires_mid_job", "lock_has_no_effect", "cache_stampede"
    rules = [answers for recipe in recipes for answers in ({"recipe": recipe}, *paths(recipe))]
    rules.append({"recipe": "lock_has_no_effect", "lock_has_no_effect.lock": "expired"})
    reviews = [{}, *({"symptom": "overlap", "cost": cost} for cost in ("waste", "database"))]
    assert_same(
        """([answers, review]) => [
            needsDiagnosis(answers, review),
            overrulesResult(review, answers, resultView(answers).lead.lock),
        ]""",
        lambda pair: [
            needs_diagnosis(*pair),
            overrules_result(pair[1], pair[0], result_view(pair[0])["lead"]["lock"]),
        ],
        list(product(rules, reviews)),
    )


def test_search():
    synonyms = [text for pattern in catalogue().patterns.values() for text in pattern.synonyms]
    assert_same("search", search, [*QUERIES, *UNRELATED, *synonyms, "constructor"])


def test_review():
    rng = random.Random(0)
    inputs = [
        {one.id: rng.choice([*one.choices, UNKNOWN]) for one in form().questions}
        for _ in range(100)
    ]
    assert_same("reviewGaps", review, inputs)
    assert_same("reviewVerdict", verdict, [*inputs, {}])
    queries = [*QUERIES, "Is our Redis LOCK enough?", "unique job", "a mutex"]
    assert_same("asksAboutALock", asks_about_a_lock, queries)
    assert_same("mentionsALock", mentions_a_lock, queries)


def test_locks_and_their_stores():
    assert_same("namedIn", named_in, [*DESCRIPTIONS, *QUERIES])
    pairs = list(product(WITH_STORES, stores()))
    assert_same("(pair) => lockIn(...pair)", lambda pair: lock(*pair), pairs)


def test_result_of_a_review():
    rng = random.Random(0)
    questions = opening_questions() + form().questions
    inputs = [
        {one.id: rng.choice([*one.choices]) for one in questions if rng.random() < 0.7}
        for _ in range(150)
    ]
    assert_same(
        "(one) => [reviewView(one), reviewMarkdown(reviewView(one)), reviewRecord(one)]",
        lambda one: [review_view(one), review_markdown(review_view(one)), review_record(one)],
        [*inputs, {}, {"lock": "redis_py", "owner": UNKNOWN}],
    )


def test_the_cost_is_passed_on():
    recipe = "same_job_twice_at_once"
    inputs = [
        {"recipe": recipe, f"{recipe}.harm": harm, f"{recipe}.second_run": second_run}
        | {"requests_must_take_turns.work": "outside"}
        for harm in ("waste", "damage", "tolerable", UNKNOWN)
        for second_run in ("busy", "wait")
    ]
    assert_same_advice(inputs)
    assert_same("knownCost", known_cost, [*inputs, *paths("lock_expires_mid_job"), {}])
    assert_same(
        f"(one) => carriedAnswers(one, '{recipe}')",
        lambda one: carried_answers(one, recipe),
        [{}, {"cost": "waste"}, {"cost": "external"}, {"cost": "waste", "invariant": "database"}],
    )


def test_columns_restore_the_records_and_the_order_of_their_keys():
    tables = [
        [],
        [{}, {}],
        [{"a": 1, "b": 2}, {"b": 3, "a": 4}],
        [{"fields": [{"keys": 1}, {"keys": None}]}, {"fields": []}, {"fields": [{"keys": {}}]}],
        [{"b": {"id": 1}, "a": {"id": 2}}, {}, {"c": {"id": 3}}],
    ]
    assert_same(
        "([, stored]) => JSON.stringify(fromColumns(stored))",
        lambda pair: json.dumps(pair[0], separators=(",", ":")),
        [(table, to_columns(table)) for table in tables],
    )


def test_packed_data_of_any_length_is_restored_and_cannot_end_its_script():
    texts = [pack(list(range(count))) for count in range(20)]
    assert {len(text) % 5 for text in texts} == {0, 2, 3, 4}
    assert not set(packed()) & set('<"\\')
    script = f"""{bundle("logic/data.js")}
        console.log(JSON.stringify(await Promise.all({json.dumps(texts)}.map(unpack))));"""
    output = subprocess.check_output(["node", "--input-type=module"], input=script.encode())
    assert json.loads(output) == [list(range(count)) for count in range(20)]


def test_page_stays_small():
    assert len(page()) < 1_000_000


@pytest.mark.needs("prometheus")
def test_prometheus_accepts_the_alert_rules():
    subprocess.run(["promtool", "check", "rules", FOLDER / "alerts.yml"], check=True)


def test_alert_rules_use_existing_metrics():
    registry = CollectorRegistry()
    metrics = LockMetrics(registry)
    metrics.answers.labels("x", "acquire", "busy").inc()
    metrics.expired.labels("x").inc()
    for histogram in (metrics.tries, metrics.held):
        histogram.labels("x").observe(1)
    exported = {sample.name for metric in registry.collect() for sample in metric.samples}
    comment, _, rules = file("alerts.yml").partition("groups:")
    used = set(re.findall(r"\block_\w+", rules))
    assert used and used <= exported
    assert {name.removesuffix("_bucket") for name in used} == set(re.findall(r"lock_\w+", comment))


def test_modules_that_declare_one_name_are_not_bundled(tmp_path):
    (tmp_path / "a.js").write_text('import { b } from "./b.js";\nfunction open() {}\n')
    (tmp_path / "b.js").write_text("export const b = 1;\nconst open = 2;\n")
    with pytest.raises(ValueError, match="declare open"):
        bundle(str(tmp_path / "a.js"))
