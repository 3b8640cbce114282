"""A prediction question. Its answer comes from running the scenario during the build."""

from lockcourse import questions
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.book.widgets.assets import shared_and
from locklab.drawing.svg import escape
from locklab.engine.model.errors import LabkitError


def predict(place: Place, question: str) -> Widget:
    """Render the question with this key in `lockcourse.questions`.

    Browsers save the key and the chosen value, so a choice can be reworded or moved.
    """
    known = questions.find(question)
    if not known:
        raise LabkitError(
            f"{place.chapter} asks the unknown question {question!r}. Add it to "
            "lockcourse/questions, because the website shows only the questions there."
        )
    right = known.right_choice()
    choices = "".join(_choice(choice, choice is right) for choice in known.choices)
    html = (
        f'<lab-prediction class="widget card" data-key="{escape(question)}"><form>'
        f"<fieldset><legend><b>Predict.</b> {escape(known.text)}</legend>{choices}</fieldset>"
        '<p class="row"><button class="primary">Check my answer</button>'
        '<span class="note">The first answer counts.</span></p></form>'
        '<p class="result" role="status" tabindex="-1"></p>'
        "<noscript><details><summary>Show the answer</summary>"
        f"<p><b>{escape(right.text)}</b><br>{escape(right.explanation)}</p></details></noscript>"
        "</lab-prediction>"
    )
    return Widget(html, shared_and("prediction.js"))


def _choice(choice: questions.Choice, is_right: bool) -> str:
    return (
        f'<div class="choice{" right" if is_right else ""}"><label>'
        f'<input type="radio" name="choice" value="{escape(choice.value)}" required>'
        f"<span>{escape(choice.text)}</span></label>"
        f'<p class="feedback" hidden><b>{"✓ Right." if is_right else "✗ Wrong."}</b> '
        f"{escape(choice.explanation)}</p></div>"
    )
