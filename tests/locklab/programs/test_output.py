"""Parsing event markers in a program's output, and diagnosing malformed ones."""

import pytest

from locklab import LabkitError
from locklab.programs.markers import may_be_event, parse_events
from tests.locklab.programs.test_bad_input import message_of


def test_markers_are_parsed_into_events():
    lines = [
        "labkit: enter",
        "[info] labkit: accepted the bank 7",
        "labkit:leave",
        "something",
        "labkit: effect order 7",
        "labkit: note ",
        "labkit: returned",
    ]
    assert list(parse_events(lines)) == [
        ("enter", ()),
        ("accepted", (("resource", "the bank"), ("number", 7))),
        ("leave", ()),
        ("effect", (("key", "order 7"),)),
        ("note", (("text", ""),)),
        ("returned", ()),
    ]


@pytest.mark.parametrize(
    ("line", "right"),
    [
        ("Labkit: leave", "labkit: leave"),
        ("labkit leave", "labkit: leave"),
        ("LABKIT: ENTER", "labkit: enter"),
        (" labkit - leave.", "labkit: leave."),
        ("[labkit] leave", "labkit: leave"),
        ("Labkit: effect Order 7", "labkit: effect Order 7"),
    ],
)
def test_a_misspelled_marker_gets_a_correction(line, right):
    with pytest.raises(LabkitError) as caught:
        list(parse_events(["something", line]))
    assert str(caught.value) == f'printed "{line.strip()}". To report an event, write "{right}"'


def test_other_lines_are_ignored():
    lines = [
        "locklab",
        "labkit lost its connection",
        "we use labkit: no",
        "Labkit notes",
        "leave",
        "I leave labkit",
        "labkit effect",
    ]
    assert list(parse_events([line for line in lines if "labkit:" not in line])) == []


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("labkit: leaves", "The known events are: enter, leave"),
        ("labkit:", "The known events are: enter, leave"),
        ("labkit: granted", 'followed by number, as in "labkit: granted 7"'),
        ("labkit: granted seven", 'followed by number, as in "labkit: granted 7"'),
        ("labkit: accepted 7", 'followed by resource and number, as in "labkit: accepted stock 7"'),
        ("labkit: effect", 'followed by key, as in "labkit: effect stock"'),
    ],
)
def test_a_missing_marker_argument_is_reported(line, message):
    with pytest.raises(LabkitError) as caught:
        list(parse_events([line]))
    assert message in str(caught.value)


@pytest.mark.parametrize(
    "statement",
    [
        'print(f"labkit: effect {order.id}")',
        "console.log(`labkit: returned ${total}`);",
        'fwrite(STDERR, "labkit: enter");',
        'echo "labkit: effect $order->id";',
    ],
)
def test_a_statement_that_a_traceback_quotes_is_no_marker(statement):
    assert not may_be_event(f"    {statement}")


@pytest.mark.parametrize("prefix", ["", "[08:00] local.INFO: ", 'level=info msg="', "run(7) "])
def test_a_logger_may_put_text_before_a_marker(prefix):
    assert may_be_event(f"{prefix}labkit: effect sync")


def test_a_marker_error_names_the_program(php):
    message = message_of(php('$redis->incr("n"); echo "Labkit: leave\n"; $redis->incr("n");'))
    assert message.startswith("Worker A, php ") and 'write "labkit: leave"' in message
