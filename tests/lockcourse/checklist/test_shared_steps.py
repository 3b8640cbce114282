"""A result gets one step of each topic in `view/steps`."""

import pytest

from lockcourse.checklist.view.shared_steps import ShownCode, shared_steps


@pytest.mark.parametrize("framework, call", [("laravel", "lockForUpdate()"), ("php", "FOR UPDATE")])
def test_a_result_gets_the_first_entry_that_applies(framework, call):
    facts = {"stack_framework": framework, "stack_database": "mysql"}
    steps = shared_steps(facts, [ShownCode("no_overlap", "")])
    [step] = [one.text for one in steps if "rows that will change" in one.text]
    assert call in step
