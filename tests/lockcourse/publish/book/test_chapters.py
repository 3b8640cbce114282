"""How a notebook becomes a page: its wording, its hidden code and its folds."""

import re

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from lockcourse.publish.book import chapters, definitions
from lockcourse.publish.book.prose import for_the_web
from lockcourse.publish.browser.cells import run
from lockcourse.workbook.cells import CodeCell
from lockcourse.workbook.spoilers import END
from locklab.engine.model.errors import LabkitError

EXAMPLE = """from labkit import replay, timeline

# The price of one item.
PRICE = 30


def buy(me):
    me.redis.decrby("credit", PRICE)


timeline(replay(buy, "A B"))"""


def code(source, *, printed="", **options):
    outputs = [new_output("stream", text=printed)] if printed else []
    return new_code_cell(source, metadata={"website": options}, outputs=outputs)


@pytest.fixture
def render(tmp_path):
    def page(*cells):
        path = tmp_path / "01-test.ipynb"
        cells = [new_markdown_cell(cell) if isinstance(cell, str) else cell for cell in cells]
        nbformat.write(new_notebook(cells=[new_markdown_cell("# Title"), *cells]), path)
        return chapters.pages(path, "", runtime_version="1")["notebooks/01-test.md"]

    return page


@pytest.mark.parametrize(
    ("markdown", "expected"),
    [
        ("Now<!-- notebook --> press Enter<!-- web: click Run -->.", "Now click Run."),
        ("A.<!-- notebook --> B.<!-- web --> C.<!-- notebook --> D.<!-- web -->", "A. C."),
        ("<!-- notebook -->\nA.\n\nB.\n<!-- web: C.\n\nD. -->", " C.\n\nD."),
        (f"A.\n\n{END}", f"A.\n\n{END}"),
    ],
)
def test_the_website_has_its_own_wording_only_where_it_is_marked(markdown, expected):
    assert for_the_web(markdown) == expected


@pytest.mark.parametrize(
    ("cell", "problem"),
    [
        ("A<!-- notebook -->B", "needs a <!-- web -->"),
        ("A<!-- web: B -->", "needs a <!-- web -->"),
        ("A<!-- notebook -->B<!-- notebook -->C<!-- web -->", "needs a <!-- web -->"),
        (code("x = 1", hide=["y"]), 'hides "y", which it does not define'),
        (code("x = 1\ny = x\nprint(y)", printed="1", hide=["y"]), "only at its start and end"),
        (code("x = 1", hidden=True), 'unknown option "hidden"'),
    ],
)
def test_a_mistake_in_a_marker_names_its_cell(render, cell, problem):
    with pytest.raises(LabkitError, match=f'cell "\\w+" of 01-test.ipynb: .*{problem}'):
        render(cell)


@pytest.mark.parametrize(
    ("options", "visible"),
    [
        ({}, EXAMPLE[EXAMPLE.index("# The") : EXAMPLE.index("\n\n\ntimeline")]),
        ({"hide": ["PRICE"]}, EXAMPLE[EXAMPLE.index("def") : EXAMPLE.index("\n\n\ntimeline")]),
        ({"show": True}, EXAMPLE),
        ({"hide": True}, ""),
    ],
)
def test_the_harness_is_hidden_but_not_lost(options, visible):
    parts = CodeCell(code(EXAMPLE, **options)).parts(["timeline"])
    assert parts.visible == visible
    assert "\n".join(parts).split() == EXAMPLE.split()


def test_only_the_definitions_that_widgets_use_are_run_and_only_once():
    sources = [
        "from itertools import count\nnumbers = count()\nfirst = next(numbers)",
        "unused = 1 / 0\nprint(unused)",
        "def double():\n    return 2 * later\nlater = 21",
        "show(first, double())",
        "show(first, next(numbers))",
    ]
    cells = [CodeCell(code(source)) for source in sources]
    widgets = definitions.evaluate("01", cells, {"show": lambda place, *values: values})
    assert widgets == {cells[3].id: (0, 42), cells[4].id: (0, 1)}


def test_an_answer_has_one_fold_around_its_figures_and_text(render):
    page = render(
        code('from labkit import predict\npredict("01-crash")'),
        code(EXAMPLE, printed="a timeline", hide=True),
        f"First answer.\n\n{END}\n\nIts conclusion.\n\n## Visible.",
        code('predict("02-third-worker")'),
        f"Second answer.\n\n{END}",
        code('predict("01-second-update")'),
        f"{END}\n\nThis question has no answer to fold.",
    )
    first, second = re.findall(r'(?s)<details class="answer">(.*?)</details>', page)
    assert "<svg" in first and "First answer." in first and "Second answer." in second
    assert "Its conclusion." in first
    assert "Visible." in page and "Visible." not in first + second


def test_a_cell_that_needs_a_server_has_a_label_and_no_run_button(render):
    page = render(code("print(3)", printed="<3>", needs="a real server"))
    assert "Saved output from a real server." in page and "<pre>&lt;3&gt;</pre>" in page
    assert "<lab-cell" not in page
    assert "<lab-cell" in render(code("print(3)", printed="3"))


@pytest.mark.parametrize(
    ("cell", "labels"),
    [
        (code("x = 1"), ["Read-only here"]),
        (code("x = 1", hide=True), []),
        (code(EXAMPLE, printed="a timeline"), []),
        (code(EXAMPLE, printed="a timeline", hide=True), ["Saved output"]),
        (code(EXAMPLE, printed="a timeline", needs="a server"), ["Saved output from a server"]),
    ],
)
def test_code_or_a_picture_without_a_run_button_has_one_label(render, cell, labels):
    assert re.findall(r"(?:Read-only|Saved output)[^.]*", render(cell)) == labels


@pytest.mark.parametrize(
    ("call", "words"),
    [
        ('demonstrate(buy, "A B", check=lambda lab: None)', "No schedule fails"),
        ("many_requests(buy, requests=2)", "Time taken"),
    ],
)
def test_a_run_draws_the_same_picture_as_the_build_and_describes_it(render, call, words):
    source = EXAMPLE.replace("replay, timeline", "demonstrate, many_requests")
    source = source.replace('timeline(replay(buy, "A B"))', call)
    [output] = run(source)["outputs"]
    assert output["data"] in render(code(source, printed="a picture"))
    assert 'class="narrow"' in output["data"] and "var(--worker0" in output["data"]
    assert words in output["alt"]


def test_an_exercise_shows_no_grader_and_no_result_even_in_its_solution(render):
    call = "exercises.ch03.renew_between_stages(report)"
    in_cell = call.replace("(report)", "(\n    report, language=my_language()\n)")
    page = render(
        code(f"def report(job):\n    pass\n\n\n{in_cell}", printed="Not solved yet"),
        f"```python\ndef report(job):\n    return True\n\n\n{call}\n```",
    )
    assert 'id="item-renew-lease"' in page and "Not solved yet" not in page
    assert "    return True\n```" in page
