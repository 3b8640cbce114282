"""File, Redis and rebuild patterns raise an error and keep the old data when a write fails."""

import pytest

from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.catalogue import requirements, scenario
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

pytestmark = pytest.mark.parametrize(
    "language", [pytest.param(name, marks=requirements(name, "")) for name in ("python", "php")]
)


def run(pattern, language, worker, database="", **options):
    with Lab(
        pattern, Case("failure", worker, lambda lab: "", workers="A", **options), language, database
    ) as lab:
        lab.run()


def test_both_file_patterns_replace_files_with_the_same_code(language):
    function = render("atomic_rename", language).source.split("\n\n", 1)[1]
    assert function in render("locked_file_update", language).source


def test_failed_rename_removes_the_temporary_file(language):
    def replace_directory(worker):
        path = worker.lab.folder / "directory"
        path.mkdir()
        with pytest.raises(CodeError, match="Is a directory"):
            worker.call("replace_file", path, "text")
        assert list(worker.lab.folder.iterdir()) == [path]

    run("atomic_rename", language, replace_directory)


def test_damaged_file_is_kept_and_its_lock_is_released(language):
    def credit(worker):
        path = worker.lab.folder / "account.json"
        path.write_text('{"balance": 5')
        with pytest.raises(CodeError, match=r"(?i)json"):
            worker.call("add_credit", path, "op", 10)
        assert path.read_text() == '{"balance": 5'
        assert worker.call("update_file", path, lambda text: text + "}")

    run("locked_file_update", language, credit)


def test_empty_build_is_not_published(language):
    def rebuild(worker):
        with pytest.raises(CodeError, match="is empty"):
            worker.call("rebuild_prices", worker.db, lambda: [])
        assert len(worker.call("read_prices", worker.db)) == 2

    run("atomic_swap", language, rebuild, "sqlite", setup=scenario("atomic_swap")["setup"])


@pytest.mark.parametrize(
    "pattern, variant, key, function, arguments",
    [
        ("partial_update", "hash", "answers:1", "save_answer_in_hash", [1, "city", "Porto"]),
        ("redis_script", "", "balance:{1}", "change_balance", [1, "op", 10]),
        ("redis_compare_and_set", "", "cart:{1}", "update_cart", [1, "op", lambda cart: "new"]),
        ("rate_limiter", "redis", "rate:api", "throttle", ["api"]),
    ],
)
def test_redis_error_is_not_mistaken_for_a_result(
    language, pattern, variant, key, function, arguments
):
    def write(worker):
        worker.lab.redis.rpush(key, "a list")
        with pytest.raises(CodeError, match=r"WRONGTYPE|must be a hash"):
            worker.call(function, worker.redis, *arguments)
        assert worker.lab.redis.keys("*") == [key]

    run(pattern, language, write, "sqlite", variant=variant)


@pytest.mark.parametrize("id_covers_text", [True, False])
def test_second_edit_from_one_form_needs_its_own_operation_id(language, id_covers_text):
    """The advice for two editors in Redis. The form's token alone reports a lost edit as saved."""

    def edit(worker):
        def submit(token, text):
            def change(current):
                return text if current is None else None  # The forms showed an empty record.

            operation_id = f"{token}:{text}" if id_covers_text else token
            return worker.call("update_cart", worker.redis, 1, operation_id, change)

        assert submit("form 1", "first") and submit("form 1", "first")
        assert not submit("form 2", "rival")
        assert submit("form 1", "corrected") is not id_covers_text
        assert worker.lab.redis.hget("cart:{1}", "value") == "first"

    run("redis_compare_and_set", language, edit)
