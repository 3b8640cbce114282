"""Run PostgreSQL through pg_ctl, which Windows needs.

There, `postgres` refuses to run with administrator rights, and pg_ctl starts it without them.
Because pg_ctl then exits, this script stands in for the server's process: it has the same output,
and lives as long. It stops the server when its own input closes, as it does when the parent dies.
It imports only the standard library.
"""

import os
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

_NOT_RUNNING = 3  # an exit code of `pg_ctl status`


def command(bin_dir: Path, data: Path, options: list[str]) -> list[str]:
    """Return the command that runs this script. A shell reads the server's `options` unquoted."""
    return [sys.executable, "-I", "-S", __file__, str(bin_dir), str(data), " ".join(options)]


def stop(script: subprocess.Popen[bytes], bin_dir: Path, data: Path) -> None:
    """Stop the server, even if the script is gone: a Jupyter kernel kills its children on exit."""
    script.communicate()  # closes its input
    _shut_down(bin_dir, data)


def has_ended(bin_dir: Path, data: Path) -> bool:
    """Whether no server runs in `data`. One that was killed leaves its PID file behind."""
    if not (data / "postmaster.pid").exists():
        return True
    status = subprocess.run(
        [bin_dir / "pg_ctl", "status", "-D", data], stdin=subprocess.DEVNULL, capture_output=True
    )
    return status.returncode == _NOT_RUNNING


def _shut_down(bin_dir: Path, data: Path) -> None:
    if (data / "postmaster.pid").exists():
        subprocess.run(
            [bin_dir / "pg_ctl", "stop", "-D", data, "--wait", "--mode=immediate"],
            stdin=subprocess.DEVNULL,
            capture_output=True,
        )


def _supervise(bin_dir: Path, data: Path, options: str) -> int:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches every process of a console
    start = subprocess.Popen(
        [bin_dir / "pg_ctl", "start", "-D", data, "--wait", "--silent", "-o", options],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )

    def stop_at_end_of_input() -> None:
        os.read(sys.stdin.fileno(), 1)
        start.wait()  # until then, there may be no PID file
        with cleanup:
            _shut_down(bin_dir, data)

    cleanup = threading.Lock()
    threading.Thread(target=stop_at_end_of_input, daemon=True).start()
    assert start.stdout is not None
    for line in start.stdout:  # The server inherits this pipe, so it ends when the server does.
        os.write(sys.stdout.fileno(), line)
    with cleanup:  # Wait for `pg_ctl stop`, because Windows cannot remove a folder that is in use.
        shutil.rmtree(data, ignore_errors=True)
    return start.wait()


if __name__ == "__main__":
    sys.exit(_supervise(Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3]))
