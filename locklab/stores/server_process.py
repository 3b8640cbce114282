"""Start private server processes, and describe running servers and their failures.

A private server runs in a temporary directory that only its owner can access. A watchdog shell
reads from a pipe that closes when this process ends, even by SIGKILL, and then kills the server.
Windows has no such shell, so Redis stops there only on a normal exit. PostgreSQL has `pg_ctl.py`.
"""

from __future__ import annotations

import contextlib
import os
import secrets
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from locklab.engine.model.errors import LabkitError

#: The startup timeout and the reply timeout, in seconds.
STARTUP_TIMEOUT_S, TIMEOUT_S = 30.0, 5.0
SOCKET_PATH_MAX = 100  # bytes; macOS allows 104, Linux 108
NOBODY = 65534

#: Forks the watchdog, then replaces the shell with the server ("$@"). End of file on stdin means
#: that the parent died: the watchdog sends signal $1 to the server and removes directory $0,
#: retrying because the server may still be writing files.
_WATCHDOG_SCRIPT = """
exec 3<&0 </dev/null
(read -r _ <&3 || {
    kill -$1 $$
    tries=0
    until rm -rf -- "$0" 2>/dev/null || [ $((tries += 1)) -gt 100 ]; do sleep 0.1; done
}) &
shift
exec "$@" 3<&-
"""


class ServerGone(LabkitError):
    """A server has stopped or is not responding."""

    #: The driver's own message, for a server that we did not start.
    detail = ""


@dataclass(frozen=True)
class RunningServer:
    """A running server. `process` and `log` are None if the user provided it."""

    kind: str
    url: str
    name: str
    version: str = ""
    process: subprocess.Popen[bytes] | None = None
    log: Path | None = None

    @property
    def stopped(self) -> bool:
        return self.process is not None and self.process.poll() is not None

    def unavailable_error(self, error: object) -> ServerGone:
        """Build the exception for an unresponsive server, with any available diagnostics."""
        detail = str(error).strip()
        if self.process is None:
            failure = ServerGone(f"{self.name} does not answer ({detail}). Is it running?")
            failure.detail = detail
            return failure
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(1)  # it may be exiting
        return ServerGone(f"{self.name} {self.state(detail)} {self.restart_hint}")

    @property
    def restart_hint(self) -> str:
        """The sentence in that exception that explains how to restart the server."""
        return "A new server starts when the next resource is declared."

    def state(self, error: object) -> str:
        """Say whether the process hangs or has exited, and quote the end of its log."""
        code = self.process.poll() if self.process else None
        lines = self.log.read_text("utf-8", "replace").split("\n") if self.log else []
        output = " / ".join(line.strip()[:120] for line in lines[-4:] if line.strip()) or "nothing"
        status = f"hangs ({error})" if code is None else f"has stopped (exit code {code})"
        return f"{status}. Its last output: {output}."


def spawn_server(
    command: list[str], folder: Path, *, stop_signal: int = 9, **user: Any
) -> subprocess.Popen[bytes]:
    """Start a server under the watchdog, in `folder`, with its output in the file "log".

    Args:
        stop_signal: the signal that the watchdog sends if this process dies.
        user: the user and group arguments for `subprocess.Popen`.
    """
    watchdog = (
        ["sh", "-c", _WATCHDOG_SCRIPT, str(folder), str(stop_signal)] if os.name == "posix" else []
    )
    with (folder / "log").open("wb") as log:
        # A new session shields the server from Ctrl-C, so that we can stop it ourselves.
        return subprocess.Popen(
            [*watchdog, *command],
            cwd=folder,
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=log,
            stderr=log,
            start_new_session=True,
            **user,
        )


def reap_server(process: subprocess.Popen[bytes]) -> None:
    """Wait for a server to exit, then dismiss its watchdog by writing a line to the pipe."""
    assert process.stdin is not None
    process.wait()
    with contextlib.suppress(OSError):
        process.stdin.write(b"\n")
    process.stdin.close()


def random_password() -> str:
    """A password for a temporary account, with every character class that policies require."""
    return f"{secrets.token_urlsafe(24)}aZ7-bY4_"


def unprivileged_user(folder: Path) -> dict[str, Any]:
    """If running as root, give `folder` to "nobody" and return that user's `Popen` arguments."""
    if os.name != "posix" or os.geteuid() != 0:
        return {}
    os.chown(folder, NOBODY, NOBODY)
    return {"user": NOBODY, "group": NOBODY, "extra_groups": []}
