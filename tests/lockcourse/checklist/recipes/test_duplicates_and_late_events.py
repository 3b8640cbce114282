"""Symfony's snippets for duplicates and early jobs, and guards that no scenario reaches."""

from contextlib import suppress
from pathlib import Path

import pytest

from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.catalogue import requirements
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

pytestmark = pytest.mark.slow

each_language = pytest.mark.parametrize(
    "language",
    [
        pytest.param(one, marks=requirements(one, "mysql"))
        for one in ("laravel", "django", "php", "python")
    ],
)


def run(steps, pattern, language, database="mysql", edit=("", "")):
    case = Case(
        "steps", steps, lambda lab: "", workers="A", wrap_in_transaction=False, changes_schema=True
    )
    with Lab(pattern, case, language, database, edit) as lab:
        if language == "symfony":
            application = Path(__file__).with_name("doctrine_duplicates.php")
            lab.sources.append(application.read_text("utf-8"))
        lab.run()


def symfony_snippet(recipe, index=0):
    stack = {"stack_framework": "symfony", "stack_database": "mysql"}
    return catalogue().recipes[recipe].fixes[index].snippet_for(stack).source


@on(["symfony"])
def test_doctrine_refuses_to_reuse_entities_after_a_failed_commit(framework, database):
    snippet = symfony_snippet("duplicate_key_error")

    def steps(worker):
        worker.lab.sql("CREATE TABLE tag (name VARCHAR(20) PRIMARY KEY)")
        with pytest.raises(CodeError):
            worker.call(
                "create_tag", rf"\Harness\Driver::$db->failsNextCommit = true; {snippet}", "a"
            )
        with pytest.raises(CodeError, match="EntityManager is closed"):
            worker.call("create_tag", snippet, "a")
        assert not worker.lab.sql("SELECT * FROM tag")

    run(steps, "unique_constraint", framework, database)


@on(["symfony"])
def test_doctrine_never_saves_the_related_rows_of_a_failed_insert(framework, database):
    snippet = symfony_snippet("duplicate_key_error")
    fails = "$entityManager->persist(new User(1, 'a')); throw new \\Exception('Failed'); //"

    def steps(worker):
        worker.lab.sql("CREATE TABLE tag (name VARCHAR(20) PRIMARY KEY)")
        with pytest.raises(CodeError, match="Failed"):
            worker.call("create_tag", snippet.replace("// Only one", fails), "php")
        with suppress(CodeError):
            worker.call("create_tag", "$entityManager->flush(); return [];", "php")
        assert not worker.lab.sql("SELECT * FROM users")

    run(steps, "unique_constraint", framework, database)


@on(["symfony"], ["mysql", "postgresql"])
def test_doctrine_continues_with_a_row_that_is_newer_than_its_snapshot(framework, database):
    snippet = symfony_snippet("duplicate_key_error")

    def steps(worker):
        def lose_and_continue():
            assert not worker.sql("SELECT * FROM tag")
            worker.lab.sql("INSERT INTO tag VALUES ('php')")
            assert worker.call("create_tag", snippet, "php") == ["php", False]
            assert worker.call("create_tag", snippet, "sql") == ["sql", True]

        worker.lab.sql("CREATE TABLE tag (name VARCHAR(20) PRIMARY KEY)")
        worker.transaction(lose_and_continue)
        assert worker.lab.value("SELECT COUNT(*) FROM tag") == 2

    run(steps, "unique_constraint", framework, database)


@on(["symfony"])
def test_doctrine_reports_only_a_conflict_on_the_email_as_taken(framework, database):
    snippet = symfony_snippet("duplicate_key_error", 1)

    def steps(worker):
        assert [worker.call("sign_up", snippet, key, "a") for key in (1, 2)] == [None, 422]
        with pytest.raises(CodeError, match="UniqueConstraintViolation"):
            worker.call("sign_up", snippet, 1, "b")

    run(steps, "unique_constraint", framework, database)


@on(["symfony"], ["mysql"])
def test_messenger_sends_after_the_commit(framework, database):
    def steps(worker):
        seen = worker.call("receipts", symfony_snippet("job_before_commit"))
        assert seen == [[False, 1], [False, 2]]

    run(steps, "unique_constraint", framework, database)


@each_language
def test_an_item_without_an_id_is_refused(language):
    def steps(worker):
        with pytest.raises(CodeError, match="no SKU"):
            worker.call("import_product", worker.db, "", "Lamp")

    run(steps, "unique_constraint/upsert", language)


@each_language
def test_a_vote_can_change_but_never_counts_more_than_once(language):
    def steps(worker):
        worker.lab.sql("INSERT INTO posts (id, like_count) VALUES (1, 10)")
        for value in (1, 1, -1, -1, 0, 0):
            worker.call("set_vote", worker.db, 1, 7, value)
            assert worker.lab.value("SELECT like_count FROM posts") == 10 + value
        with pytest.raises(CodeError, match="must be 1"):
            worker.call("set_vote", worker.db, 1, 7, 5)

    run(steps, "unique_constraint/vote", language)


@on(["laravel"], ["mysql"])
def test_a_soft_deleted_row_gets_the_newer_version_and_stays_deleted(framework, database):
    def steps(worker):
        worker.lab.sql("INSERT INTO shipments VALUES ('a', '2026-01-01', 'packed', 1)")
        assert worker.call("apply_if_newer", "a", "sent", 2)
        assert worker.lab.sql("SELECT state, deleted_at IS NULL FROM shipments") == [("sent", 0)]

    edit = "state TEXT", "deleted_at TIMESTAMP NULL, state TEXT"
    run(steps, "versioned_update", framework, database, edit)


@on(["django"], ["postgresql"])
def test_a_null_status_does_not_count_as_a_later_one(framework, database):
    def steps(worker):
        worker.lab.sql("INSERT INTO orders VALUES (1, 'new'), (2, NULL)")
        assert worker.call("advance_status", 1, "paid") == "paid"
        with pytest.raises(CodeError, match="has no status"):
            worker.call("advance_status", 2, "paid")

    run(steps, "state_transition/forward_only", framework, database, ("=20", "=20, null=True"))
