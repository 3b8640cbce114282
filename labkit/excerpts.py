"""Chapter 10c's excerpts of the checklist's advice and of its record.

They leave out the steps and the warnings, so they are for teaching. To act on a decision, display
the decision itself, or its `record()`.
"""

from dataclasses import dataclass

from lockcourse.checklist.decision import Decision
from lockcourse.checklist.view.markdown import escape, fenced, in_notebook, join_blocks
from lockcourse.checklist.view.strings import strings


@dataclass(frozen=True, repr=False)
class Excerpt:
    """Markdown that a notebook displays as a quotation."""

    markdown: str

    def __repr__(self) -> str:
        return self.markdown

    def _repr_markdown_(self) -> str:
        return in_notebook(self.markdown)


def advice_excerpt(decision: Decision) -> Excerpt:
    """Show the design, its SQL and the verdict on the lock."""
    lead = decision.view["lead"]
    verdict = "**{headline}** {existing}".format(**lead["lock"])
    blocks = [f"**{lead['title']}**", lead["summary"], fenced("sql", lead["idea"]), verdict]
    return Excerpt(join_blocks(blocks))


def record_excerpt(decision: Decision, *, name: str, invariant: str, writers: str) -> Excerpt:
    """Show what a reviewer checks first. The arguments are those of `record()`."""
    view = decision.view
    lead, labels = view["lead"], strings()["labels"]
    fields = {
        "invariant": [escape(invariant)],
        "writers": [escape(writers)],
        "decision": [lead["summary"], lead["lock"]["headline"]],
        "risk": view["limits"][:1],
        "test": [part["test"] for part in view["parts"][:1]],
    }
    lines = [f"**{labels[key]}:** {' '.join(texts)}" for key, texts in fields.items() if texts]
    return Excerpt(join_blocks([f"**{escape(name)}: {lead['title']}**", *lines]))
