"""Each workshop fits its time, leaves most of it to the participants, and ends with their work."""

import re

import pytest

from lockcourse.publish.kit import agendas, decks
from lockcourse.publish.kit.slides import CHAPTER_ONLY, Slide
from lockcourse.workbook.files import WorkbookError
from tests.project.source import ROOT

AGENDAS = {agenda.id: agenda for agenda in agendas.load()}
OWN_OPERATION = ["own-invariant", "own-checklist", "own-review", "own-record"]
LONG = ["half-day", "full-day"]
SECTION = re.compile(r"(?m)^=== (\S+)$")
each_agenda = pytest.mark.parametrize("agenda", AGENDAS.values(), ids=AGENDAS)
each_long_agenda = pytest.mark.parametrize("agenda", [AGENDAS[name] for name in LONG], ids=LONG)


def ids(agenda):
    return [activity.id for activity in agenda.activities]


def from_own_invariant(agenda):
    return agenda.activities[ids(agenda).index("own-invariant") :]


def required_ids(agenda):
    return [activity.id for activity in agenda.activities if not activity.optional]


@each_agenda
def test_the_minutes_add_up(agenda):
    assert sum(activity.minutes for activity in agenda.activities) == agenda.length
    assert agenda.activities[-1].end == agenda.length


@each_agenda
def test_at_least_half_of_the_time_is_exercises_and_discussion(agenda):
    assert agenda.minutes("exercise") + agenda.minutes("discussion") >= agenda.length / 2


@each_agenda
def test_the_last_part_is_the_pairs_own_operation(agenda):
    closing = [each for each in from_own_invariant(agenda) if each.id != "checklist-demo"]
    model = ["own-model"] if agenda.id in LONG else []
    assert [each.id for each in closing] == [*OWN_OPERATION[:2], *model, *OWN_OPERATION[2:]]
    assert sum(activity.minutes for activity in closing) >= 25


@each_agenda
def test_the_whole_arc_remains_if_the_optional_activities_are_skipped(agenda):
    arc = ["race", "correct-lock", "lease-challenge", "conditional-update", "checklist-demo"]
    assert [name for name in required_ids(agenda) if name in arc] == arc


@each_agenda
def test_the_room_chooses_only_among_patterns_that_it_has_seen(agenda):
    before = agenda.activities[: ids(agenda).index("patterns")]
    shown = {activity.id for activity in before if not activity.optional}
    assert {"conditional-update", "pessimistic", "parent-row", "unique"} <= shown


@each_agenda
def test_a_longer_ttl_is_tried_as_soon_as_the_correct_lock_has_failed(agenda):
    names = required_ids(agenda)
    assert names[names.index("lease-challenge") + 1] == "longer-ttl"


@each_agenda
def test_every_workshop_shows_a_lock_that_saves_work(agenda):
    assert "lock-saves-work" in required_ids(agenda)


@each_long_agenda
def test_a_long_workshop_teaches_when_a_lock_is_right(agenda):
    outline = (ROOT / "lockcourse/publish/kit/outlines/06b.jinja").read_text("utf-8")
    chapter = [name for name in SECTION.findall(outline) if name != CHAPTER_ONLY]
    assert "summary-exercise" in chapter
    assert [name for name in required_ids(agenda) if name in chapter] == chapter


@each_long_agenda
def test_a_long_workshop_has_ten_minutes_of_buffer_before_the_pairs_own_operation(agenda):
    before = agenda.activities[ids(agenda).index("own-invariant") - 1]
    assert before.kind == "buffer" and before.minutes >= 10


def test_the_timetable_of_the_hour_has_no_gap_or_overlap():
    guide = (ROOT / "docs/trainers-guide.md").read_text("utf-8")
    starts, ends = zip(*re.findall(r"(?m)^\| (\d+)\N{EN DASH}(\d+) \|", guide), strict=True)
    assert (*starts, "60") == ("0", *ends)


def test_the_full_day_is_the_half_day_plus_modules():
    half_day = ids(AGENDAS["half-day"])
    morning = half_day[: half_day.index("own-invariant")]
    assert ids(AGENDAS["full-day"])[: len(morning) + 1] == [*morning, "lunch"]


def test_each_activity_has_one_section_in_the_outlines():
    outlines = (
        path.read_text("utf-8") for path in ROOT.glob("lockcourse/publish/kit/outlines/*.jinja")
    )
    names = [name for text in outlines for name in SECTION.findall(text)]
    used = {name for agenda in AGENDAS.values() for name in ids(agenda)}
    assert sorted(name for name in names if name != CHAPTER_ONLY) == sorted(used)


def test_a_deck_numbers_its_slides_and_names_an_activity_that_has_none():
    agenda = AGENDAS["90-minutes"]
    slides_of = dict.fromkeys(ids(agenda), [Slide("", "", "")] * 2)
    second = decks.agenda_deck(agenda, slides_of)[1]
    assert (second.first, second.last) == (3, 4)
    with pytest.raises(WorkbookError, match="=== race"):
        decks.agenda_deck(agenda, slides_of | {"race": []})


def test_the_guide_has_the_current_table_and_calls_its_times_estimates():
    guide = (ROOT / "docs/trainers-guide.md").read_text("utf-8")
    assert agendas.guide_table() in guide, (
        "Paste the output of `python -m lockcourse.publish.kit.agendas`."
    )
    assert "The durations are estimates" in guide
