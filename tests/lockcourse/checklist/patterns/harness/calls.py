"""Run a scenario's workers one after another, and intercept their calls to the pattern's code."""

import operator
import re
from dataclasses import dataclass, replace

from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError

#: Random tokens, dates and Unix times, which differ between two runs.
VARYING = re.compile(r"[0-9a-f-]{16,}|datetime\([^)]*\)|\b\d{10,}(\.\d+)?")


class Stop(CodeError):
    """Ends the run. As a `CodeError`, it also rolls back a transaction of the scenario's."""


@dataclass
class Call:
    """A call by the scenario itself, as opposed to one inside a callback."""

    worker: object
    number: int
    function: str
    arguments: tuple
    original: object

    def __call__(self, arguments=None):
        return self.original(self.function, *(arguments or self.arguments))


class SerialLab(Lab):
    """Runs on MySQL, on MariaDB or without a database. In each run, IDs start at 1."""

    def __init__(self, pattern, case, language, database):
        super().__init__(pattern, case, language, database)
        self.scenario_case = self.case
        if database:
            self.sql("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")

    def empty_tables(self):
        super().empty_tables()
        for table in self.db.tables:
            if "AUTO_INCREMENT=" in self.sql(f"SHOW CREATE TABLE {table}")[0][1]:
                self.sql(f"ALTER TABLE {table} AUTO_INCREMENT = 1")

    def intercept(self, handle, prepare=lambda worker: None):
        """Pass each `Call` to `handle`. Check the outcome, unless `handle` calls `stop()`."""
        case = self.scenario_case
        self.case, self.stopped, self.calls = case, False, 0
        function = self.worker

        def intercepted(scenario):
            def run(worker):
                if self.stopped:
                    return None
                prepare(worker)
                self._intercept_calls(worker, handle)
                try:
                    return scenario(worker)
                except BaseException:  # A scenario may expect another error instead of `Stop`.
                    if not self.stopped or worker.crashed:
                        raise
                    return None

            return run

        self.case = replace(
            case,
            finish=case.finish and intercepted(case.finish),
            check=lambda lab: "" if self.stopped else case.check(lab),
        )
        self.run(intercepted(function))

    def _intercept_calls(self, worker, handle):
        original = worker.call

        def call(function, *arguments):
            if self.stopped:
                raise Stop("Stop")
            self.calls += 1
            worker.call = original
            try:
                return handle(Call(worker, self.calls, function, arguments, original))
            finally:
                worker.call = call

        worker.call = call

    def stop(self):
        self.stopped = True
        raise Stop("Stop")

    def rows(self):
        """The rows of every table, including uncommitted ones."""
        tables = [name for (name,) in self.sql("SHOW TABLES")] if self.db else []
        return {name: sorted(self.sql(f"SELECT * FROM {name}"), key=repr) for name in tables}

    def data(self):
        """Everything that the code has stored or done, without the values that vary."""
        readers = {
            "string": self.redis.get,
            "hash": self.redis.hgetall,
            "list": lambda key: self.redis.lrange(key, 0, -1),
            "set": self.redis.scard,
            "zset": self.redis.zcard,
        }
        # Symfony 6.4 tests the server with this key, which lives for only 1 ms.
        names = set(self.redis.keys("*")) - {"symfony_check_support_time"}
        keys = [(key, readers[self.redis.type(key)](key)) for key in names]
        files = [(str(one), one.read_bytes()) for one in self.folder.rglob("*") if one.is_file()]
        entries = [*self.rows().items(), *keys, *files, ("effects", self.effects)]
        return sorted(VARYING.sub("…", repr(entry)) for entry in entries)


def first_calls(lab, changes=operator.ne):
    """For each function, the number of its first call that `changes` the rows."""
    numbers = {}

    def handle(call):
        before = lab.rows()
        try:
            return call()
        finally:
            if changes(before, lab.rows()):
                numbers.setdefault(call.function, call.number)

    lab.intercept(handle)
    return numbers
