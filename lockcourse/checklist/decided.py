"""The entry point: answers in, a decision out."""

from functools import cached_property

from lockcompat.checklist.result import ReleasedDecision
from lockcourse.checklist.evidence import Evidence, gather
from lockcourse.checklist.model.schema import Answers


class Decision(ReleasedDecision):
    """A recommendation. Print it for the one-screen result; see `Advice` for its parts."""

    def __repr__(self) -> str:
        return f"<Decision {self.design}{self.mode and ' ' + self.mode}, rule {self.rule}>"

    @cached_property
    def evidence(self) -> Evidence:
        """The bug and its fix, run through the model checker on first use."""
        return gather(self)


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
