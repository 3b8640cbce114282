"""The entry point: answers in, a decision out."""

from lockcompat.checklist.result import Decision
from lockcourse.checklist.model.schema import Answers


def decide(answers: Answers, *, lang: str = "en") -> Decision:
    """Recommend the simplest pattern whose preconditions hold.

    Args:
        answers: facts from questions.toml, answers of models 2 and 3, or both. The result is
            provisional while a missing answer could change it.
        lang: the language of the texts; only "en" exists.

    Raises:
        AnswerError: an answer is invalid.
    """
    return Decision.of(answers, lang=lang)
