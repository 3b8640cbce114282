"""Code and advice that name one of Laravel's locks must link to `protectRedisLocks()`."""

import re

import pytest

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.pull_requests import pull_requests
from lockcourse.checklist.shared_texts import shared_text
from lockcourse.checklist.view.lead import listings
from lockcourse.checklist.view.strings import strings
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_text, result_view

# A job that says "Never ShouldBeUnique" takes no lock, and "Keep `->block()`" adds none.
LOCKS = re.compile(
    r"Cache::lock|(?<!Keep `)->block\(|[Ww]ithoutOverlapping|onOneServer|(?<!Never )ShouldBeUnique"
)


def names_a_lock(*texts):
    return bool(LOCKS.search(str(texts)))


def test_patterns_declare_their_locks():
    for key in catalogue().patterns_and_variants:
        text = load_text(key)
        for variant in text.variants:
            source = render(key, "laravel", next(iter(text.databases), ""), variant).source
            if not re.search(strings()["laravel_locks"]["matches"], source):
                assert not names_a_lock(source, text.summary, text.steps), key
                in_equivalent = names_a_lock(text.equivalents.get("laravel"))
                assert text.equivalent_takes_laravel_lock == in_equivalent, key


def test_the_locks_of_snippets_are_recognized():
    for recipe in catalogue().recipes.values():
        for snippet in (one for fix in recipe.fixes for one in fix.snippets):
            match = re.search(strings()["laravel_locks"]["matches"], snippet.source)
            assert bool(match) == names_a_lock(snippet.source), recipe.id


@pytest.mark.slow
@pytest.mark.usefixtures("cached_listings")
def test_results_have_one_step_where_they_name_a_lock():
    step = strings()["laravel_locks"]["text"]
    for path in (path for recipe in catalogue().recipes for path in paths(recipe)):
        view = result_view(path)
        text = result_text(view)
        if re.search(
            r"Cache::lock\(|WithoutOverlapping|onOneServer\(", text.split("Tempting, ")[0]
        ):
            assert "library-notes.md#laravel-locks" in text, path
        lead, parts = view["lead"], listings(view)
        source = "".join(part["code"]["source"] for part in parts)
        on_first_screen = names_a_lock(lead["summary"], lead["code"], lead["steps"], source)
        in_details = names_a_lock(view["steps"], [part["equivalent"] for part in parts])
        if change := view["pull_request"]:  # Only those that need Redis give a worker a lock.
            on_first_screen = in_details = pull_requests()[change["id"]].redis
        assert lead["steps"].count(step) == on_first_screen, path
        assert view["steps"].count(step) == (on_first_screen or in_details), path


@pytest.mark.slow
@pytest.mark.usefixtures("cached_listings")
@pytest.mark.parametrize("framework", ["laravel", "symfony", "django"])
def test_a_lock_that_lasts_for_minutes_says_what_can_strand_it(framework):
    minutes = re.compile(
        r"Cache::lock\(.*, \d{3}|expireAfter\(\d{3}|withoutOverlapping\(\d|TTL_SECONDS = \d{3}"
    )
    jobs = [
        one
        for recipe in catalogue().recipes.values()
        if recipe.group == "jobs"
        for one in paths(recipe.id)
    ]
    leads = [result_view(path | {"stack_framework": framework})["lead"] for path in jobs]
    long = [
        one for one in leads if minutes.search(str(one["code"])) and one["lock"]["verdict"] == "fix"
    ]
    assert long
    for lead in long:
        assert shared_text("stranded_lock") in str(lead["steps"]), lead["title"]
