"""Copy a server's output from stdin to its log on stdout, and keep that file small.

A full log starts again with its last lines, because error messages quote those. This runs as a
process of its own, so the server can still write while Lock Lab is suspended or has died. It ends
when the server does, and imports only the standard library.
"""

import os

MAX_BYTES = 10_000_000
_TAIL_BYTES = 1 << 16


def _copy(source: int, log: int) -> None:
    size, tail = 0, b""
    while chunk := os.read(source, _TAIL_BYTES):
        tail = (tail + chunk)[-_TAIL_BYTES:]
        try:
            if size + len(chunk) > MAX_BYTES:
                os.ftruncate(log, 0)
                size, chunk = os.lseek(log, 0, os.SEEK_SET), tail
            size += os.write(log, chunk)
        except OSError:  # The disk is full. Keep reading, or the server would get SIGPIPE.
            continue


if __name__ == "__main__":
    import signal

    signal.signal(signal.SIGINT, signal.SIG_IGN)  # On Windows, Ctrl-C reaches the whole console.
    _copy(0, 1)
