"""Find the questions and answers in a notebook, and fold the answers for a reader's copy.

An original reads straight through. An answer begins right after its question, and ends with an HTML
comment on a line of its own:

    predict("03-pause")          the question: a cell that calls `predict` or `be_the_scheduler`
    demonstrate(...)             folded, both the code and its output
    A reads 100 in step 2 ...    folded
    <!-- end of answer -->
    This is a stale write ...    visible, because a reader who wins does not open the answer

The conclusion of a prediction would give its answer away, so there the fold continues to the next
heading, "Try it" or the end of the comment's cell. Answering a prediction opens its fold.

Nothing is folded in an original, so it has labels that warn of its hints and answers. Each is a
Markdown cell that starts with `LABEL`, and which the copies, the website and the slides leave out.
"""

import html
import re
from collections.abc import Iterator
from typing import Any

Cell = dict[str, Any]

END = "<!-- end of answer -->"
LABEL = "<!-- only in the original -->"
#: The functions that display a prediction or a challenge.
QUESTIONS = ("predict", "be_the_scheduler")
_QUESTION = re.compile(rf"\b(?:{'|'.join(QUESTIONS)})\(")
#: A collapsed heading hides the cells up to the next heading of the same or a higher level.
_ANSWER_HEADING, _NEXT_HEADING = "### Show the answer", "### What this shows"
#: Takes the place of `_NEXT_HEADING` after a prediction, whose conclusion is inside the fold.
_AFTER_PREDICTION = "### Read on"
_ENDS_SECTION = re.compile("#{1,3} ")
#: The marker and the text that follows it. A single # could be a comment in a listing.
_CONCLUSION = re.compile(rf"(?ms)^{END}\s*(.*?)\s*(?=^#{{2,}} |^\*\*Try it|\Z)")
#: Ends a question that was handed out with the notebook, and so is not the reader's work.
_PREVIEW_END = "Run the cell to answer.\n"


def without_labels[AnyCell: Cell](cells: list[AnyCell]) -> list[AnyCell]:
    """Remove the cells that are meant only for someone who reads the original."""
    return [cell for cell in cells if not "".join(cell["source"]).startswith(LABEL)]


def with_conclusions_in_answers(cells: list[Cell]) -> list[Cell]:
    """Move the end of each prediction's answer below the conclusion that follows it."""
    cells = list(cells)
    for first, last in answers(cells):
        if _is_prediction(cells[first - 1]):
            source = _CONCLUSION.sub(rf"\1\n\n{END}\n\n", "".join(cells[last]["source"]))
            cells[last] = {**cells[last], "source": source}
    return cells


def _is_prediction(question: Cell) -> bool:
    return "predict(" in "".join(question["source"])


def fold_answers(cells: list[Cell]) -> list[Cell]:
    """Put each answer's cells under a collapsed heading."""
    cells = with_conclusions_in_answers(cells)
    for first, last in reversed(list(answers(cells))):  # backwards, so that indexes stay valid
        cell_id, following = cells[last]["id"], cells[last + 1 :]
        answer, _, rest = (part.strip() for part in "".join(cells[last]["source"]).partition(END))
        heading = _markdown(f"{cell_id}-heading", _ANSWER_HEADING)
        heading["metadata"]["jp-MarkdownHeadingCollapsed"] = True
        folded = list(map(_without_stopping, cells[first:last]))
        folded += [_markdown(cell_id, answer)] if answer else []
        if not rest and following and following[0]["cell_type"] == "markdown":
            rest = "".join(following.pop(0)["source"])
        if not _ENDS_SECTION.match(rest):
            title = _AFTER_PREDICTION if _is_prediction(cells[first - 1]) else _NEXT_HEADING
            rest = f"{title}\n\n{rest}"
        cells[first:] = [heading, *folded, _markdown(f"{cell_id}-lesson", rest), *following]
    return cells


def _without_stopping(cell: Cell) -> Cell:
    """Let Run All continue after an error in a folded cell, which the reader would not see."""
    if cell["cell_type"] != "code":
        return cell
    return cell | {"metadata": cell["metadata"] | {"tags": ["raises-exception"]}}


def is_preview(output: dict[str, Any]) -> bool:
    """Whether an output is a question that came from `previews`."""
    return "".join(output.get("text", "")).endswith(_PREVIEW_END)


def is_question(code: str) -> bool:
    """Whether a code cell displays a prediction or a challenge."""
    return bool(_QUESTION.search(code))


def answers(cells: list[Cell]) -> Iterator[tuple[int, int]]:
    """Yield the indexes of each answer's first cell, and of the cell that marks its end.

    An answer that is empty, or whose end is not marked, is left out.
    """
    first = None
    for index, cell in enumerate(cells):
        source = "".join(cell["source"])
        if cell["cell_type"] == "code" and is_question(source):
            first = index + 1
        elif first is not None and END in source.splitlines():
            if first < index or not source.startswith(END):
                yield first, index
            first = None


def _markdown(cell_id: str, text: str) -> Cell:
    lines = text.splitlines(keepends=True)
    return {"cell_type": "markdown", "id": cell_id, "metadata": {}, "source": lines}


def previews(cell: Cell) -> Iterator[dict[str, Any]]:
    """Yield a prediction's question and choices, which running the cell replaces with the widget.

    They are plain text, because a single HTML output that the reader has not produced makes Jupyter
    distrust the whole notebook, and hide its timelines when it is opened again.
    """
    for output in cell.get("outputs", []):
        data = output.get("data", {})
        if "".join(data.get("text/plain", "")).startswith("prediction: "):
            markup = "".join(data["text/html"]).partition("<details>")[0]
            question = html.unescape(re.sub("<[^>]*>", "", markup.replace("<li>", "\n  - ")))
            yield {"output_type": "stream", "name": "stdout", "text": f"{question}\n{_PREVIEW_END}"}
