"""The schedule grammar: valid input, and error messages for invalid input."""

import string

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from locklab import Schedule, ScheduleError
from locklab.engine.model.schedule import KINDS, Move

letters = st.sampled_from(string.ascii_uppercase)
threads = st.integers(1, 30)
moves = st.one_of(
    st.builds(Move, st.sampled_from(["", "?", "~", "^", "-"]), letters, threads),
    st.builds(Move, st.just("!"), letters),
    st.builds(Move, st.sampled_from("tfedu")),
)
quick = settings(derandomize=True, max_examples=200, deadline=None)


@pytest.mark.slow
@quick
@given(st.lists(moves))
def test_a_schedule_round_trips_through_text(made):
    schedule = Schedule(made)
    assert Schedule.parse(str(schedule)) == schedule
    assert Schedule.parse(schedule) == schedule


@pytest.mark.slow
@quick
@given(st.lists(moves), st.sampled_from(["", " ", "\t", "  \n ", " # A! comment t\n"]))
def test_whitespace_and_comments_are_ignored(made, between):
    text = between.join(map(str, made)) + between
    assert Schedule.parse(text) == Schedule(made)


def test_steps_print_separated_by_one_space():
    assert str(Schedule.parse("AB?A2~t\nC!  A12-")) == "A B? A2~ t C! A12-"
    assert str(Schedule.parse("")) == ""


def test_a_comment_ends_with_its_line():
    text = "A B  # both look: A and B\n# nothing here\nA B#both take"
    assert Schedule.parse(text) == Schedule.parse("ABAB")


def test_every_kind_of_step_is_parsed():
    assert [move.kind for move in Schedule.parse("A A+ A- A^ A? A~ A! t f e d u")] == list(KINDS)


def test_steps_are_ranked_in_tie_breaking_order():
    text = "A B Z A2 B2 A3 A- A2- A^ A? B? A2? A~ A! t f e d u"
    assert [move.rank for move in Schedule.parse(text)] == sorted(
        move.rank for move in Schedule.parse(text)
    )


def test_a_schedule_counts_context_switches_and_faults():
    assert Schedule.parse("A A t A B! t f B A2").switches == 2
    assert Schedule.parse("A? t B~ A!").faults == 3


@pytest.mark.parametrize(
    "text, what, where",
    [
        ("A b", '"b"', "(character 3"),
        ("A B\n  A x", '"x"', "line 2, character 5"),
        ("A ?", '"?"', "(character 3"),
        ("A1", '"A1"', "the main thread is written A"),
        ("B A2!", '"A2!"', "Write A!."),
        ("A0", '"0"', "(character 2"),
        ("Ä", '"Ä"', "(character 1"),
        ("A⏱B", '"⏱"', "(character 2"),
        ("t?", '"?"', "(character 2"),
        ("A, B", '","', "(character 2"),
    ],
)
def test_an_invalid_step_is_reported_with_its_position(text, what, where):
    with pytest.raises(ScheduleError) as caught:
        Schedule.parse(text)
    assert what in str(caught.value)
    assert where in str(caught.value)
    assert isinstance(caught.value, ValueError)
    assert caught.value.move_number is None


@pytest.mark.parametrize(
    ("text", "hint"),
    [
        ("aabb", 'Workers are capital letters. Did you mean "A A B B"?'),
        ("A a t b", 'Workers are capital letters. Did you mean "A A t B"?'),
        ("A what", 'Workers are capital letters, as in "A B A B".'),
        ("A !", 'Write it directly after a worker\'s letter, as in "A!".'),
        ("A, B", 'Write one capital letter per step, separated by spaces, as in "A B A B".'),
    ],
)
def test_a_syntax_error_gives_only_the_relevant_hint(text, hint):
    with pytest.raises(ScheduleError) as caught:
        Schedule.parse(text)
    assert str(caught.value).endswith(f'"{text}"). {hint}')


def test_the_legend_explains_every_special_step_once():
    special = "A+ A2? A~ A^ A- A! t f e d u"
    entries = Schedule.parse(f"A B {special} t").legend.split(", ")
    assert [entry.split(" = ")[0] for entry in entries] == special.split()
    assert "A2? = the reply to A2 is lost" in entries


@pytest.mark.parametrize("made", [None, 3, ["A", "B"], [None]])
def test_other_input_types_are_rejected(made):
    with pytest.raises(ScheduleError, match='such as "A B A B"'):
        Schedule.parse(made)
