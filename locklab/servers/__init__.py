"""Run workers on real Redis and Valkey servers, to validate the simulation and show failures.

launcher        starts a temporary server, or connects to the user's own
server          the handle of a running server, and raw RESP connections
live_replay     replays one schedule on a real server
differential    sends each command to the server and the simulation, and compares them
failover        injects failovers and outages
real_resources  the SQL databases and other shared resources of a live run
conformance     replays many programs on all available servers
real_run        runs workers as real processes, with real pauses, failovers and evictions
lock_store      checks whether a server's configuration is suitable for locks
"""

from typing import TYPE_CHECKING

from locklab.engine.model.lazy import lazy

if TYPE_CHECKING:
    from locklab.engine.model.errors import NoServer
    from locklab.servers.conformance import verified_on
    from locklab.servers.differential import Disagreement
    from locklab.servers.launcher import available, running
    from locklab.servers.live_replay import replay_on
    from locklab.servers.server import Server
    from locklab.stores.postgresql.server import databases
    from locklab.stores.server_process import ServerGone

#: The module that defines each public name. Imports are lazy so that starting a server is fast.
_EXPORTS = {
    "Disagreement": ".differential",
    "NoServer": "locklab.engine.model.errors",
    "Server": ".server",
    "ServerGone": "locklab.stores.server_process",
    "available": ".launcher",
    "databases": "locklab.stores.postgresql.server",
    "replay_on": ".live_replay",
    "running": ".launcher",
    "verified_on": ".conformance",
}

__all__ = [
    "Disagreement",
    "NoServer",
    "Server",
    "ServerGone",
    "available",
    "databases",
    "replay_on",
    "running",
    "verified_on",
]
__getattr__ = lazy(__name__, _EXPORTS)
