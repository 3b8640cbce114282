"""Answers of models 2 and 3 keep their meaning in model 4."""

import json
from pathlib import Path

import pytest

from lockcourse.checklist.migration import migrate, translation_table
from lockcourse.checklist.migration.vocabulary import vocabulary
from lockcourse.checklist.model import AnswerError, catalogue, recommend
from tests.saved.recordings import recorded

HERE = Path(__file__).parent
RELEASED = recorded("checklist")["9b9e72e"]
LINES = (HERE / "saved/model-2.jsonl").read_text("utf-8").splitlines()
RECORDS = [RELEASED["record"], *map(json.loads, LINES)]
STOCK = {"goal": "correct", "scope": "one_db", "shape": "guard"}
#: Model 2 records with random, incomplete answers whose design has changed. Model 2 assumed the
#: worst for a missing answer. Model 4 assumes the typical value and lists the question as open.
#: Record -> its pattern now, and the open question behind the difference.
CHANGED = {
    "random 0": ("conditional_write", "receiver_compares"),
    "random 1": ("pessimistic_locking", "receiver_dedupes"),
    "random 3": ("job_claim", "in_doubt"),
    "random 4": ("skip_locked", "writes"),
    "random 5": ("per_key_queue", "writes"),
    "random 7": ("unique_constraint", "problem"),
    "random 8": ("unique_constraint", "writes"),
    "random 10": ("redis_lock", "problem"),
    "random 13": ("idempotency_key", "receiver_dedupes"),
    "random 15": ("unique_constraint", "problem"),
    "random 18": ("reconciliation", "can_look_up"),
}


def advice(old):
    return recommend(migrate(old).answers)


@pytest.mark.parametrize("record", RECORDS, ids=lambda record: record["name"])
def test_a_released_record_keeps_its_design_and_answers(record):
    result = advice(record["answers"])
    if record["name"] in CHANGED:
        pattern, question = CHANGED[record["name"]]
        assert result.pattern == pattern and question in result.open_questions
    else:
        assert result.variant[:3] == record["result"]["design"][:3]
    assert migrate(record["answers"]).original == record["answers"]


def test_every_released_answer_is_accepted_and_no_key_is_reused():
    assert not {*RELEASED["choices"], *RELEASED["numbers"]} & set(catalogue().facts)
    for key, values in RELEASED["choices"].items():
        for value in values:
            assert advice({key: value}).variant


def test_every_step_produces_valid_answers():
    for step in translation_table()["steps"]:
        pairs = [(step["to"], value) for value in step.get("values", {}).values()]
        for key, value in [*pairs, *step.get("set", {}).items()]:
            assert value in (*catalogue().facts[key].choices, "unknown")


def test_every_step_reads_valid_old_answers():
    allowed = vocabulary()["choices"] | vocabulary()["lists"]
    for step in translation_table()["steps"]:
        for key, values in step.get("when", {}).items():
            assert set(values) <= set(allowed[key])


def test_partial_answers_give_a_provisional_result():
    assert migrate({}).answers == {}
    result = advice(STOCK)
    assert (result.pattern, result.certain) == ("conditional_update", False)
    assert "retried" in result.open_questions


def test_a_payment_keeps_its_idempotency_key():
    assert advice({"scope": "db_ext", "shape": "unique", "reject": "dedup"}).variant == "D08 KEY"


def test_denied_conditions_and_rejected_designs_still_count():
    assert advice(STOCK | {"denied": ["OWN_ROW_ONLY"]}).pattern == "serializable_transaction"
    assert advice(STOCK | {"would_not_help": ["D02"]}).pattern == "pessimistic_locking"


def test_numbers_and_details_override_choices():
    assert migrate({"dur": "short", "work_max_ms": 60_000}).answers == {"duration": "bounded"}
    assert migrate({"reject": "both", "version_by_all": "no"}).answers["receiver_compares"] == "no"


def test_new_answers_take_precedence_and_pass_through():
    answers = migrate(STOCK | {"writes": "redis"}).answers
    assert answers["writes"] == "redis"
    assert migrate(answers).answers == answers


@pytest.mark.parametrize("old", [[], {"shape": "round"}, {"work_max_ms": "long"}, {"denied": 1}])
def test_bad_answers_raise_a_typed_error(old):
    with pytest.raises(AnswerError):
        migrate(old)
