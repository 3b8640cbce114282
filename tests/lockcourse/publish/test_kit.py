"""The kit selects the right parts of a notebook and leaves the user's files alone."""

import html
import re
import sys
import tomllib

import pytest

from labkit import check_php
from lockcourse.bugs.quiz import numbered_code
from lockcourse.bugs.rounds import ROUNDS
from lockcourse.bugs.snippets import CLOSING
from lockcourse.checklist.search import search
from lockcourse.publish.kit import agendas, figures
from lockcourse.publish.kit.build import _environment
from lockcourse.publish.kit.chapter import Chapter
from lockcourse.publish.kit.listings import compact, excerpt, highlight, plain_phpredis
from lockcourse.publish.kit.slides import sections, slides
from lockcourse.publish.kit.timelines import rows, worker_lanes
from lockcourse.workbook.__main__ import main
from lockcourse.workbook.files import WorkbookError
from locklab.drawing.timeline import timeline
from tests.labkit.traces import TRACES
from tests.notebooks.contents import NOTEBOOKS
from tests.notebooks.listings import LISTINGS, called_functions, defined_functions
from tests.project.source import ROOT

NUMBERED = [path for path in NOTEBOOKS if path.name[0].isdigit()]
CHAPTERS = {chapter.number: chapter for chapter in map(Chapter, NUMBERED)}


def plain(markup):
    return html.unescape(re.sub("<[^>]*>", "", markup))


def test_notes_have_the_advice_and_then_the_quoted_section_collapsed():
    outline = "## One <!-- A first fix -->\nBody\nNote: Advice\n"
    (slide,) = slides(CHAPTERS["00"], outline)
    advice, _, prose = slide.notes.partition("<details>")
    assert (slide.body.strip(), advice.strip()) == ("Body", "Advice")
    assert "DECRBY" in prose and "mutual exclusion" not in prose


def test_a_chapters_story_is_not_its_link_to_the_hour():
    assert "one-hour" not in CHAPTERS["00"].story
    assert CHAPTERS["01"].story == CHAPTERS["01"].paragraphs[0]


def test_the_timetables_schedules_are_the_answers_in_the_hour():
    (hour,) = (path for path in NOTEBOOKS if path not in NUMBERED)
    guide = (hour.parents[1] / "docs/trainers-guide.md").read_text("utf-8")
    schedules = re.findall(r"(?m)\| `([ABt ]+)` \|$", guide)
    code = "".join(cell.source for cell in Chapter(hour).code_cells)
    assert len(schedules) == 3 and all(f'"{schedule}"' in code for schedule in schedules)


def test_every_way_into_the_course_asks_the_same_question() -> None:
    question = "Who can refuse the second one?"
    (hour,) = (Chapter(path) for path in NOTEBOOKS if path not in NUMBERED)
    for chapter in (hour, CHAPTERS["00"], CHAPTERS["10"]):
        assert question in "".join(chapter.paragraphs), chapter.number
    assert question in _environment().get_template("handout.html").render(chapters=CHAPTERS)
    outline = (ROOT / "lockcourse/publish/kit/outlines/00.jinja").read_text("utf-8")
    assert f"=== purpose\n## {question}" in outline
    for agenda in agendas.load():
        assert "purpose" in [activity.id for activity in agenda.activities], agenda.id


def test_an_outline_is_split_by_activity():
    outline = "=== race\n## One\n## Two\nNote: Advice\n=== chapter\n## Three\n"
    (race, race_slides), (_, (third,)) = sections(CHAPTERS["00"], outline)
    assert race == "race" and [slide.notes for slide in race_slides] == ["", "Advice"]
    assert third.title == "Three"


def test_an_excerpt_has_whole_lines_and_says_that_it_is_incomplete():
    code = "function f()\n{\n    // why\n    $a = 1;\n\n    $b = 2;\n    return $b;\n}"
    *lines, remark = excerpt(compact(code), "a =", "b =").splitlines()
    assert lines == ["$a = 1;", "$b = 2;"] and remark.startswith("// Excerpt")


def test_only_the_decisive_lines_are_marked():
    listing = highlight('a = """\nUPDATE t\n"""', "python", mark="UPDATE")
    (marked,) = re.findall("<mark>(.*?)</mark>", listing)
    assert re.sub("<[^>]*>", "", marked) == "UPDATE t"


def test_an_excerpt_or_mark_that_no_longer_matches_is_an_error():
    with pytest.raises(WorkbookError, match="Update the excerpt"):
        excerpt("a = 1\nb = 2", "b =", "a =")
    with pytest.raises(WorkbookError, match="Update the `mark`"):
        highlight("a = 1", "python", mark="UPDATE")


@pytest.mark.parametrize("quote", ["no such code", "explore("])
def test_a_missing_or_ambiguous_quotation_names_the_outline(quote):
    with pytest.raises(WorkbookError, match=r"outlines/00\.jinja"):
        CHAPTERS["00"].output(quote)


def test_the_handout_starts_with_the_choice_and_needs_no_unprinted_function():
    page = _environment().get_template("handout.html").render(chapters=CHAPTERS)
    listings = [plain(listing) for listing in re.findall(r"(?s)<pre.*?</pre>", page)]
    assert page.index("Your situation") < page.index("<pre")
    assert "function acquireLock" in listings[-1]
    assert any("redis.lock(" in code and "credit" not in code for code in listings)
    code = "\n".join(listings)
    ours = {name for listing in LISTINGS for name in defined_functions(listing)}
    assert "acquireLock" in ours
    assert called_functions(code) & ours <= set(defined_functions(code))


USE_LOCK = """
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
if ($token = acquireLock($redis, 'lock', 10000)) {
    $redis->incr('work');
    releaseLock($redis, 'lock', $token);
}
"""


@pytest.mark.needs("php", "virtual-time")
def test_the_handouts_lock_works_without_its_workarounds(capsys):
    functions = map(CHAPTERS["02"].php, ["acquireLock", "releaseLock"])
    code = plain_phpredis(compact("\n".join(functions)))
    assert "callRedis" not in code and "_pack" not in code
    check_php(f"<?php\n{code}\n{USE_LOCK}", "--check correct-lock")
    assert "PASSED" in capsys.readouterr().out


def test_a_challenge_is_solved_from_the_steps_with_which_it_starts():
    (solution,) = figures.challenges(CHAPTERS["02"])
    assert solution.schedule == "A A A A t B A"
    assert "DEL" in solution.steps[-1] and "B" in solution.violation


def test_the_quiz_numbers_the_lines_that_its_explanations_cite():
    macros = _environment().get_template("macros.jinja")
    quiz = macros.make_module({"chapter": CHAPTERS["10b"]}).quiz("10b", answers=True)
    listings = re.findall(r"(?s)<pre.*?</pre>", quiz)
    for snippet, listing in zip(CLOSING, listings, strict=True):
        assert plain(listing) == html.unescape(numbered_code(snippet))


def test_every_workshop_teaches_what_the_round_after_a_week_asks():
    taught_in = {
        "end-trials": "conditional-update",
        "track-parcel": "conditional-update",
        "leave-workspace": "parent-row",
        "send-gift-card": "idempotency-keys",
    }
    needed = {taught_in[snippet.key] for snippet in ROUNDS["week"].snippets["php"]}
    for agenda in agendas.load():
        assert needed <= {activity.id for activity in agenda.activities if not activity.optional}


def test_a_long_timeline_is_split_into_rows():
    first, second = rows(timeline(TRACES["long"](), width=600).svg)
    assert first.top + first.height < second.top
    assert first.steps[-1].text == "A runs SET lock A"
    assert second.steps[0].number == 6 and second.steps[0].x < first.steps[1].x


def test_a_timeline_is_cropped_between_its_workers_and_its_rows():
    svg = CHAPTERS["05"].output("demonstrate(redeem")["image/svg+xml"]
    lanes = worker_lanes(svg)

    def y(text):
        return float(re.search(rf'<text [^>]*\by="([\d.]+)"[^>]*>{text}<', svg)[1])

    assert y("is rejected") < lanes.top + lanes.height < y("locked by A")


@pytest.mark.parametrize("activity", ["pessimistic", "parent-row", "unique", "idempotency-keys"])
def test_each_fix_in_the_short_workshop_has_a_timeline(activity):
    outlines = "".join(
        path.read_text("utf-8") for path in ROOT.glob("lockcourse/publish/kit/outlines/*")
    )
    (section,) = re.findall(rf"(?ms)^=== {activity}$(.*?)^=== ", outlines)
    assert "key_steps(" in section


@pytest.mark.parametrize("target", [".", "index.html"])
def test_other_files_are_not_overwritten(target, tmp_path, capsys):
    (tmp_path / "index.html").write_text("mine")
    assert main(["kit", str(tmp_path / target)]) == 1
    assert "Choose a" in capsys.readouterr().err
    assert [path.read_text() for path in tmp_path.iterdir()] == ["mine"]


def test_a_missing_package_gives_the_install_command(tmp_path, capsys, monkeypatch):
    monkeypatch.setitem(sys.modules, "sphinx_revealjs", None)
    assert main(["kit", str(tmp_path)]) == 1
    assert "locklab[workbook,servers,kit]" in capsys.readouterr().err


def test_the_trainers_notes_follow_an_exercise_that_moves(monkeypatch):
    chapter = Chapter(CHAPTERS["05b"].path)
    chapter.exercises.reverse()
    chapter.question_keys.clear()  # predictions and challenges would run searches
    monkeypatch.setattr(figures, "challenges", lambda _: [])
    template = _environment().get_template
    macros = template("macros.jinja").make_module({"chapter": chapter})
    slide = macros.exercise("keep-one-card", "keep one card", ["removeCard"])
    key = template("answer-key.html").render(chapters={"05b": chapter})
    assert "exercise 2: keep one card" in slide
    for text in slide, key.partition("<h3>Exercise 2")[2]:
        assert "removeCard" in text and "Counting before locking" in text


def test_an_exercise_with_a_name_gets_no_number(monkeypatch):
    chapter = Chapter(CHAPTERS["05"].path)
    chapter.question_keys.clear()
    monkeypatch.setattr(figures, "challenges", lambda _: [])
    template = _environment().get_template
    macros = template("macros.jinja").make_module({"chapter": chapter})
    assert "exercise: save a price" in macros.exercise("save-price", "save a price", sql=True)
    key = template("answer-key.html").render(chapters={"05": chapter})
    assert "<h3>Exercise: save a price</h3>" in key


def test_a_failing_timeline_ends_with_its_violation_alone():
    macros = _environment().get_template("macros.jinja").make_module({"chapter": CHAPTERS["07"]})
    last = plain(macros.timeline("demonstrate(acquire_or_resend")).strip().splitlines()[-1]
    assert re.fullmatch(r"Invariant violated: [^.]+\.", last)


@pytest.mark.slow
def test_the_checklists_demonstration_quotes_its_questions_and_answers():
    outline = _environment().get_template("workshop.jinja").render()
    (slide,) = dict(sections(CHAPTERS["10c"], outline))["checklist-demo"]
    symptom, *answers = re.findall("“(.*?)”", slide.body + slide.notes.partition("\n")[0])
    recipe = ROOT / f"lockcourse/checklist/recipes/{search(symptom)[0].id}.toml"
    questions = tomllib.loads(recipe.read_text("utf-8"))["questions"]
    for question, answer in zip(list(questions.values())[:2], answers, strict=True):
        assert question["question"] in slide.body
        assert any(choice["label"].startswith(answer) for choice in question["choices"].values())


def test_the_trainers_notes_name_exactly_the_exercises():
    ids = {item.id for chapter in CHAPTERS.values() for item in chapter.exercises}
    assert set(_environment().globals["exercise_notes"]) == ids
