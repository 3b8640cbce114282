"""A step leaves the first screen only if a comment in its code says the same."""

import re

import pytest

from lockcourse.checklist.code.texts import Conditional
from lockcourse.checklist.pull_requests import pull_requests
from lockcourse.checklist.shared_texts import expand_comments, shared_text
from lockcourse.checklist.view.lead import step_groups
from lockcourse.checklist.view.markdown import pull_request
from lockcourse.checklist.view.text import first_screen_text
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

COMMENTS = ["lock_parents", "once_here", "once_in_callback", "finished_later", "send_after_commit"]


def prose(code):
    return re.sub(r"\n\+? *(//|#|\*|--)? *", " ", code)


def shown_code(view):
    return prose("\n".join(block["source"] for block in view["lead"]["code"]))


def comment_faults(view):
    """test_every_result.py applies this to each result."""
    code = shown_code(view)
    for comment in map(shared_text, COMMENTS):
        if comment[:30] in code and comment not in code:
            yield f"A fix renames the comment {comment!r}."
    is_needed = any("deadlock on the foreign key. If" in step for step in view["steps"])
    has_step = any("deadlock on the foreign key. If" in step for step in view["lead"]["steps"])
    if is_needed and not has_step and code.count(shared_text("lock_parents")) != 1:
        yield "The first screen must warn of the foreign key once."


@pytest.mark.parametrize("prefix", ["        // ", "    # ", " * "])
def test_a_shared_comment_is_wrapped_at_its_indentation(prefix):
    lines = expand_comments(f"{prefix}{{{{lock_parents}}}}").splitlines()
    assert " ".join(line.removeprefix(prefix) for line in lines) == shared_text("lock_parents")
    assert all(line.startswith(prefix) and len(line) <= 96 for line in lines)


def test_only_code_on_the_first_screen_folds_a_step():
    step = Conditional("Lock the parent.", folded_by="can deadlock")
    assert step.is_folded([{"source": "// It can\n    // deadlock.", "copy": ""}])
    assert not step.is_folded([{"source": "run();", "copy": "// It can deadlock."}])
    assert not Conditional("Lock the parent.").is_folded([{"source": "run();"}])


@pytest.mark.parametrize("change", pull_requests().values(), ids=pull_requests())
def test_a_diff_has_the_same_words_as_the_shared_comments(change):
    for comment in map(shared_text, COMMENTS):
        assert (comment[:30] in prose(change.diff)) == (comment in prose(change.diff))
        assert comment[:30] not in prose(change.excerpt) or comment in prose(change.diff)


@pytest.mark.parametrize("framework", ["laravel", "symfony", "django", "php", "python", "other"])
def test_the_queue_says_where_the_numbers_of_an_existing_key_start(framework):
    answers = {"recipe": "jobs_out_of_order", "jobs_out_of_order.order": "numbered"}
    answers |= {"jobs_out_of_order.restart": "yes", "stack_framework": framework}
    view = result_view(answers | {"stack_database": "mysql", "stack_redis": "yes"})
    assert shared_text("existing_sequences") in shown_code(view)


@pytest.mark.parametrize("framework", ["laravel", "django"])
@pytest.mark.parametrize(
    "recipe, choice",
    [("lock_has_no_effect", "row"), ("replica_lag", "decision"), ("deadlock_found", "database")],
)
def test_a_row_lock_warns_of_the_foreign_key_and_of_sending(recipe, choice, framework):
    path = next(path for path in paths(recipe) if choice in path.values())
    view = result_view(path | {"stack_framework": framework, "stack_database": "mysql"})
    for comment in ("lock_parents", "send_after_commit"):
        assert shared_text(comment) in shown_code(view)


def test_one_time_steps_have_their_own_heading():
    view = result_view(next(iter(paths("half_saved_order"))))
    view["lead"]["steps"] = ["Before you deploy, stop the workers.", "Schedule it."]
    assert step_groups(view["lead"]) == (["Schedule it."], ["Stop the workers."])
    assert "Before you deploy: Stop the workers." in first_screen_text(view)
    assert "**Before you deploy:** Stop the workers." in pull_request(view, {}, "")
