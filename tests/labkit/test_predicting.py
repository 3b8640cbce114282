"""Prediction questions and their feedback, without a browser."""

import pytest

from labkit.predicting import Prediction, predict
from lockcourse import questions
from lockcourse.workbook.files import MODE_VARIABLE, RECORD
from locklab.engine.model.errors import LabkitError


def test_the_answer_is_computed_lazily_and_only_once():
    runs = []
    prediction = Prediction("How many?", [2, 4, 6], lambda: runs.append("run") or 4)
    assert prediction.verdict == "" and not runs
    assert prediction.right == "4" and prediction.verdict == ""
    prediction.choose("2")
    assert runs == ["run"] and prediction.missed
    assert prediction.verdict == "Not quite.\nAnswer: 4."


def test_the_first_answer_counts():
    prediction = Prediction("How many?", [2, 4], 4)
    prediction.choose("4")
    prediction.choose("2")
    assert prediction.verdict == "Correct." and not prediction.missed


def test_the_first_answer_survives_a_restart_but_stays_out_of_saved_outputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    (tmp_path / RECORD).touch()
    first, other_copy = predict("01-crash"), predict("01-crash")
    unanswered = first._repr_mimebundle_()["text/html"]
    for index, widget in enumerate((first, other_copy)):
        _, choices, button, _ = widget.children
        choices.index = index
        button.click()
    for widget in (other_copy, predict("01-crash")):
        _, choices, button, verdict = widget.children
        assert choices.index == 0 and choices.disabled and button.disabled
        assert verdict.value == first.children[-1].value != ""
        assert widget._repr_mimebundle_()["text/html"] == unanswered
    monkeypatch.setenv(MODE_VARIABLE, "update")
    assert predict("01-crash").children[1].value is None


def test_an_answer_survives_a_rewording_of_its_choice(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    (tmp_path / RECORD).touch()
    _, choices, button, _ = predict("01-crash").children
    choices.index = 1
    button.click()
    question = questions.find("01-crash")
    reworded = [choice._replace(text=f"Now: {choice.text}") for choice in question.choices]
    monkeypatch.setattr(questions, "find", lambda _: question._replace(choices=reworded[::-1]))
    assert predict("01-crash").children[1].value == reworded[1].text


def test_choices_can_have_custom_labels():
    prediction = Prediction("How many?", {2: "two", 4: "four"}, 4)
    prediction.choose("two")
    assert prediction.verdict == "Not quite.\nAnswer: four."


def test_an_answer_outside_the_choices_is_an_error():
    prediction = Prediction("How many?", [2, 4], lambda: 5)
    with pytest.raises(LabkitError, match="The answer is 5, which is none of the choices: 2, 4"):
        prediction.choose("2")
    assert prediction.verdict == ""


@pytest.mark.parametrize("choices", [[], [1], [1, "1"]])
def test_a_question_needs_two_distinct_choices(choices):
    with pytest.raises(LabkitError, match="two or more different choices"):
        Prediction("How many?", choices, 1)


def test_a_wrong_choice_gets_its_own_explanation_and_that_of_the_answer():
    prediction = Prediction("How many?", [2, 4, 6], 4, {"2": "Low.", "4": "Even.", "6": "High."})
    prediction.choose("6")
    assert prediction.verdict == "Not quite. High.\nAnswer: 4. Even."
