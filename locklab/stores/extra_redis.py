"""Additional simulated Redis servers, for split-brain and quorum scenarios.

Each is a separate store. Lost replies (`?`) and requests (`~`) can be injected here too, but the
server faults (schedule steps `f`, `e`, `d` and `u`) affect only the main server, `me.redis`.
"""

from collections.abc import Callable
from dataclasses import replace

from redis import Redis

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.store import Store
from locklab.engine.redis.store import FakeRedis
from locklab.engine.runtime.connection import plain_client


class redis_server:  # noqa: N801  (used like a function)
    """Declare a Redis server as `lab.shared.<name>`. Workers call `me.shared.<name>.set(...)`."""

    def store(self) -> Store:
        return FakeRedis()

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> Redis:
        return plain_client(
            lambda command: ask(replace(command, store=name, text=f"{name}: {command}")),
            new_session,
        )
