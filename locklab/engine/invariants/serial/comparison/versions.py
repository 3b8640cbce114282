"""Recognize the entries that a versioned or tagged cache has left behind.

A writer invalidates such a cache by changing a version that is part of the keys. A reader that has
already read the old version may then store the new value under the old key. No serial run does
that, but it is harmless, because the key is dead: the workers no longer read it.

Code outside the check may still read it, so this is a reason for "undecided", never for "holds".
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING

from locklab.engine.invariants.serial.comparison.atoms import split
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.store import split_database
from locklab.engine.model.transitions import key_of, qualified_key

if TYPE_CHECKING:
    from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun


def find_versioned_keys(serial: SerialExecutions) -> list[set[str]]:
    """Return the names of each entry that a worker fills under different keys in the serial runs.

    When that worker runs again, it must look up the same key, as it would not for a new record.
    """
    fills: defaultdict[tuple[str, int, str], dict[str, SoloRun]] = defaultdict(dict)
    for result in serial.results(serial.worker_names, 0):
        for run in result.runs:
            for name in _missed_keys(run):
                if name in serial.contents(run.store_state):
                    database, key = split_database(name)
                    template = split(apply_display_names(key)).template
                    fills[run.worker, database, template][name] = run
    return [
        set(runs)
        for (worker, _, _), runs in fills.items()
        if len(runs) > 1
        and all(_uses(serial.try_alone(worker, runs[name].store_state), name) for name in runs)
    ]


def is_dead(serial: SerialExecutions, store_state: int, name: str) -> bool:
    """Whether each worker can run again from a final state, and none of them uses this key."""
    runs = (serial.try_alone(worker, store_state) for worker in sorted(serial.worker_names))
    return all(run and not _uses(run, name) for run in runs)


def _missed_keys(run: SoloRun) -> Iterator[str]:
    for step in run.steps:
        if step.command and step.command.store == "redis":
            name = key_of(step.command, step.command.argvs[0])
            if name not in step.after:
                yield name


def _uses(run: SoloRun | None, name: str) -> bool:
    commands = [step.command for step in run.steps if step.command] if run else []
    return any(
        qualified_key(command, word) == name
        for command in commands
        if command.store == "redis"
        for argv in command.argvs
        for word in argv[1:]
    )
