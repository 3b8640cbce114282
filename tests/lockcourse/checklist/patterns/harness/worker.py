"""One attempt of a worker: a thread that stops before each step until the scheduler resumes it."""

import json
import re
import threading

from tests.lockcourse.checklist.patterns.harness.scenario import CodeError, Request


class Crash(BaseException):
    """Unwinds a crashed worker. Every later step raises it again, so clean-up has no effect."""


class Worker:
    def __init__(self, name, lab, runtime, function):
        self.name = name
        self.lab = lab
        self.runtime = runtime
        self.db = runtime.db
        self.redis = runtime.redis
        self.call = runtime.call
        self.sql = runtime.sql
        self.exception = runtime.exception
        runtime.worker = self
        self.stopped = threading.Event()
        self.permit = threading.Semaphore(0)
        self.done = self.crashed = False
        self.error = None
        #: The callback that answers a framework's real HTTP requests and emails.
        self.service = None
        #: The step that is next or in progress: [worker, kind, text, reply].
        self.current = None
        #: The number of completed steps when the worker found a SQLite or file lock busy.
        self.busy_at = None
        self.thread = threading.Thread(target=self._run, args=(function,), daemon=True)
        self.thread.start()

    def _run(self, function):
        try:
            result = function(self)
            self.gate("return", "returns")  # a crash here loses only the acknowledgement
            self.reply(result)
            self.lab.results[self.name] = result
        except Crash:
            pass
        except BaseException as error:
            self.error = error
        self.done = True
        self.stopped.set()

    def _suspend(self):
        if not self.crashed:
            self.stopped.set()
            self.permit.acquire()
        if self.crashed:
            raise Crash

    def resume(self):
        self.stopped.clear()
        self.permit.release()

    def gate(self, kind, text):
        self.current = [self.name, kind, text, None]
        self._suspend()

    def reply(self, value):
        self.current[3] = value

    def wait_for_lock(self):
        """Wait for another worker's step. Return False if no other worker could take one."""
        before = self.busy_at = self.lab.progress
        self._suspend()
        self.busy_at = None
        return self.lab.progress != before

    def step(self, text, action, kind="service"):
        self.gate(kind, text)
        try:
            result = action()
        except Exception as error:
            self.reply(error)
            raise
        self.reply(result)
        return result

    def take_service(self, arguments, accepted):
        """Keep the `accepted` first arguments. The first surplus callback becomes the service."""
        self.service = next(filter(callable, arguments[accepted:]), self.service)
        return arguments[:accepted]

    def receive(self, to, key, body):
        """Return the status and body of the service's response."""
        result = self.service(*self.lab.callback_arguments(Request(to, key, body)))
        if isinstance(result, str | dict):
            return 200, result if isinstance(result, str) else json.dumps(result)
        return (200 if result is True or result is None else 500), "{}"

    def effect(self, text):
        self.step(text, lambda: self.lab.effects.append(text))

    def sleep(self, seconds):
        self.gate("sleep", "sleeps")
        # Oversleeping is always possible, and shortens polling for a crashed worker's lock.
        self.lab.advance(max(seconds, 1) if self.lab.crashed else seconds)

    def transaction(self, work):
        """Retry after MariaDB's snapshot conflict, as the listings' step tells a caller to."""
        for _ in range(2):
            try:
                return self._attempt(work)
            except CodeError as error:
                if not re.search(r"\b1020\b", error.message):
                    raise
        return self._attempt(work)

    def _attempt(self, work):
        self.runtime.control("begin")
        try:
            # SQLite cannot write from an outdated snapshot, so its callers lock first.
            verb = "DELETE" if self.lab.database == "sqlite" else "SELECT id"
            self.sql(f"{verb} FROM caller_data")
            result = work()
            self.sql("SELECT id FROM caller_data")  # fails if the code aborted the transaction
        except CodeError:
            try:
                self.runtime.control("rollback")
            except CodeError as error:
                if error.name != "NoActiveTransaction":  # Doctrine's connection has been closed.
                    raise
            raise
        self.runtime.control("commit")
        return result
