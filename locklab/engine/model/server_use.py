"""The settings under which a database ran the workers' statements, for the report."""

from typing import NamedTuple


class ServerUse(NamedTuple):
    """What a store has seen so far. A program can change each setting for its own connection.

    Attributes:
        levels: the isolation levels.
        snapshot_isolation: the values of MariaDB's innodb_snapshot_isolation.
        time_zones: those of the statements that used the database's clock.
        pass_notice: why a pass may not apply to a similar server, or "".

    >>> print(ServerUse().including("READ COMMITTED", time_zone="+00:00"))
    READ COMMITTED, time zone UTC
    """

    levels: frozenset[str] = frozenset()
    snapshot_isolation: frozenset[str] = frozenset()
    time_zones: frozenset[str] = frozenset()
    pass_notice: str = ""

    def including(
        self, level: str, snapshot_isolation: bool | None = None, time_zone: str = ""
    ) -> ServerUse:
        """Add the settings of one statement."""
        switch = {True: {"on"}, False: {"off"}, None: set()}[snapshot_isolation]
        zone = "UTC" if time_zone == "+00:00" else time_zone
        return self._replace(
            levels=self.levels | {level.upper()},
            snapshot_isolation=self.snapshot_isolation | switch,
            time_zones=self.time_zones | ({zone} - {""}),
        )

    def __str__(self) -> str:
        parts = {
            "": self.levels,
            "innodb_snapshot_isolation ": self.snapshot_isolation,
            "time zone ": self.time_zones,
        }
        return ", ".join(name + " and ".join(sorted(seen)) for name, seen in parts.items() if seen)
