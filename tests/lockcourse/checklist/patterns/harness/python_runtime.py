"""Run a pattern's Python code with the real drivers, stopping before each shared operation."""

import builtins
import functools
import itertools
import os
import re
import sqlite3
from types import FunctionType, SimpleNamespace

from redis.lock import Lock

from tests.lockcourse.checklist.patterns.harness.databases import query
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError

FILE_OPERATIONS = ("replace", "rename", "link", "symlink", "unlink", "remove", "fsync")


class Proxy:
    """An object with some of its attributes replaced."""

    def __init__(self, target, **replaced):
        self.__dict__.update(replaced, _target=target)

    def __getattr__(self, name):
        return getattr(self._target, name)

    def __iter__(self):
        return iter(self._target)

    def __enter__(self):
        self._target.__enter__()
        return self

    def __exit__(self, *error):
        return self._target.__exit__(*error)


class Cursor(Proxy):
    def execute(self, statement, parameters=None):
        values = ("NULL" if value is None else repr(value) for value in parameters or ())
        text = re.sub(r"(?<!')%s|\?", lambda _: next(values, "'?'"), statement)
        arguments = [statement] if parameters is None else [statement, parameters]
        cursor = self._target

        def action():
            cursor.execute(*arguments)
            rows = list(cursor.fetchall()) if cursor.description else []
            self.rows = iter(rows)
            if cursor.description:
                return rows or "no rows"
            if re.match(r"\s*(INSERT|UPDATE|DELETE)", statement):
                return "1 row" if cursor.rowcount == 1 else f"{cursor.rowcount} rows"
            return None

        self.runtime.step("sql", text, action)
        return self

    def executemany(self, statement, rows):
        for row in rows:
            self.execute(statement, row)

    def __iter__(self):
        return self.rows

    def fetchone(self):
        return next(self.rows, None)

    def fetchmany(self, size):
        """Django stops only at the driver's own empty result: a list, or a tuple on MySQL."""
        return list(itertools.islice(self.rows, size)) or self._target.fetchmany(size)

    def fetchall(self):
        return list(self.rows)


class PythonRuntime:
    def __init__(self, lab):
        self.lab = lab
        self.connection = self.db = self.worker = None
        self.files = []
        self.redis = self._redis_client()
        replaced = {"__import__": self._import, "open": self._open}
        self.namespace = {"__builtins__": vars(builtins) | replaced, "__name__": "__main__"}
        for source in lab.sources:
            exec(compile(source, "<rendered code.py>", "exec"), self.namespace)
        if "redis.lock(" in "".join(lab.sources):
            self._prepare_redis_lock()

    def _prepare_redis_lock(self) -> None:
        """Let redis-py's lock wait on the scheduler's clock, with the same steps in every run."""
        uuid = SimpleNamespace(uuid4=lambda: SimpleNamespace(hex=self._token()))
        scope = Lock.acquire.__globals__ | {"mod_time": self._import("time"), "uuid": uuid}
        acquire = FunctionType(Lock.acquire.__code__, scope, argdefs=Lock.acquire.__defaults__)
        lock_class = type("Lock", (Lock,), {"acquire": acquire})
        self.redis.lock = functools.partial(self.redis.lock, lock_class=lock_class)
        for script in (Lock.LUA_RELEASE_SCRIPT, Lock.LUA_REACQUIRE_SCRIPT):
            self.lab.redis.script_load(script)

    def step(self, kind, text, action, may_wait=True):
        def attempt():
            while True:
                try:
                    return action()
                except (sqlite3.OperationalError, BlockingIOError) as error:
                    busy = isinstance(error, BlockingIOError) or "is locked" in str(error)
                    if not (busy and may_wait and self.worker.wait_for_lock()):
                        raise

        return self.worker.step(text, attempt, kind)

    def _gated(self, kind, name, function):
        def gated(*arguments, **options):
            words = [name, *(item for item in arguments if kind != "file" or type(item) is not int)]
            text = " ".join(map(str, words)).strip()
            return self.step(kind, text, lambda: function(*arguments, **options))

        return gated

    def _redis_client(self):
        client = self.lab.redis_client()
        self.echo = functools.partial(client.execute_command, "ECHO")
        client.execute_command = self._gated("redis", "", client.execute_command)

        open_pipeline = client.pipeline

        def pipeline(*arguments, **options):
            pipe = open_pipeline(*arguments, **options)
            pipe.execute = self._gated("redis", "MULTI … EXEC", pipe.execute)
            immediate = pipe.immediate_execute_command
            pipe.immediate_execute_command = self._gated("redis", "", immediate)
            return pipe

        client.pipeline = pipeline
        return client

    def _open(self, path, *arguments, **options):
        self.worker.gate("file", "open" if isinstance(path, int) else f"open {path}")
        file = open(path, *arguments, **options)  # noqa: SIM115
        self.files.append(file)

        def write(data):
            count = file.write(data)
            file.flush()
            return count

        read = self._gated("file", "read", file.read)
        return Proxy(file, read=read, write=self._gated("file", "write", write))

    def _flock(self, fcntl, file, operation):
        action = functools.partial(fcntl.flock, file, operation | fcntl.LOCK_NB)
        text = "unlock" if operation & fcntl.LOCK_UN else "flock"
        self.step("file", text, action, may_wait=not operation & fcntl.LOCK_NB)

    def _import(self, name, *arguments):
        module = __import__(name, *arguments)
        if name == "time":
            clocks = dict.fromkeys(("time", "monotonic"), lambda: self.lab.now)
            return Proxy(module, sleep=lambda seconds: self.worker.sleep(seconds), **clocks)
        if name == "secrets":
            return Proxy(module, token_hex=self._token, randbits=lambda bits: self._next_number())
        if name == "random":
            return Proxy(module, uniform=lambda low, high: (low + high) / 2)
        if name == "fcntl":
            return Proxy(module, flock=functools.partial(self._flock, module))
        if name == "os":
            gated = {key: self._gated("file", key, getattr(os, key)) for key in FILE_OPERATIONS}
            return Proxy(module, fdopen=self._open, **gated)
        return module

    def _token(self, size=None):
        return f"token-{self._next_number()}"

    def _next_number(self):
        return next(self.lab.state.setdefault("_tokens", itertools.count(1)))

    def connect(self):
        if self.lab.db and not self.connection:
            self.connection = connection = self.lab.db.connect()
            self.session = query(connection, self.lab.db.session_query)[0][0]
            self.db = Proxy(
                connection,
                cursor=lambda: Cursor(connection.cursor(), runtime=self),
                execute=None,  # PyMySQL has no such shortcut, and it would bypass the scheduler
                commit=self._gated("sql", "COMMIT", connection.commit),
                rollback=self._gated("sql", "ROLLBACK", connection.rollback),
            )

    def call(self, function, *arguments):
        try:
            return self.namespace[function](*arguments)
        except CodeError, AssertionError:
            raise
        except Exception as error:
            raise CodeError(type(error).__name__, str(error)) from error

    def exception(self, name, message):
        return (vars(builtins) | self.namespace).get(name, RuntimeError)(message)

    def sql(self, statement):
        try:
            return query(self.db, statement)
        except self.connection.Error as error:
            raise CodeError(type(error).__name__, str(error)) from error

    def control(self, verb):
        if verb == "commit" and not self.in_transaction():
            raise RuntimeError("The code ended its caller's transaction")
        self.sql(verb.upper())

    def transaction(self, work):
        self.sql("BEGIN")
        try:
            work()
        except CodeError:
            self.sql("ROLLBACK")
            raise
        self.sql("COMMIT")

    def fail_step(self, statement):
        """For a gate: fail its step with the driver's own exception for `statement`."""
        query(self.connection, statement)

    def in_transaction(self):
        if not self.connection:
            return False
        if self.lab.database == "postgresql":
            return bool(self.connection.info.transaction_status)
        if self.lab.database == "sqlite":
            return self.connection.in_transaction
        return bool(self.connection.server_status & 1)

    def disconnect(self):
        while self.files:
            self.files.pop().close()
        if self.connection:
            self.connection.close()
            self.connection = None

    close = disconnect
