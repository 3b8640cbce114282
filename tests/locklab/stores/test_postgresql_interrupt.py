"""A signal interrupts a long PostgreSQL statement."""

import contextlib
import signal
import sys
import threading

import pytest

from locklab.stores.postgresql.backend import Backend
from locklab.stores.postgresql.server import database_server


@pytest.mark.server
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX signals")
def test_an_interrupt_cancels_the_statement_and_keeps_the_connection():
    with contextlib.ExitStack() as stack:
        session, observer = (
            stack.enter_context(contextlib.closing(Backend(database_server(), "", "public")))
            for _ in range(2)
        )
        previous = signal.signal(signal.SIGINT, signal.default_int_handler)
        stack.callback(signal.signal, signal.SIGINT, previous)
        state = f"SELECT wait_event FROM pg_stat_activity WHERE pid = {session.pid}"

        def interrupt():
            while observer.run_sql(state) != [[("PgSleep",)]]:
                pass
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

        threading.Thread(target=interrupt, daemon=True).start()
        with pytest.raises(KeyboardInterrupt):
            session.run_sql("SELECT pg_sleep(86400); SET application_name = 'completed'")
        assert session.run_sql("SHOW application_name") != [[("completed",)]]
