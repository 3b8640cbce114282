"""Where a rare overlap is tolerable, and values that may only rise."""

import re
import secrets
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
import redis

from lockcourse.checklist.model import recommend
from tests.lockcourse.checklist.patterns.harness.catalogue import databases, requirements, scenario
from tests.lockcourse.checklist.patterns.harness.lab import Lab, redis_url
from tests.lockcourse.checklist.views import result_view

STACK = {"stack_framework": "django", "stack_database": "postgresql", "stack_redis": "yes"}
UPSERT = "unique_constraint/upsert"


def answers_to(recipe, **choices):
    return STACK | {"recipe": recipe} | {f"{recipe}.{key}": one for key, one in choices.items()}


@pytest.mark.parametrize(
    ("recipe", "earlier", "question", "tolerable"),
    [
        ("find_or_create_duplicates", {"rule": "never"}, "table", "tolerable"),
        ("import_duplicates", {"identity": "skip"}, "old_rows", "tolerable"),
        ("redis_value_overwritten", {}, "change", "minor"),
    ],
)
def test_a_redis_lock_needs_the_answer_that_an_overlap_is_tolerable(
    recipe, earlier, question, tolerable
):
    def code(choice):
        return recommend(answers_to(recipe, **earlier, **{question: choice})).code

    assert code(tolerable) == "redis_lock/take_turns"
    assert not code("unknown").startswith("redis_lock")


def test_a_form_goes_without_a_token_only_if_a_duplicate_is_tolerable():
    def result(repeats):
        return recommend(answers_to("form_submitted_twice", effects="nothing", repeats=repeats))

    assert result("tolerable").fix.title == "Refuse identical requests for a few seconds"
    assert result("unknown").code == "request_token"


@pytest.mark.needs("redis")
def test_the_advised_command_admits_one_of_several_identical_submissions():
    answers = answers_to("form_submitted_twice", effects="nothing", repeats="tolerable")
    command = result_view(answers | {"stack_framework": "other"})["lead"]["code"][0]["source"]
    ann, bob = secrets.token_hex(), secrets.token_hex()

    with redis.Redis.from_url(redis_url()) as client, ThreadPoolExecutor(8) as pool:

        def is_admitted(user, contents="first"):
            words = command.replace("USER", user).replace("HASH", contents).split()
            return bool(client.execute_command(*words))

        assert sum(pool.map(is_admitted, [ann] * 8)) == 1
        (key,) = client.keys(f"*{ann}*")
        assert 0 < client.ttl(key) <= 10, "An intended repeat must be possible soon."
        assert is_admitted(ann, "second")
        assert is_admitted(bob)


def test_a_redis_counter_may_skip_the_script_only_if_a_retry_may_count_twice():
    def first_screen(rule):
        answers = answers_to("counter_loses_increments", rule=rule, storage="redis", durable="yes")
        lead = result_view(answers)["lead"]
        return " ".join([lead["summary"], *lead["steps"]])

    assert "on your present key" in first_screen("none")
    assert "on your present key" not in first_screen("once_per_event")


def test_a_counter_that_is_a_maximum_is_not_added_up():
    answers = answers_to("counter_loses_increments", rule="highest")
    result = recommend(answers | {"whole_record_saved.field": "rising"})
    assert result.fix.title == "Keep the greater value"


def sql_about_progress(answers):
    lead = result_view(answers)["lead"]
    (sql,) = re.findall(r"`([^`]*progress = [^`]*)`", " ".join([lead["summary"], *lead["steps"]]))
    return sql


@pytest.mark.parametrize(
    "database", [pytest.param(one, marks=requirements("python", one)) for one in databases(UPSERT)]
)
def test_the_advised_sql_keeps_the_greater_value(database):
    stack = {"stack_database": database}
    upserting = answers_to("import_duplicates", identity="update", old_rows="none")
    finding = answers_to("find_or_create_duplicates", rule="never", table="yes")
    is_mysql = database in ("mysql", "mariadb")
    conflict = "DUPLICATE KEY UPDATE" if is_mysql else "CONFLICT (sku) DO UPDATE SET"
    insert = "INSERT INTO products (id, sku, name, progress) VALUES (1, 'L-1', 'Lamp', :new)"
    statements = [
        f"{insert} ON {conflict} {sql_about_progress(upserting | stack)}",
        sql_about_progress(finding | stack).replace("...", "products").replace(":id", "1"),
    ]
    case = replace(scenario(UPSERT)["CASES"][0], changes_schema=True)
    with Lab(UPSERT, case, "python", database) as lab:
        lab.sql("ALTER TABLE products ADD progress INT NOT NULL DEFAULT 0")
        for statement in statements:
            lab.sql("UPDATE products SET progress = 0")
            for progress in (10, 100, 40):
                lab.sql(statement.replace(":new", str(progress)))
            assert lab.sql("SELECT progress FROM products") == [(100,)], statement
