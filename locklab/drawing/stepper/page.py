"""The stepper's messages and table rows, as plain text."""

from collections.abc import Collection, Iterator

from locklab.drawing.captions import describe_reply
from locklab.drawing.labels import shorten_tokens
from locklab.drawing.stepper.model import Stepper
from locklab.engine.model import schedule as moves
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import clock_time, duration
from locklab.engine.model.schedule import Move
from locklab.engine.model.store import Contents, Key
from locklab.engine.model.trace import Step, Trace

# -- the trace table ------------------------------------------------------------------------------
#
# Lanes (the server or a worker) can be hidden to show a single worker's point of view. With the
# server hidden, a lost request is indistinguishable from a lost reply.

SERVER = "server"
TITLES = ("#", "step", "time", "command", "reply", "notes")
Row = tuple[str, ...]


def hidden_lanes(text: str, worker_names: Collection[str]) -> frozenset[str]:
    """The lanes named in a text such as "server" or "server B".

    Raises:
        LabkitError: for a lane that does not exist.
    """
    lanes = str(text).split()
    for lane in lanes:
        if lane != SERVER and lane not in worker_names:
            possible = ", ".join([SERVER, *worker_names])
            raise LabkitError(f'hide="{text}": there is no lane "{lane}". Choose from: {possible}.')
    return frozenset(lanes)


def rows(trace: Trace, hidden: Collection[str] = ()) -> list[Row]:
    """Return the visible steps, renumbered from 1, with the columns in `TITLES`."""
    visible = [row for step in trace.steps for row in visible_row(step, hidden)]
    return [(str(number), *row) for number, row in enumerate(visible, 1)]


def visible_row(step: Step, hidden: Collection[str]) -> Iterator[Row]:
    """Yield a step's row without its number, unless the whole step is hidden."""
    move, reply, notes = str(step.move), step.reply, step.notes
    is_server_step = step.move.kind == moves.LATE_REQUEST or (
        step.move.worker is None and step.move.kind != moves.TIME
    )
    if step.move.worker in hidden or (is_server_step and SERVER in hidden):
        return
    if SERVER in hidden:
        if step.move.is_fault and step.move.kind != moves.CRASH:
            move, reply = move.removesuffix(step.move.kind), "(no reply)"
        if step.move.kind == moves.TIME:  # drop the expiry notes, which always come first
            expired = set(step.transition.before) - set(step.transition.after)
            notes = notes[len(expired) :]
    hidden_prefixes = tuple(f"{lane}{end}" for lane in hidden for end in (" ", "'", ":"))
    kept = "; ".join(note for note in notes if not note.startswith(hidden_prefixes))
    yield move, clock_time(step.at_ms), step.command, reply, kept


# -- status messages ------------------------------------------------------------------------------

NO_INVARIANT = "There is no invariant to check. Pass one with check=..."
VIOLATED, REACHED = "Invariant violated:", "Goal reached:"
_PHP_WORDS = {
    "returned True": "returned true",
    "returned False": "returned false",
    "raised DeadlockDetected": "raised PDOException",
}


def messages(stepper: Stepper) -> list[tuple[str, str]]:
    """Headings and sentences for the status area of a stepper that has no goal."""
    return [last_step(stepper), (VIOLATED, score(stepper)), ("Finished:", finished(stepper))]


def last_step(stepper: Stepper) -> tuple[str, str]:
    """The last step's number as a heading, and its description."""
    steps = len(stepper.trace.steps)
    return f"Step {steps}:" if steps else "Start:", describe_last_step(stepper)


def describe_last_step(stepper: Stepper) -> str:
    """The last step and its result, as a sentence."""
    steps = stepper.trace.steps
    return describe_step(steps[-1]) if steps else "Choose which worker runs first."


def describe_step(step: Step) -> str:
    """Describe a step, its reply and its side effects in one sentence."""
    reply = f" → {step.reply}" if step.reply and not step.move.is_fault else ""
    command, received = step.transition.command, step.transition.reply
    if reply and command and command.statement and isinstance(received, bytes):
        reply = f" → {describe_reply(command, received, step.transition)}"
    action = step.spoken
    if step.move.kind == moves.TIME:
        action = action.replace(clock_time(step.at_ms), duration(step.at_ms), 1)
    notes = "".join(f"; {note}" for note in step.notes if note not in step.spoken)
    return shorten_tokens(f"{action}{reply}{notes}.")


def in_php_words(text: str) -> str:
    """Spell a worker's result as PHP does, for a reader who sees its code in PHP."""
    for python, php in _PHP_WORDS.items():
        text = text.replace(python, php)
    return text


def score(stepper: Stepper, adjective: str = "failing") -> str:
    """Describe the violation, if any, and compare its schedule with the shortest one."""
    trace = stepper.trace
    if trace.broken is None:
        return ""
    steps = trace.broken_at or 0
    result = f"{trace.broken}. That took {count_steps(steps)}"
    best = stepper.shortest
    if best is None and not stepper.full_search.finished:
        return f"{result}; searching for a shorter schedule."
    if best is None or steps < len(best):
        limit = (
            stepper.full_search.stopped and f" before it stopped at {stepper.full_search.stopped}"
        )
        return f"{result}; the search ({stepper.bounds}) found nothing that short{limit}."
    if steps > len(best):
        return f"{result}; the shortest {adjective} schedule has {len(best)}."
    return f"{result}, the fewest possible."


def finished(stepper: Stepper) -> str:
    """Describe a complete schedule without a violation; otherwise return ""."""
    if not stepper.trace.complete or stepper.trace.broken is not None:
        return ""
    verdict = " This schedule does not violate the invariant." if stepper.has_invariant else ""
    return f"No steps are left.{verdict}"


def counts(stepper: Stepper, outcome: str = "violate the invariant") -> str:
    """How many schedules there are, and how many of them violate the invariant."""
    if not stepper.has_invariant:
        return NO_INVARIANT
    if not stepper.full_search.finished:
        return progress(stepper)
    whole = stepper.full_search
    total = f"{whole.schedules:,} schedules {outcome} ({stepper.bounds})."
    if whole.stopped:
        limit = f"The search stopped at {whole.stopped}."
        return f"At least {whole.violating:,} of at least {total} {limit}"
    return f"{whole.violating:,} of {total} This is a count, not a probability."


def hint(stepper: Stepper) -> str:
    """The shortest continuation that violates the invariant, or why there is none."""
    if not stepper.has_invariant:
        return NO_INVARIANT
    if stepper.trace.broken is not None:
        return "The invariant is already violated. Undo or restart to try another schedule."
    path, stopped = stepper.path_to_violation
    if path:
        first = option_label(stepper, path[0])
        return f"A violation is {count_steps(len(path))} away: {path}. Start with {first}."
    if not stepper.searched:
        return progress(stepper)
    if stopped:
        return f"The search stopped at {stopped}. It found no violation, but one may still exist."
    if stepper.shortest is not None:
        return (
            f"No violation is reachable from here ({stepper.bounds}). Undo or restart: "
            f"the shortest failing schedule has {count_steps(len(stepper.shortest))}."
        )
    if stepper.undecided_reason:
        return f"No violation was found, but the result is inconclusive. {stepper.undecided_reason}"
    return (
        f"The invariant holds in every schedule ({stepper.bounds}). "
        f"Not tested: {stepper.bounds.not_tried}."
    )


def progress(stepper: Stepper, *, reveal: bool = True) -> str:
    """The progress of the search and, if `reveal`, the shortest failing schedule once known."""
    best = stepper.shortest
    known = f" The shortest failing schedule is {best}." if best and reveal else ""
    return f"Searching: {stepper.states:,} states so far. You can keep stepping.{known}"


def option_label(stepper: Stepper, move: Move) -> str:
    return next((str(option) for option in stepper.options if option.move == move), str(move))


def count_steps(steps: int) -> str:
    return "1 step" if steps == 1 else f"{steps} steps"


# -- stored data -----------------------------------------------------------------------------------


def store_rows(contents: Contents) -> list[tuple[str, str, str]]:
    """Return a (key, value, expiry) row for each stored value."""
    return [
        (*describe_entry(key, value), _expiry_label(value.expires_at_ms, value.row))
        for key, value in sorted(contents.items())
    ]


def describe_entry(key: str, value: Key) -> tuple[str, str]:
    """Return a name and a text for readers, as in ("customers (id 1)", "credit 70")."""
    store, _, name = key.partition(".")
    text = shorten_tokens(value.text)
    if row := value.table_row:
        others = [column for column in row.columns if column not in value.named_by]
        if not others:  # The whole row is its primary key, which the name already shows.
            text = "(exists)"
        elif len(others) == 1:
            text = f"{others[0]} {text}"
        table = name.removesuffix(f" {row.key}")
        return f"{table} ({', '.join(value.named_by) or 'row'} {row.key})", text
    if value.row:  # a service's completed requests, or a key that it remembers
        return f"{'Completed' if name == 'done' else name} at {store}", text
    return key, text


def _expiry_label(expires_at_ms: int | None, row: bool) -> str:
    if expires_at_ms is None:
        return "" if row else "never"
    return f"after {expires_at_ms} ms"
