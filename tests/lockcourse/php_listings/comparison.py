"""Run a PHP file beside its Python worker in every schedule, and find the line of each command.

After each step, both must have the same commands, replies, Lua, data, results, verdict and
possible next steps. A branch that no schedule within the stepper's bounds takes is not compared.
SQL runs on PostgreSQL, as it does in the steppers. Finding the lines needs PHP's pcntl extension.
"""

import re
from collections.abc import Hashable, Iterator, Sequence
from contextlib import ExitStack, closing
from itertools import zip_longest
from pathlib import Path
from typing import Any

from lockcourse.exercises.php import DB, REDIS, PhpAnswer
from lockcourse.php_listings.listing import Stacks, functions, place
from locklab.drawing.stepper.model import Stepper
from locklab.engine.model.commands import Ended
from locklab.engine.model.schedule import RUN
from locklab.engine.model.trace import Step, Trace
from locklab.programs.call_stacks import capture
from tests.lockcourse.php_listings.steppers import Settings, ShownWorker

#: The argument for a PHP parameter of each type.
_CONNECTIONS = {"Redis": REDIS, "PDO": DB}
#: The further arguments of the PHP functions whose Python looks them up by `me.name`.
_ARGUMENTS: dict[str, dict[str, list[Any]]] = {
    "checkOut": {"A": [[1, 2]], "B": [[2, 1]]},
    "payLater": {"A": [42], "B": [43]},
}
#: An owner token: PHP's 32 hex digits, perhaps shortened, or Python's "token-A-1" or "A-1".
_TOKEN = re.compile(r"\b([0-9a-f]{6})(?:[0-9a-f]{26}|\.{3})|\b(?:token-)?([A-D]-\d+)\b")

History = tuple[Hashable, ...]


class Mismatch(Exception):
    """The PHP cannot be shown in place of the Python."""


class _Unmerged(Stepper):
    _reductions = "off"  # Merged states can differ in their lines.

    @property
    def state(self) -> Hashable:
        return self._node


def compare(worker: ShownWorker, file: Path, *, each_line_once: bool = False) -> Stacks:
    """Compare the two under the settings of each stepper, and return the PHP's lines.

    Args:
        each_line_once: save PHP runs by trusting that a command comes from the same line in every
            schedule. The commands themselves are still compared in all of them.

    Raises:
        Mismatch: with a shortest schedule in which they differ.
    """
    stacks: Stacks = {}
    for settings in worker.settings:
        for python_place, lines in _lines(worker.function, file, settings, each_line_once):
            if not lines or stacks.setdefault(python_place, lines) != lines:
                raise Mismatch(
                    f"{file.name} must send the command at Python's {python_place} from one line."
                )
    return dict(sorted(stacks.items()))


def _lines(
    function: Any, file: Path, settings: Settings, each_line_once: bool
) -> Iterator[tuple[str, list[int]]]:
    """Yield the place of each command in the Python, with the PHP's call stack."""
    programs = _programs(file, settings.get("workers", "AB"))
    php_settings = {name: value for name, value in settings.items() if name != "workers"}
    commands: dict[History, tuple[str, Trace]] = {}
    with ExitStack() as stack:
        for program in programs.values():  # Otherwise, every step would end its processes.
            stack.enter_context(program)
        python = stack.enter_context(closing(_Unmerged(function, bounded=True, **settings)))
        php = stack.enter_context(closing(_Unmerged(programs, bounded=True, **php_settings)))
        for python_place in _step_together(python, php, file):
            # Equal replies always lead to the same line.
            commands.setdefault(_history(php.trace.steps), (python_place, php.trace))
        # Each capture starts PHP again, so begin with the long runs, which contain the short ones.
        while commands:
            _, trace = commands[max(commands, key=len)]
            name = str(trace.steps[-1].move.worker)
            places = {
                step.number: commands.pop(history)[0]
                for end, step in enumerate(trace.steps, 1)
                if step.move.worker == name and (history := _history(trace.steps[:end])) in commands
            }
            run = dict(capture(programs[name], name, trace, list(places)))
            for number, python_place in places.items():
                frames = reversed(run.get(number, ()))
                yield python_place, [frame.line for frame in frames if frame.file == str(file)]
            if each_line_once:
                commands = {
                    history: command
                    for history, command in commands.items()
                    if command[0] not in places.values()
                }


def _step_together(python: _Unmerged, php: _Unmerged, file: Path) -> Iterator[str]:
    """Take every step from every pair of states. After a command, yield where Python sent it."""
    seen = set()
    queue = [("", "")]  # a schedule, and the place of its last step if that is a command
    for schedule, python_place in queue:  # The queue grows during the loop.
        python.set_schedule(schedule)
        php.set_schedule(schedule)
        for expected, actual in zip_longest(_behaviour(python), _behaviour(php)):
            if expected != actual:
                raise Mismatch(
                    f'{file.name} differs from its Python after the steps "{schedule}".\n'
                    f"Python: {expected}\nPHP:    {actual}"
                )
        if python_place:
            yield python_place
        if (states := (python.state, php.state)) not in seen:
            seen.add(states)
            for move in (option.move for option in python.options if option.enabled):
                at = place(python.positions(str(move.worker))) if move.kind == RUN else ""
                queue.append((f"{schedule} {move}".strip(), at))


def _history(steps: Sequence[Step]) -> History:
    """The worker that took the last step, with all its commands and replies."""
    worker = steps[-1].move.worker
    return worker, *((s.command, s.reply) for s in steps if s.move.worker == worker)


def _programs(file: Path, workers: str) -> dict[str, Any]:
    """For each worker, a program that calls the file's first function."""
    name, *types = re.findall(r"(?:function |\(|, )(\w+)", functions(file)[0].lines[0])
    create = PhpAnswer(file).function(name, *filter(None, map(_CONNECTIONS.get, types)))
    arguments = _ARGUMENTS.get(name, {})
    programs: dict[str, Any] = {worker: create(*arguments.get(worker, ())) for worker in workers}
    for program in programs.values():
        program.keeps_recordings = True  # `capture` follows them.
    return programs


def _behaviour(stepper: Stepper) -> list[str]:
    """Each command and reply, the results, the verdict and the next steps. Tokens get numbers."""
    trace, tokens = stepper.trace, dict[str, int]()
    facts = [stepper.error]
    facts += [f"{step.move} {step.at_ms} {_command(step)} → {step.reply}" for step in trace.steps]
    facts += [f"{key} = {value.text}" for key, value in sorted(stepper.contents.items())]
    for worker, action in trace.pending.items():
        if isinstance(action, Ended):  # The two languages name their exceptions differently.
            facts.append(f"{worker} {'raised' if action.error else action}")
    facts += [str(trace.broken), str([str(one.move) for one in stepper.options if one.enabled])]

    def numbered(token: re.Match[str]) -> str:
        return f"<token {tokens.setdefault(token[1] or token[2], len(tokens))}>"

    return [_TOKEN.sub(numbered, fact) for fact in facts]


def _command(step: Step) -> str:
    """A command with its Lua. For SET, redis-py sends "NX EX 10" and phpredis "ex 10 nx"."""
    command, words = step.transition.command, step.command.split()
    if command and command.name == "SET":
        words[3:] = sorted(map(str.upper, words[3:]))
    return " ".join(words + (command.script.decode().split() if command else []))
