"""The advice on emailed links and on login attempts."""

from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view


def test_every_fix_for_a_link_consumes_it_on_a_post() -> None:
    views = [
        result_view(answers)
        for answers in paths("single_use_code")
        if "redis_value" not in answers.values()
    ]  # That code is typed.
    assert len({view["lead"]["title"] for view in views}) >= 3
    for view in views:
        assert sum("emailed link on a POST" in step for step in view["steps"]) == 1


def test_only_symfony_is_told_to_give_its_login_throttling_a_lock() -> None:
    for framework in "symfony", "laravel":
        answers = {
            "recipe": "attempt_limit_bypassed",
            "attempt_limit_bypassed.limit": "period",
            "attempt_limit_bypassed.counting": "read_first",
            "stack_framework": framework,
        }
        steps = result_view(answers)["lead"]["steps"]
        assert any("`lock_factory`" in step for step in steps) == (framework == "symfony")
