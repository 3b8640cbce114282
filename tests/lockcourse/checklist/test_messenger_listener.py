"""A result that asks for the Messenger listener prints it, once."""

import pytest

from lockcourse.checklist.decision import decide
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.records import record
from lockcourse.checklist.view.shared_steps import STEPS
from lockcourse.checklist.view.text import complete_code_text, first_screen_text
from lockcourse.command.commands import main
from tests.lockcourse.checklist.recipes.paths import paths

LISTENER = (STEPS / "CloseLostTransaction.php").read_text("utf-8")
#: Their results have a snippet, or a listing with a companion.
WITH_THE_LISTENER = ("half_saved_order", "remote_call_unknown")


@pytest.mark.slow
@pytest.mark.parametrize("recipe", catalogue().recipes)
def test_the_complete_code_has_it_if_the_first_screen_names_it(recipe: str) -> None:
    counts = []
    for path in paths(recipe):
        decision = decide(path | {"stack_framework": "symfony", "stack_database": "mysql"})
        screen = first_screen_text(decision.view)
        counts.append(screen.count("CloseLostTransaction"))
        for text in complete_code_text(decision.view), record(decision, form="adr").markdown:
            assert text.count(LISTENER) == counts[-1] <= 1, path
    assert any(counts) or recipe not in WITH_THE_LISTENER


@pytest.mark.parametrize("database, count", [("mysql", 1), ("mariadb", 1), ("postgresql", 0)])
def test_a_pattern_prints_it_too(
    database: str, count: int, capsys: pytest.CaptureFixture[str]
) -> None:
    main(["decide", "idempotent_consumer", "--framework", "symfony", "--database", database])
    assert capsys.readouterr().out.count(LISTENER) == count
