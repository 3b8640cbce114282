"""Fenced and versioned rows: which writes they accept, and what they return."""

import pytest

from locklab import LabkitError, explore, replay
from locklab.stores import ConnectionLost, fenced_row, versioned_row


def replies(function, setup, moves, **more):
    return replay(function, moves, workers="A", setup=setup, **more).pending["A"].value


def declare(**resources):
    def setup(lab):
        for name, resource in resources.items():
            setattr(lab.shared, name, resource)

    return setup


@pytest.mark.parametrize(
    ("compare", "accepted"),
    [
        ("<", [True, True, False, False]),
        ("<=", [True, True, True, False]),
        ("nothing", [True, True, True, True]),
    ],
)
def test_a_fenced_row_uses_its_comparison_operator(compare, accepted):
    def writes(me):
        return [me.shared.row.write(f"v{n}", n) for n in (33, 34, 34, 33)]

    assert replies(writes, declare(row=fenced_row(0, compare)), "A A A A") == accepted


def test_a_fenced_row_keeps_the_last_accepted_value():
    def writes(me):
        row = me.shared.row
        return row.read(), row.write("it's new", 1), row.write("late", 0), row.read()

    answer = replies(writes, declare(row=fenced_row("it's old")), "A A A A")
    assert answer == ("it's old", True, False, "it's new")


def test_raising_the_token_rejects_stale_writers_and_allows_repeated_writes():
    def raises(me):
        row = me.shared.row
        return [
            row.raise_to(2),
            row.raise_to(1),
            row.raise_to(2),
            row.write("late", 1),
            row.write_as("a", 2),
            row.write_as("b", 2),
            row.write_as("c", 1),
            row.read(),
        ]

    assert replies(raises, declare(row=fenced_row(0)), "A " * 8) == [
        True,
        False,
        False,
        False,
        True,
        True,
        False,
        "b",
    ]


def test_a_versioned_row_accepts_a_write_with_the_version_that_was_read():
    def writes(me):
        row = me.shared.row
        value, version = row.read()
        return value, version, row.write("a", version), row.write("b", version), row.read()

    answer = replies(writes, declare(row=versioned_row(5)), "A " * 4)
    assert answer == (5, 0, True, False, ("a", 1))


def test_compare_and_set_prevents_the_lost_update_of_a_blind_write():
    def adds(me):
        value, version = me.shared.row.read()
        return me.shared.row.write(value + 1, version)

    def adds_blindly(me):
        value, _ = me.shared.row.read()
        me.shared.row.execute("UPDATE data SET value = ? WHERE id = 1", value + 1)
        return True

    def all_there(lab):
        added, left = sum(lab.returned.values()), lab.shared.row.read()[0]
        return None if left == added else f"{added} were added, and it is {left}"

    setup = declare(row=versioned_row(0))
    assert explore(adds, check=all_there, setup=setup).verdict == "holds within bounds"
    found = explore(adds_blindly, check=all_there, setup=setup)
    assert str(found.counterexample.schedule) == "A B B A"


def test_a_fenced_write_is_displayed_as_plain_sql():
    def writes(me):
        me.shared.row.write(70, 3)

    trace = replay(writes, "A", workers="A", setup=declare(row=fenced_row(100)))
    output = "UPDATE data SET value = 70, fence = 3 WHERE id = 1 AND fence < 3"
    assert trace.steps[0].command == output
    assert trace.steps[0].transition.after["row.data 1"].text == "value 70, fence 3"


@pytest.mark.parametrize("move", ["A?", "A~"])
def test_a_lost_reply_or_request_raises_connection_lost(move):
    def writes(me):
        try:
            me.shared.row.write(70, 3)
        except ConnectionLost:
            return me.shared.row.read()

    left = replies(writes, declare(row=fenced_row(100)), f"{move} A")
    assert left == (70 if move == "A?" else 100)


@pytest.mark.parametrize("row", [fenced_row, versioned_row])
@pytest.mark.parametrize("value", [None, [1], 1.5])
def test_an_invalid_initial_value_is_rejected(row, value):
    with pytest.raises(LabkitError, match="must be a number or a string"):
        row(value)


def test_an_invalid_comparison_operator_is_rejected():
    with pytest.raises(LabkitError, match='expected "<", "<=" or "nothing"'):
        fenced_row(0, compare=">")
