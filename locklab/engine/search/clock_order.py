"""Keep a time that an external program has stored earlier than every later clock reading.

Virtual time counts milliseconds, and commands normally take none of it. Within a millisecond, each
program's clock has a fixed skew, which keeps values such as PHP's uniqid() distinct. The servers'
clocks have none. So if B makes a link expire "now", and A starts afterwards, time runs backwards:

                             instant writes               writes that take 1 ms
    B stores expires_at      00:00:00.000300              00:00:00.000300
    A reads its clock        00:00:00.000001, accepts     00:00:00.001001, refuses

The remedy is on the right: a command that writes a time with microseconds takes a millisecond. That
must apply to every schedule, because with serial runs alone, correct code would differ from them.

It multiplies the runs of a program, however, and most such times are an `updated_at` that nothing
compares. So at the first such write, the workers are run one at a time, with and without a
millisecond between them. Writes take time only if a worker then behaves differently.

Known gaps:

* The skews differ by up to 0.9 ms, and are corrected only if a serial run is affected. They are
  never corrected for a time that is encoded, rounded to milliseconds or stored by `--setup`. If
  serial runs then accept the expired link too, using it twice counts as correct.
* Two clock readings can be equal, although they would differ in production, so `<` gives another
  result. This affects Python function workers, column defaults, and Redis's TIME inside a script.
"""

import functools
import itertools
import re
from collections.abc import Iterator, Sequence

from locklab.engine.model import shapes
from locklab.engine.model.commands import Command, Pending
from locklab.engine.model.external import external_programs
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.shapes import command_text
from locklab.engine.model.timestamps import as_text, find_timestamps
from locklab.engine.model.value_guesses import IN_CLOSING_LINE
from locklab.engine.search.conduct import Conduct
from locklab.engine.search.deadline_discovery import reads_server_clock
from locklab.engine.search.reply_tree import Node
from locklab.engine.search.solo import Sleep, run_alone, until_error
from locklab.engine.search.state_space import PASS_TIME, STORE_STATE, StateSpace

_MAX_ORDERS, _MAX_STEPS, _MAX_SLEEPS = 6, 200, 3
#: Matches within a timestamp that has digits below a millisecond.
_FINE_DIGITS = re.compile(r"\.\d{4}|\d{13}\.\d|\d{16}")
_FINE_PRECISION = re.compile(r"(?:now|timestamp|sysdate) *\( *[4-6] *\)", re.IGNORECASE)
_RESP_LENGTH = re.compile(r"\$\d+\r\n")


class ClockOrder:
    """Decides once whether writes of a time take 1 ms, so that searches and replays agree."""

    def __init__(self) -> None:
        self._writes_take_time: bool | None = None
        self._writes_fine_time = functools.cache(_writes_fine_time)

    def attach(self, space: StateSpace) -> None:
        """Supply the decision to this state space, and use it for the experiment."""
        programs = external_programs(space.reply_tree.workers.values())
        if programs and not any(program.real_clock_reason for program in programs):
            space.store_states.takes_time = functools.partial(self._takes_time, space)

    def _takes_time(self, space: StateSpace, command: Command) -> bool:
        if self._writes_take_time is False or not self._writes_fine_time(command):
            return False
        if self._writes_take_time is None:
            serial = StateSpace(space.reply_tree.workers, stores_of=space)
            self._writes_take_time = any(_gap_matters(serial, each) for each in _orders(space))
        return self._writes_take_time


def _has_fine_time(command: Command) -> bool:
    text = " ".join([command.text, *(as_text(word) for argv in command.argvs for word in argv)])
    return bool(_FINE_DIGITS.search(text)) and any(
        _FINE_DIGITS.search(text, match.start, match.end) for match in find_timestamps(text)
    )


def _writes_fine_time(command: Command) -> bool:
    """Whether a command may store microseconds, from the program's clock or the database's."""
    if (statement := command.statement) is None:
        return command.store == "redis" and _has_fine_time(command)
    uses_fine_clock = statement.clock_calls and (
        statement.dialect.name == "postgres" or _FINE_PRECISION.search(command_text(command))
    )
    return bool(statement.access.tables_written and (uses_fine_clock or _has_fine_time(command)))


def _orders(space: StateSpace) -> list[tuple[str, ...]]:
    """Return an order of the workers for each order of their programs, with fast clocks first."""
    orders = itertools.permutations(sorted(space.worker_names, reverse=True))
    distinct: dict[tuple[int, ...], tuple[str, ...]] = {}
    for order in itertools.islice(filter(space.start_order.allows, orders), _MAX_ORDERS):
        distinct.setdefault(tuple(id(space.reply_tree.workers[name]) for name in order), order)
    return list(distinct.values())


def _gap_matters(space: StateSpace, order: Sequence[str]) -> bool:
    """Whether workers that run in this order act differently with 1 ms between them."""
    stores = space.store_states
    previous, stores.takes_time = stores.takes_time, None
    try:
        usual = list(_run_in_order(space, order, gap_ms=0))
        commands = [node.pending for node in usual if isinstance(node.pending, Command)]
        if any(map(reads_server_clock, commands)):  # it can be behind within one worker's run
            stores.takes_time = _writes_fine_time
        later = _run_in_order(space, order, gap_ms=1)
        pairs = itertools.zip_longest(map(_reaction, usual), map(_reaction, later))
        return any(first != second for first, second in pairs)
    finally:
        stores.takes_time = previous


def _run_in_order(space: StateSpace, order: Sequence[str], gap_ms: int) -> Iterator[Node]:
    """Yield the nodes through which the workers pass. One that keeps waiting is left there."""
    stores, state = space.store_states, space.start[STORE_STATE]
    with until_error():
        for worker in order:
            if gap_ms and worker != order[0]:
                state = stores.advance_time(state, stores.now_ms(state) + gap_ms).store_state
            steps = run_alone(space, worker, state, limit=_MAX_STEPS, sleep=Sleep.UNTIL_AWAKE)
            sleeps = 0
            for step in steps:
                yield step.node
                state, sleeps = step.store_state, sleeps + (step.move == PASS_TIME)
                if sleeps == _MAX_SLEEPS and not space.can_run(step.after):
                    break


def _reaction(node: Node) -> tuple[str, Conduct]:
    """Return a worker's last reply and its conduct since then, without times and tokens."""
    reply = _RESP_LENGTH.sub("", as_text(node.reply)) if isinstance(node.reply, bytes) else ""
    return _mask(reply), Conduct.at(node, shape=_shape, mask=_mask)


def _shape(action: Pending) -> str:
    return shapes.with_amounts(action) if isinstance(action, Command) else ""


def _mask(text: str) -> str:
    return IN_CLOSING_LINE.sub("", apply_display_names(text))
