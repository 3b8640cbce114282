"""Tell a database whether external programs take part in the current search or replay.

They get the time zone of the user's MySQL server, whereas Python workers get UTC. The seed rows
must use the same zone, so it has to be chosen before any worker connects.
"""

import contextlib
from collections.abc import Iterator

_programs: list[object] = []


@contextlib.contextmanager
def by(program: object) -> Iterator[None]:
    _programs.append(program)
    try:
        yield
    finally:
        _programs.remove(program)


def is_active() -> bool:
    return bool(_programs)
