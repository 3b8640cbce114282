"""The prediction widget, and its static output in a saved notebook."""

import ast
from pathlib import Path

import pytest

import labkit
from labkit.predicting import predict

VIEW = "application/vnd.jupyter.widget-view+json"


@pytest.fixture
def question():
    return predict("What is left of <100>?", [40, 70], answer=lambda: 40)


def test_a_prediction_is_stored_with_its_choices_and_the_answer_folded(question):
    bundle = question._repr_mimebundle_()
    folded = "<details><summary>Show the answer</summary><p>Answer: 40.</p></details>"
    assert folded in bundle["text/html"]
    assert VIEW in bundle
    assert bundle["text/plain"] == "prediction: What is left of <100>? (40 | 70)"
    assert "What is left of &lt;100&gt;?" in bundle["text/html"]
    assert "<li>40</li><li>70</li>" in bundle["text/html"]


def test_the_plain_text_of_a_long_question_is_short():
    widget = predict("Why? " * 50, [1, 2], answer=1)
    assert len(widget._repr_mimebundle_()["text/plain"]) == 110


def test_submitting_a_choice_shows_feedback(question):
    _, choices, button, verdict = question.children
    assert button.disabled and choices.value is None and verdict.value == ""
    choices.value = "70"
    assert not button.disabled
    button.click()
    assert "✗ Not quite:</strong> Answer: 40." in verdict.value
    assert button.disabled and choices.disabled


def test_an_error_while_computing_the_answer_is_shown_in_the_widget():
    widget = predict("Well?", [1, 2], answer=lambda: 1 / 0)
    assert "Show the answer" not in widget._repr_mimebundle_()["text/html"]
    _, choices, button, verdict = widget.children
    choices.value = "1"
    button.click()
    assert "ZeroDivisionError" in verdict.value and not button.disabled


def test_labkit_uses_no_widget_api_that_breaks_nbval():
    for module in Path(labkit.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(module.read_text("utf-8"))):
            name = getattr(node, "attr", getattr(node, "id", ""))
            assert name not in {"Output", "interact", "interactive_output", "clear_output"}
