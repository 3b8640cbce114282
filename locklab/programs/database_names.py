"""Notice a program that uses two databases, because the check has only one.

Any name leads to that one, so a program may keep its own. But with a second name, tables that are
separate in production would be shared. A Laravel application's default database always counts,
because the migrations have filled it.

Known gap: two different programs that use one name each are taken to mean the same database.
"""

from collections.abc import Callable, Mapping, Sequence

from locklab.engine.model.verdict import Doubt, Reason
from locklab.programs.laravel.connection import Connection, find_connection
from locklab.programs.proxies.database_env import OWN_DATABASE


class DatabaseNames:
    """The databases of one program. See `find_connection` for the arguments.

    Attributes:
        used: the names under which any run has accessed a table. The SQL proxies add to it.
    """

    def __init__(
        self,
        command: Sequence[str],
        environment: Mapping[str, str],
        run: Callable[[str], Sequence[str]],
    ) -> None:
        self._command, self._environment, self._run = command, environment, run
        self._connections: dict[str, Connection] = {}
        self._own: set[str] = set()
        self.used: set[str] = set()

    def environment(self, protocol: str, database: str) -> dict[str, str]:
        """Return the variables that choose the program's default connection, if it has one.

        Args:
            database: the name that this run is given. It differs in every search.
        """
        self._own.add(database)
        if protocol not in self._connections:
            connection = find_connection(self._command, self._environment, protocol, self._run)
            self._connections[protocol] = connection
        return self._connections[protocol].environment

    def doubt(self) -> Doubt | None:
        defaults = {each.database for each in self._connections.values() if each.database}
        used = set(self.used)
        for own in self._own:
            used = {name.replace(own, OWN_DATABASE) for name in used}
        if len(names := sorted(defaults | used)) < 2:
            return None
        return Doubt(Reason.SECOND_DATABASE, {"first": names[0], "second": names[1]})
