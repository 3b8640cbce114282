"""A record's layout: context, decision and consequences, then the steps and code in one fold."""

import re

import pytest
from markdown_it import MarkdownIt

from lockcourse.checklist import Decision, decide, record
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.shared_texts import shared_text
from lockcourse.checklist.view.document import CLOSING_FIELDS, COMMENT
from lockcourse.checklist.view.markdown import first_screen, plan
from lockcourse.checklist.view.strings import strings
from lockcourse.checklist.view.text import complete_code_text
from lockcourse.publish.book.outputs import _output
from tests.lockcourse.checklist.recipes.paths import paths

STACK = {"stack_framework": "laravel", "stack_database": "mysql", "stack_redis": "yes"}
CLAIM = STACK | {"recipe": "first_to_accept", "first_to_accept.limit": "no"}
FOLD = f"<details>\n<summary>{strings()['fold']}</summary>\n\n"
MANUAL = strings()["manual"]
each_form = pytest.mark.parametrize("form", ["pr", "adr"])


def rendered(decision: Decision, form: str = "adr") -> str:
    """A record without the comment from which it is reopened."""
    return COMMENT.sub("", record(decision, form=form).markdown).removesuffix("\n\n")


def section(text: str, heading: str) -> str:
    return re.split(r"\n## |\n<details>", text.split(f"\n## {heading}\n\n")[1])[0]


@each_form
def test_the_cause_is_context_and_the_decision_opens_with_the_change(form: str) -> None:
    decision = decide(CLAIM)
    text, lead = record(decision, form=form).markdown, decision.view["lead"]
    assert re.findall(r"^## (.*)", text, re.M)[:3] == ["Context", "Decision", "Consequences"]
    assert lead["cause"] in section(text, "Context") and text.count(lead["cause"]) == 1
    assert section(text, "Decision").startswith(f"{lead['summary']}\n\n**A Redis lock is not")


def test_why_a_pattern_works_is_not_presented_as_the_problem() -> None:
    decision = decide({"problem": "oversell", "writes": "database"})
    text, why = record(decision, form="pr").markdown, decision.view["parts"][0]["why"]
    assert f"\n\n**Why:** {why}\n" in section(text, "Decision") and text.count(why) == 1


@each_form
def test_warnings_and_the_teams_own_words_are_not_folded(form: str) -> None:
    decision = decide(CLAIM)
    decision.view["warnings"].append("A retry can apply the change twice.")
    own = {key: f"Our {key}".replace("_", " ") for key in ("invariant", "writers", *CLOSING_FIELDS)}
    del own["chosen"]
    text = record(decision, form=form, chosen="D02", page="decide.html", **own).markdown
    shown, rest = text.split(FOLD)
    for words in ("**Warning:** A retry", "**Chosen instead:**", *own.values()):
        assert words in shown
    assert "\n\n[Checklist answers](" in rest.split("</details>")[1]


def test_a_frameworks_feature_is_saved_with_its_condition_beside_the_listing() -> None:
    decision = next(
        one
        for one in map(decide, paths("jobs_out_of_order"))
        if "Bus::chain()" in one.view["lead"]["summary"]
    )
    for text in rendered(decision, "pr"), complete_code_text(decision.view):
        condition = text.index("If one request creates all the jobs")
        assert condition < text.index("Bus::chain([") < text.index("function enqueueJob")


def test_the_plan_is_the_full_record_without_the_fold() -> None:
    decision = decide(CLAIM)
    full = rendered(decision).split("---\n\n", 1)[1]
    unfolded = full.replace(FOLD, "## How to apply it\n\n").replace("\n</details>\n", "")
    assert plan(decision.view, {}, decision.answered) == unfolded
    assert "**Tempting, but wrong:**" in section(full.split(FOLD)[0], "Alternatives")


@each_form
def test_a_pull_requests_test_is_a_sentence_and_its_command_is_folded(form: str) -> None:
    decision = next(
        one for one in map(decide, paths("last_item_oversold")) if one.view["pull_request"]
    )
    change = decision.view["pull_request"]
    shown, folded = record(decision, form=form).markdown.split(FOLD)
    assert f"Exactly one must succeed. {shared_text('force_the_race')}\n" in shown
    assert "locklab explore" not in shown
    assert folded.count(f"**Verify:** {change['verify']} `{change['command']}`") == 1
    assert "example application" in change["verify"]
    assert "example application:**\n\n```diff" in folded


@each_form
def test_a_record_says_whose_manual_it_cites(form: str) -> None:
    decision = decide(CLAIM)
    decision.view["lead"]["steps"].append("See `docs/library-notes.md`.")
    assert rendered(decision, form).endswith(f"</details>\n\n{MANUAL}\n")
    assert plan(decision.view, {}, []).endswith(f"{MANUAL}\n")


def test_other_peoples_docs_are_not_called_ours() -> None:
    decision = decide(CLAIM)
    decision.view["lead"]["steps"] = ["See https://example.test/docs/locks."]
    assert MANUAL not in record(decision, form="pr", writers="See docs/couriers.md").markdown


def test_assumptions_are_a_list() -> None:
    decision = decide(CLAIM)
    [assumption] = (one["text"] for one in decision.view["assumptions"])
    for text in first_screen(decision.view), record(decision, form="pr").markdown:
        assert f"**This advice assumes:**\n\n- {assumption}\n" in text
    assert f"This advice assumes:\n - {assumption}" in decision.first_screen
    decision.view["assumptions"].clear()
    assert "assumes:" not in first_screen(decision.view) + decision.first_screen


def test_a_result_shows_its_code() -> None:
    text = first_screen(decide(CLAIM).view, has_lock=True)
    assert "function claimItem(" in text and "<details>" not in text


def test_the_verdict_on_the_lock_comes_before_the_code() -> None:
    decision = decide(next(paths("last_item_oversold")))
    for text in first_screen(decision.view), decision.first_screen:
        assert text.index("A Redis lock is not needed") < text.index("lockForUpdate()->")


@each_form
def test_the_fold_renders_in_commonmark_and_on_the_website(form: str) -> None:
    text = record(decide(CLAIM), form=form)._repr_markdown_()
    for html in MarkdownIt().render(text), _output({"data": {"text/markdown": text}}):
        shown, folded, after = re.split("</?details>", html)
        assert "<strong>Test:</strong>" in shown and "<pre" not in shown + after
        assert "<li>" in folded and "<pre" in folded and "```" not in folded


@pytest.mark.slow
@pytest.mark.parametrize("pattern", catalogue().patterns)
def test_every_route_has_a_result_and_a_record(pattern):
    for use in catalogue().uses["main"]:
        if use.pattern == pattern:
            decision = decide({key: values[-1] for key, values in use.when.items()})
            for text in (str(decision), record(decision).markdown):
                assert decision.title in text
                assert ("Warning:" in text) == bool(decision.recommendation.unmet_needs)
