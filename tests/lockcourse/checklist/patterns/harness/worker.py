"""One attempt of a worker: a thread that stops before each step until the scheduler resumes it."""

import threading

from lockcourse.checklist.code.scenario import CodeError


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

    def effect(self, text):
        self.step(text, lambda: self.lab.effects.append(text))

    def sleep(self, seconds):
        self.gate("sleep", "sleeps")
        # Oversleeping is always possible, and shortens polling for a crashed worker's lock.
        self.lab.advance(max(seconds, 1) if self.lab.crashed else seconds)

    def transaction(self, work):
        self.runtime.control("begin")
        try:
            # SQLite cannot write from an outdated snapshot, so its callers lock first.
            verb = "DELETE" if self.lab.database == "sqlite" else "SELECT id"
            self.sql(f"{verb} FROM caller_data")
            result = work()
            self.sql("SELECT id FROM caller_data")  # fails if the code aborted the transaction
        except CodeError:
            self.runtime.control("rollback")
            raise
        self.runtime.control("commit")
        return result
