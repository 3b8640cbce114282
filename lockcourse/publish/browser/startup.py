"""Prepare Pyodide for the course. Nothing here has an effect until `start` is called."""

import gc
import importlib
import signal
import sys
import sysconfig
import time

from lockcourse.publish.browser import host
from lockcourse.publish.browser.adapters import greenlet, hiredis, lupa

#: The adapter for each module that needs one.
_ADAPTERS = {"greenlet": greenlet, "hiredis": hiredis, "lupa": lupa, "lupa.lua51": lupa}
_TICK_S = 0.25
#: Time limits last this many times longer here, because Python is slower in a browser. Otherwise,
#: an answer that passes in the workbook could run out of time, or be taken for an endless loop.
_SLOWDOWN = 4


def start() -> None:
    """Install the adapters. Everything else is imported after them, because it needs them."""
    gc.disable()  # imports create only objects that stay
    # Pyodide's prefix "/" gives the path "//lib", so graders would take redis-py for an answer.
    sysconfig.get_config_vars().update(base="", platbase="", installed_base="")
    for name, adapter in _ADAPTERS.items():
        sys.modules[name] = adapter
    greenlet.connect()
    lupa.connect()

    from lockcourse.publish.browser import missing, postgres
    from locklab.engine.runtime import time_limit

    # This imports the libraries, whose search for optional packages `missing` must not report.
    importlib.import_module("lockcourse.publish.browser.cells")
    _start_watchdog()
    time_limit._clock = lambda: time.monotonic() / _SLOWDOWN
    postgres.install()
    missing.install()
    gc.freeze()
    gc.enable()


def _start_watchdog() -> None:
    """Drive the watchdog from a timer signal, because Pyodide has no threads.

    Its clock counts the signals, which arrive only while Python runs. Like CPU time, it therefore
    stands still during a download, and while the browser or the computer is asleep.
    """
    from locklab.engine.runtime import watchdog

    elapsed_s = 0.0
    raise_if_overdue = watchdog.without_thread(lambda: elapsed_s)

    def tick(*_: object) -> None:
        nonlocal elapsed_s
        elapsed_s += _TICK_S / _SLOWDOWN
        raise_if_overdue()

    signal.signal(signal.SIGUSR1, tick)
    host.javascript().tickEvery(_TICK_S, int(signal.SIGUSR1))
