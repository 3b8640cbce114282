"""The decision model: known stories, and properties of seeded random interviews."""

import json
import random
from dataclasses import asdict
from functools import cache
from itertools import cycle

import pytest

from lockcourse.checklist.model import (
    UNKNOWN,
    AnswerError,
    catalogue,
    deny,
    next_questions,
    recommend,
)
from lockcourse.checklist.model.loading import ROOT, build, read
from lockcourse.checklist.model.selection import established
from lockcourse.checklist.view.result import assemble

MODEL = catalogue()
SERVERS = ("mysql", "mariadb", "postgresql")
EFFICIENCY_LOCKS = {"redis_lock", "renewed_redis_lock", "single_flight", "redis_time_slot"}
WASTEFUL = "double_run=wasteful rerun_harm=no stack_redis=yes if_busy=skip"
EXPORT = f"{WASTEFUL} writes=files trigger=request single_server=yes duration=bounded"
TRANSCODE = f"{WASTEFUL} writes=store trigger=queue duration=long"
WALLET = (
    "writes=database change_kind=counter wait_cause=counter single_row=yes per_customer_limit=no"
)


def interview(problem, answer):
    answers = {"problem": problem}
    while screen := next_questions(answers):
        assert not any(fact.id in answers for fact in screen)
        answers |= {fact.id: answer(fact) for fact in screen}
    return answers


@cache
def random_interviews():
    rng = random.Random(1)
    problems = [problem for use in MODEL.uses["main"] for problem in use.when["problem"]]
    answers = [
        interview(problem, lambda fact: rng.choice([*fact.choices, UNKNOWN]))
        for problem in problems * 3
    ]
    return [(one, recommend(one)) for one in answers]


@pytest.mark.parametrize(
    ("problems", "story", "patterns", "loser"),
    [
        (
            "duplicate",
            "writes=database repeat_effect=change has_id=yes",
            "idempotent_consumer",
            "use_existing",
        ),
        (
            "duplicate conflict_error",
            "writes=database repeat_effect=row has_id=yes",
            "unique_constraint",
            "use_existing",
        ),
        ("job_overlap", f"{WASTEFUL} trigger=schedulers", "redis_time_slot", "skip"),
        (
            "duplicate",
            f"{WASTEFUL} writes=redis trigger=schedulers duration=short",
            "redis_lock redis_time_slot",
            "skip",
        ),
        (
            "contention lost_update oversell",
            WALLET,
            "conditional_update idempotent_consumer",
            "reject",
        ),
        ("job_overlap duplicate", EXPORT, "redis_lock", "skip"),
        ("job_overlap duplicate stuck_lock", TRANSCODE, "renewed_redis_lock", "requeue"),
        ("lost_update", "writes=redis change_kind=fields", "partial_update", "proceed"),
        (
            "duplicate",
            "writes=database_and_external has_id=yes receiver_dedupes=yes late_ok=yes",
            "idempotency_key",
            "use_existing",
        ),
        (
            "duplicate",
            "writes=database_and_external has_id=yes receiver_compares=yes",
            "conditional_write idempotent_consumer",
            "use_existing",
        ),
        (
            "duplicate",
            "writes=external has_id=yes in_doubt=repeat duplicate_tolerable=yes",
            "job_claim",
            "requeue",
        ),
        ("contention", "writes=database wait_cause=bulk", "batched_write", "wait"),
        ("job_conflict", "if_busy=in_order restartable=yes", "per_key_queue", "requeue"),
        ("deleted_in_use", "deleter=scratch", "unique_names", "proceed"),
        (
            "out_of_order",
            "writes=database updates_needed=forward can_fetch=yes",
            "versioned_update",
            "use_existing",
        ),
        (
            "job_overlap",
            "trigger=schedulers rerun_harm=yes",
            "once_per_time_slot at_most_once",
            "skip",
        ),
        (
            "duplicate",
            "has_id=yes duplicated=record",
            "idempotent_consumer at_most_once",
            "use_existing",
        ),
        ("overlap", "writes=database", "no_overlap", "reject"),
        ("sequence", "writes=database", "gapless_sequence", "wait"),
        ("recompute", f"{WASTEFUL} writes=redis", "single_flight", "wait"),
        ("recompute", "writes=redis stack_redis=yes", "locked_refresh", "wait"),
    ],
)
def test_a_story_gets_its_pattern_from_every_entry_point(problems, story, patterns, loser):
    facts = dict(pair.split("=") for pair in story.split())
    for problem in problems.split():
        result = recommend(interview(problem, lambda fact: facts.get(fact.id, UNKNOWN)))
        assert [result.pattern, *result.companions] == patterns.split()
        assert result.loser == loser


def test_conditions_name_existing_facts_and_values():
    entries = [
        *MODEL.losers,
        *MODEL.refusals,
        *(use for uses in MODEL.uses.values() for use in uses),
    ]
    needs = [need for pattern in MODEL.patterns.values() for need in pattern.needs.values()]
    for condition in [entry.when for entry in entries] + needs:
        for key, values in condition.items():
            assert set(values) <= set(MODEL.facts[key].choices)
    assert json.loads(json.dumps(asdict(MODEL))) == asdict(MODEL)


def test_every_problem_is_offered_and_no_question_has_more_than_eight_choices():
    offered = [next_questions({"family": family})[0].choices for family in MODEL.families]
    assert set().union(*offered) == set(MODEL.facts["problem"].choices)
    offered += [fact.choices for fact in MODEL.facts.values() if fact.id != "problem"]
    assert max(map(len, offered)) <= 8
    assert len(MODEL.families) <= 7
    assert "paid_twice" in MODEL.families["twice"]


@pytest.mark.slow
def test_every_pattern_is_reachable():
    reached = set()
    for use in MODEL.uses["main"]:

        def answer(fact, when=use.when):
            return when.get(fact.id, [UNKNOWN])[0]

        reached.add(recommend(interview(use.when["problem"][0], answer)).pattern)
    assert reached >= set(MODEL.patterns)


@pytest.mark.slow
def test_an_efficiency_lock_needs_the_answer_that_a_double_run_is_acceptable():
    reasons = set()
    for answers, result in random_interviews():
        if not EFFICIENCY_LOCKS & {result.pattern, *result.companions}:
            continue
        if result.pattern == "redis_time_slot" and answers.get("best_effort_run") == "yes":
            reasons.add("best effort")
        else:
            reasons.add(answers.get("double_run"))
    assert reasons - {"best effort"} == {"wasteful"}


@pytest.mark.slow
def test_a_write_that_may_be_retried_gets_an_operation_id_or_a_warning():
    writes = {
        "lost_update",
        "oversell",
        "sequence",
        "set_rule",
        "overlap",
        "partial_write",
        "deadlock",
        "contention",
    }
    for answers, result in random_interviews():
        if result.pattern in (None, "single_primary") or answers.get("retried") == "no":
            continue
        # Waiting is not caused by repeats, and a repeated edit fails its own version check.
        if answers["problem"] == "deadlock" or result.pattern == "optimistic_locking":
            limits = " ".join(assemble(result, {})["limits"])
            assert "idempotent_consumer" in result.companions or "operation ID" in limits
        elif result.pattern == "short_critical_section":
            assert "operation ID" in " ".join(assemble(result, {})["notes"])
        elif answers["problem"] in writes:
            used = [MODEL.patterns_and_variants[one] for one in (result.code, *result.companions)]
            assert any("operation_id" in pattern.provides for pattern in used), answers


@pytest.mark.slow
def test_a_job_that_may_come_from_a_queue_is_never_skipped():
    for answers, result in random_interviews():
        if result.loser == "skip" and answers["problem"] != "missed_run":
            assert answers["trigger"] not in ("queue", UNKNOWN)


def test_the_result_never_contradicts_an_answer():
    for answers, result in random_interviews():
        used = {result.pattern, *result.companions} - {None}
        if answers.get("if_busy") == "in_order":
            assert used <= {"per_key_queue"}, answers
        if answers.get("stack_redis") == "no":
            assert not any("redis" in pattern for pattern in used), answers
        if answers.get("all_writers") == "no":
            assert "writers_cooperate" not in [one.fact for one in result.preconditions], answers


@pytest.mark.slow
def test_only_open_questions_can_change_the_result():
    rng = random.Random(2)
    for complete, _ in random_interviews()[::3]:
        answers = {key: value for key, value in complete.items() if rng.random() < 0.8}
        before = recommend(answers)
        for key, fact in MODEL.facts.items():
            closed = key not in (*before.open_questions, "family") and fact.kind != "assumption"
            if closed and answers.get(key, UNKNOWN) == UNKNOWN:
                answers[key] = rng.choice(list(fact.choices))
        after = recommend(answers)
        assert (after.pattern, after.companions, after.loser) == (
            before.pattern,
            before.companions,
            before.loser,
        )


def test_the_runner_up_always_depends_on_a_different_fact():
    for answers, result in random_interviews()[::3]:
        if other := result.runner_up:
            assert result.facts[other.fact] != other.value
            assert recommend(answers | {other.fact: other.value}).pattern == other.pattern


def test_denying_a_precondition_gives_the_next_pattern():
    assert recommend(deny({"problem": "duplicate"}, "exact_match")).pattern == "no_overlap"
    job = {"problem": "job_overlap", "double_run": "wasteful"}
    assert recommend(deny(job, "double_run")).pattern == "advisory_lock"
    with pytest.raises(AnswerError, match="not a precondition"):
        deny(job, "exact_match")


def test_a_refusal_gives_its_reason():
    result = recommend({"problem": "offline_sync"})
    assert result.pattern is None
    assert "cannot share a lock" in result.refusal.reason


def test_file_order_is_irrelevant():
    tables = [read(path) for path in ROOT.glob("patterns/**/pattern.toml")]
    backwards = [table | {"uses": table["uses"][::-1]} for table in reversed(tables)]
    assert build(read(ROOT / "questions.toml"), backwards, MODEL.recipes.values()) == MODEL


@pytest.mark.parametrize(
    "answers", [None, {1: 2}, {"writes": []}, {"writes": "db"}, {"rejected_patterns": [{}]}]
)
def test_bad_answers_raise_a_typed_error(answers):
    with pytest.raises(AnswerError):
        recommend(answers)


def test_out_of_order_patterns_need_the_right_direction_and_a_known_order():
    answers = {"problem": "out_of_order", "writes": "database_and_external"}
    assert recommend(answers | {"direction": "outgoing", "resend_repairs": "no"}).pattern is None
    assert recommend(deny(answers | {"updates_needed": "all"}, "order_known")).pattern is None


@pytest.mark.slow
@pytest.mark.usefixtures("cached_listings")
@pytest.mark.parametrize(
    "database",
    [
        pytest.param(one, marks=[pytest.mark.stack(one)] if one in SERVERS else [])
        for one in MODEL.facts["stack_database"].choices
    ],
)
def test_every_route_has_code_for_its_stack(database):
    routes = {(use.code, use.variant, use.loser): use for use in MODEL.uses["main"]}
    results = {}
    for use, framework in zip(routes.values(), cycle(["php", "laravel", "python"])):
        stack = {"stack_database": database, "stack_framework": framework}
        one = recommend({key: values[0] for key, values in use.when.items()} | stack)
        results[one.pattern, one.variant, one.companions, one.loser, framework] = one
    for result in results.values():
        for part in assemble(result, {})["parts"]:
            assert part["code"]["source"]
            if (part["pattern"], database) == ("single_primary", "sqlite"):
                # SQLite has no server role to check, so a note gives the advice.
                assert part["caveat"] and any("SQLite" in note for note in part["notes"])
            elif database not in ("other", "none"):
                assert part["database"] in ("", database), part["pattern"]


def test_a_direct_answer_overrides_the_recipe():
    recipe = {"recipe": "last_item_oversold"}
    assert established(recipe)["problem"] != "duplicate"
    assert established({**recipe, "problem": "duplicate"})["problem"] == "duplicate"
