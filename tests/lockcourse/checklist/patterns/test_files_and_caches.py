"""Inputs that the file and cache patterns must handle without corrupting data."""

import subprocess
from types import SimpleNamespace

import pytest

from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.catalogue import stack_parameters
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.php_stacks import current_php


def run(pattern, work, language, database, **options):
    case = Case("steps", work, lambda lab: "", workers="A", **options)
    with Lab(pattern, case, language, database) as lab:
        lab.run()


def run_php(pattern, statements):
    """Return the output of statements that need real PHP objects, run in a namespace."""
    source = render(pattern, "php", "sqlite").source.replace("<?php", "namespace App;", 1)
    command = [current_php(), "-r", source + statements]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


@pytest.mark.parametrize("language, database", stack_parameters("atomic_rename"))
@pytest.mark.parametrize("pattern", ["atomic_rename", "locked_file_update"])
def test_write_through_a_symbolic_link_reaches_its_target(pattern, language, database):
    def work(worker):
        target, link = worker.lab.folder / "shared", worker.lab.folder / "release"
        target.write_text("old", encoding="utf-8")
        link.symlink_to(target)
        if pattern == "atomic_rename":
            worker.call("replace_file", str(link), "new")
        else:
            worker.call("update_file", str(link), lambda text: "new")
            assert target.with_suffix(".lock").exists()
        assert target.read_text(encoding="utf-8") == "new"

    run(pattern, work, language, database)


@pytest.mark.needs("current-php", "redis")
@pytest.mark.parametrize("pattern", ["single_flight", "versioned_cache_key"])
@pytest.mark.parametrize("value", [None, [1]])
def test_php_does_not_cache_null_or_an_array_as_text(pattern, value):
    def work(worker):
        call = ["get_or_compute", worker.redis, "page"]
        if pattern == "versioned_cache_key":
            worker.sql("INSERT INTO articles (id, title) VALUES (1, 'News')")
            call = ["article_page", worker.db, worker.redis, 1]
        with pytest.raises(CodeError, match="TypeError"):
            worker.call(*call, lambda *arguments: value)
        assert worker.lab.redis.keys() == []

    run(pattern, work, "php", "sqlite")


@pytest.mark.parametrize("language, database", stack_parameters("atomic_rename"))
def test_false_from_a_failed_encoder_does_not_empty_the_file(language, database):
    def work(worker):
        path = worker.lab.folder / "settings.json"
        path.write_text("old", encoding="utf-8")
        with pytest.raises(CodeError):
            worker.call("replace_file", path, False)
        with pytest.raises(CodeError):
            worker.call("update_file", path, lambda text: False)
        assert path.read_text(encoding="utf-8") == "old"

    run("locked_file_update", work, language, database)


@pytest.mark.needs("current-php")
def test_php_callback_can_return_the_document_that_it_received():
    output = run_php(
        "conditional_write",
        """$store = new class {
            function get() { return ['{"count":1,"tags":[],"options":{}}', 'etag']; }
            function put($key, $body) { echo $body; return 200; }
        };
        updateDocument($store, 'key', null, function ($document) {
            $document->count++;
            return $document;
        });""",
    )
    assert output == '{"count":2,"tags":[],"options":{}}'


@pytest.mark.parametrize("language, database", stack_parameters("conditional_write"))
def test_document_must_be_a_json_object_before_and_after_the_change(language, database):
    def work(worker):
        for stored, changed in [
            ('["a"]', {"0": "a"}),
            ("[]", {"0": "a"}),
            ("{}", ["a"]),
            ("{}", False),
        ]:
            store = SimpleNamespace(get=lambda key, body=stored: (body, "etag"), put=lambda *_: 200)
            with pytest.raises(CodeError, match="JSON object"):
                worker.call("update_document", store, "key", None, lambda _, new=changed: new)

    run("conditional_write", work, language, database)


@pytest.mark.parametrize("language, database", stack_parameters("locked_refresh"))
def test_refresh_token_is_not_spent_on_a_table_that_cannot_take_its_successor(language, database):
    tables = [
        ("BIGINT", ["NULL"], "Unix time"),
        ("TIMESTAMP", ["NULL"], "Unix time"),
        ("BIGINT", ["0", "0"], "exactly one row"),  # One of the two is soft-deleted.
    ]
    if language == "django":  # Its model has a DateTimeField.
        tables = [
            ("BIGINT", ["0"], "TypeError|AttributeError"),
            ("TIMESTAMP", ["NULL", "NULL"], "more than one"),
        ]

    def work(worker):
        for expiry_type, expiries, message in tables:
            worker.lab.sql("DROP TABLE oauth_tokens")
            worker.lab.sql(
                "CREATE TABLE oauth_tokens (account_id BIGINT, access_token TEXT,"
                f" refresh_token TEXT, expires_at {expiry_type} NULL)"
            )
            for expiry in expiries:
                worker.lab.sql(f"INSERT INTO oauth_tokens VALUES (1, 'old', 'refresh', {expiry})")
            with pytest.raises(CodeError, match=message):
                worker.call("get_access_token", worker.db, 1, worker.lab.effects.append)
            assert not worker.lab.effects

    run("locked_refresh", work, language, database)


@pytest.mark.parametrize("language, database", stack_parameters("locked_refresh"))
def test_error_response_does_not_replace_the_tokens(language, database):
    def work(worker):
        expiry = "NULL" if language == "django" else 0
        worker.sql(f"INSERT INTO oauth_tokens VALUES (1, 'old', 'refresh', {expiry})")
        before = worker.sql("SELECT * FROM oauth_tokens")
        for response in ({"error": "invalid_grant"}, {"access_token": ""}, None):
            with pytest.raises(CodeError, match="no access token"):
                worker.call("get_access_token", worker.db, 1, lambda _, reply=response: reply)
        assert worker.sql("SELECT * FROM oauth_tokens") == before

    run("locked_refresh", work, language, database)


@pytest.mark.needs("current-php")
@pytest.mark.parametrize("to_object", [r"new \ArrayObject", "(object) "])
def test_tokens_are_saved_from_a_response_that_is_an_object(to_object):
    """Laravel's HTTP response acts as an array, and `json_decode()` returns a plain object."""
    output = run_php(
        "locked_refresh",
        f"""$db = new \\PDO('sqlite::memory:');
        $db->exec("{render("locked_refresh", "php", "sqlite").schema}");
        $db->exec("INSERT INTO oauth_tokens VALUES (1, 'old', 'spent', 0)");
        $response = {to_object}(['access_token' => 'new', 'refresh_token' => 'rotated']);
        getAccessToken($db, 1, fn () => $response);
        echo $db->query('SELECT refresh_token FROM oauth_tokens')->fetchColumn();""",
    )
    assert output == "rotated"


@pytest.mark.parametrize("language, database", stack_parameters("state_transition/fan_in"))
def test_last_part_of_an_upload_queues_one_assembly_job(language, database):
    def work(worker):
        jobs = []

        def request_assembly():
            worker.call("add_to_outbox", worker.db, "assemble 7")

        def queue(key, payload):
            jobs.append(payload)
            return True

        worker.call("create_batch", worker.db, 7, [1, 2])
        for part, expected in [(1, []), (1, []), (2, ["assemble 7"]), (2, ["assemble 7"])]:
            worker.call("finish_item", worker.db, 7, part, request_assembly)
            worker.call("relay_outbox", worker.db, queue)
            assert jobs == expected

    run("state_transition/fan_in", work, language, database, companions=["transactional_outbox"])
