"""The predictions in readers' earlier notebooks can still be answered."""

import pytest

from labkit.questions import asked, every


@pytest.mark.slow
@pytest.mark.parametrize("text", [text for _, text, _ in every()])
def test_the_answer_is_one_of_the_choices(text):
    choices, answer = asked(text)
    assert answer() in choices
