"""Run the browser's PostgreSQL store natively, with the page's JavaScript in a Node.js process."""

import atexit
import contextlib
import shutil
import struct
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

import pytest

from lockcourse.exercises.marking import Mark
from lockcourse.publish.browser import build_pglite, limits, node, postgres
from lockcourse.publish.browser.cache import cached
from lockcourse.publish.browser.pglite import connection

WEB = Path(build_pglite.__file__).with_name("web")


def start():
    node_modules = node.installed_packages()
    inputs = [node.LOCK_FILE, WEB / "prepare_pglite.mjs", Path(build_pglite.__file__)]
    files = cached(
        "pglite-uncompressed",
        [path.read_bytes() for path in inputs],
        lambda folder: build_pglite.write(node_modules, folder),
    )
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        (folder / "node_modules").symlink_to(node_modules)
        shutil.copy(WEB / "pglite.mjs", folder)
        server = shutil.copy(Path(__file__).with_name("sql_server.mjs"), folder)
        # The optimizing compiler would take more CPU time than it saves.
        command = ["node", "--liftoff-only", server, files]
        process = stack.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        )
        stack.callback(process.kill)
        atexit.register(stack.pop_all().close)

    def exchange(messages, horizon):
        process.stdin.write(struct.pack(">II", horizon, len(messages)) + messages)
        process.stdin.flush()
        (length,) = struct.unpack(">I", process.stdout.read(4))
        return process.stdout.read(length)

    return exchange


@contextlib.contextmanager
def on_pglite():
    """Make `postgres(...)` use PGlite. Yields the reasons why the code cannot be checked."""
    with pytest.MonkeyPatch.context() as patch, limits.recording() as reasons:
        patch.setattr(connection, "start", start)
        for replacement in postgres.REPLACEMENTS:
            patch.setattr(*replacement)
        yield reasons


class Comparison(NamedTuple):
    """The marks for one answer. If there is a `refusal`, the page shows that instead of a mark."""

    server: Mark
    pglite: Mark
    refusal: str

    @property
    def result(self):
        if self.refusal:
            return "cannot be checked"
        server, pglite = self.server, self.pglite
        if (server.solved, server.undecided) != (pglite.solved, pglite.undecided):
            return "contradiction"
        return "same feedback" if repr(server) == repr(pglite) else "same mark"


def compare(grade, server_mark=None):
    """Call `grade` on PGlite, and on the real server unless that mark is given."""
    with on_pglite() as reasons:
        mark = grade()
    return Comparison(server_mark or grade(), mark, reasons[0] if reasons else "")
