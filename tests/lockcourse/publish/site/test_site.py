"""The website without a browser: completeness and links."""

import html
import json
import re
from html.parser import HTMLParser
from urllib.parse import parse_qsl, unquote

import pytest

from lockcourse import bugs as faults
from lockcourse.bugs.designs import DESIGNS, design_for
from lockcourse.bugs.snippets import OPENING
from lockcourse.bugs.stories import STORIES
from lockcourse.bugs.symptoms import COMMON, SYMPTOMS
from lockcourse.checklist.model import next_questions
from lockcourse.publish.site import case_export, pages
from lockcourse.publish.site.build_site import build, main, repository
from lockcourse.publish.site.chapters import CHAPTERS, notebook_for
from lockcourse.publish.site.front import PAUSES_MS, front
from locklab.drawing.stepper import element
from tests.lockcourse.publish.site.graphs import build_graph
from tests.project.source import ROOT

PATTERNS = ROOT / "lockcourse/checklist/patterns"
SECTION = r'(?ms)(?:<a id="(\w+)"></a>\s+)?^## ([^\n]+)(.*?)(?=^<a id="\w+"></a>\s+^## |^## |\Z)'
#: One case for each section in designs.toml -> words that the section must contain.
SUBJECTS = {
    "all-ask-at-once": "jitter",
    "busy-counted-as-error": 'record("error")',
    "client-releases-twice": "Turn off automatic retries",
    "freed-by-another-worker": "restoreLock",
    "nested-acquire": "nested code",
    "service-ignores-the-number": "idempotency key",
    "silence-taken-for-no": "its own token",
}


class Links(HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.found = []
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        assert tag not in ("img", "iframe"), "a page is one file"
        links = [value for name, value in attributes if name in ("href", "src")]
        assert tag != "link" or all(link.startswith("data:") for link in links)
        self.found += [link for link in links if not link.startswith("data:")]


def test_the_catalogue_has_every_class_with_every_case():
    assert list(faults.FAULTS) == [f"F{number:02}" for number in range(1, 51)]
    page = pages.catalogue()
    links = Links(page).found
    for case in faults.every():
        assert unquote(pages.address(case)) in map(unquote, links)
        assert f"{case.violation_counts[0]:,} of {case.violation_counts[1]:,}" in page
    assert [link for link in links if link.endswith(".html") and "/F" in link] == [
        f"cases/{fault}.html" for fault in faults.FAULTS
    ]


def test_every_case_links_to_a_pattern_or_a_result_and_leaves_the_stack_to_the_reader():
    cases = list(faults.every())
    assert DESIGNS.keys() <= {*faults.FAULTS, *(case.name for case in cases)}
    for link in {design_for(case).link for case in cases} - {""}:
        answers = dict(parse_qsl(link))
        assert not any(key.startswith("stack_") for key in answers), link
        if "view" in answers:
            assert (PATTERNS / answers["view"] / "pattern.toml").is_file(), link
        else:
            assert all(question.kind == "stack" for question in next_questions(answers)), link


def section_text(section):
    """The text of a chapter or a page of the manual, from an anchor to the next main heading."""
    file, anchor = section.split("#")
    text = (ROOT / file).read_text("utf-8")
    if file.endswith(".ipynb"):
        text = "\n".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
    for own_id, heading, body in re.findall(SECTION, text):
        if anchor in (own_id, re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")):
            return body
    pytest.fail(f"{section} does not exist. Update lockcourse/bugs/designs.toml.")


def test_a_case_without_a_design_leads_to_a_section_that_covers_its_bug():
    designs = {case.name: design_for(case) for case in faults.every()}
    assert all(bool(design.link) != bool(design.section) for design in designs.values())
    assert all(design.note for design in designs.values() if design.section)
    sections = {design.section for design in designs.values()} - {""}
    assert sections == {designs[name].section for name in SUBJECTS}
    for name, subject in SUBJECTS.items():
        assert subject in section_text(designs[name].section), name


@pytest.mark.parametrize(
    ("repository", "book", "expected"),
    [
        ("", True, 'href="../docs/library-notes.html#redis-py"'),
        ("https://github.com/a/b", False, '/a/b/blob/HEAD/docs/library-notes.md#redis-py"'),
        ("", False, "See <code>docs/library-notes.md</code>."),
    ],
)
def test_a_section_is_linked_in_the_book_or_on_github_or_else_named(repository, book, expected):
    assert expected in pages.bug_class("F15", {}, repository, book)


def test_chapters_exist_and_each_bug_class_is_taught_at_most_once():
    taught = " ".join(CHAPTERS.values()).split()
    assert len(taught) == len(set(taught))
    assert set(taught) <= set(faults.FAULTS)
    assert {name for name in CHAPTERS if not (ROOT / f"notebooks/{name}.ipynb").is_file()} == set()
    assert notebook_for("F04") == "02-acquire-and-release"


@pytest.mark.slow
def test_a_built_site_is_self_contained(tmp_path):
    assert build(tmp_path, ["F02"]) == []
    assert {path.relative_to(tmp_path).as_posix() for path in tmp_path.rglob("*.html")} == {
        *("index.html", "decide.html", "faults.html", "quiz.html", "cases/F02.html")
    }
    for name in ("index.html", "cases/F02.html"):
        folder, links = (tmp_path / name).parent, Links((tmp_path / name).read_text("utf-8")).found
        inside = [re.split("[?#]", link)[0] for link in links if not link.startswith("#")]
        assert all((folder / link).is_file() for link in inside)
    page = (tmp_path / "cases/F02.html").read_text("utf-8")
    names = [case.name for case in faults.of("F02")]
    assert re.findall('<article data-case="(.*?)"', page) == names


def test_the_front_page_is_small_and_has_a_verdict_for_each_pause():
    page = front()
    assert len(page.encode()) < 150_000
    verdicts = re.findall(r'data-pause="(\d+)"( hidden)?><p class="verdict (\w+)">', page)
    assert [int(pause) for pause, *_ in verdicts] == list(PAUSES_MS)
    assert [kind for *_, kind in verdicts] == ["good"] * 5 + ["bad"] * 8, "from 250 ms, A is late"
    assert [pause for pause, hidden, _ in verdicts if not hidden] == ["600"]


def test_the_front_page_links_to_the_repository(monkeypatch):
    monkeypatch.setenv("GITHUB_SERVER_URL", "https://github.com")
    monkeypatch.setenv("GITHUB_REPOSITORY", "some/where")
    page = front(repository())
    assert "git clone https://github.com/some/where lock-lab" in page
    first = "https://github.com/some/where/blob/HEAD/notebooks/00-start-here.ipynb"
    assert first in Links(page).found
    assert "some/where/HEAD?urlpath=lab/tree/my-notebooks/one-hour.ipynb" in page


def test_every_case_has_searchable_symptoms():
    assert set(SYMPTOMS) == {case.name for case in faults.every()}
    assert all(SYMPTOMS.values())
    assert SYMPTOMS.keys() >= COMMON


def test_pages_show_titles_and_an_id_only_in_a_command():
    def visible_text(page):
        return html.unescape(re.sub(r"(?s)<(script|style).*?</\1>|<.*?>", " ", page))

    catalogue = visible_text(pages.catalogue())
    for case in faults.of("F17"):
        class_page = visible_text(pages.bug_class("F17", {}))
        assert case.title in catalogue
        assert case.title in class_page
        assert case.name not in catalogue
        assert class_page.count(case.name) == class_page.count(f"locklab case {case.name}") == 1


def test_half_of_the_quiz_can_be_merged():
    page = pages.quiz()
    assert page.count('data-right="yes"') == 3
    assert page.count("Which line is faulty?") == len(OPENING) == 6


def test_a_truncated_graph_keeps_the_shortest_counterexample():
    case = faults.named("late-delete")
    graph = build_graph(case, states_max=10)
    assert not graph["complete"]
    ways = [[option for option in node[2] if len(option) > 2] for node in graph["nodes"]]
    assert [graph["moves"][way[0][0]][0] for way in ways if way] == case.counterexample.split()
    other_move = graph["nodes"][0][2][1]
    assert "too many states" in graph["strings"][other_move[1]]


def test_a_page_reports_cases_that_could_not_be_run():
    page = pages.bug_class("F30", {})
    assert "built without its database server" in page
    assert "<lab-stepper class" not in page
    assert "<ins>" in page, "the fix is shown anyway"


@pytest.mark.parametrize("text", ["</script><b>", "<!--"])
def test_case_data_cannot_break_out_of_its_script_element(text):
    assert text not in element.render("case", {"strings": [text], "listings": []}, title=text)


def test_a_fix_that_is_too_large_replays_the_counterexample(monkeypatch):
    monkeypatch.setattr(case_export, "FIX_STATES_MAX", 10)
    case = faults.named("late-delete")
    fix = case_export.export(case).fixed
    assert len(fix["nodes"]) == len(case.counterexample.split()) + 1
    assert "you can only replay" in fix["outcome"]


def test_every_case_has_a_story_of_two_or_three_sentences_and_a_fix():
    assert set(STORIES) == {case.name for case in faults.every()}
    for name, (story, fix) in STORIES.items():
        assert len(re.findall(r"\.(?: |$)", story)) in (2, 3), name
        assert fix.endswith("."), name


def test_a_folder_that_cannot_be_written_is_named(tmp_path, capsys):
    (tmp_path / "file").touch()
    assert main(str(tmp_path / "file" / "site")) == 1
    assert capsys.readouterr().err.startswith(f"Cannot write the website to {tmp_path}")
