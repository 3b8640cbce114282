"""Run a pattern's PHP code in a real process, by exchanging JSON lines with driver.php."""

import atexit
import functools
import json
import re
import shutil
import subprocess
import tempfile
from collections import defaultdict
from datetime import datetime
from pathlib import Path

from tests.lockcourse.checklist.patterns.harness.in_a_class import in_a_class
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError
from tests.php_stacks import current_php, lean_php_ini

ARGUMENTS = [
    "-ddisplay_errors=stderr",
    "-dzend.exception_ignore_args=1",  # or an exception keeps gates.php's statements open
    "-ddisable_functions=sleep,usleep,time,microtime,hrtime",  # gates.php redefines them
    str(Path(__file__).with_name("driver.php")),
]
#: The drivers that no test is using, by command. Starting PHP takes longer than most tests, and
#: a driver keeps nothing from the last one, because it forks a process for each worker.
IDLE_DRIVERS = defaultdict(list)


@functools.cache
def opcache_options():
    """Return options with which all workers share Laravel's compiled, unoptimized code."""
    folder = tempfile.mkdtemp(prefix="locklab-opcache-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    settings = ["enable_cli=1", f"file_cache={folder}", "file_cache_only=1", "optimization_level=0"]
    return [f"-dopcache.{setting}" for setting in settings]


@functools.cache
def lean_php():
    folder = tempfile.mkdtemp(prefix="locklab-ini-")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    Path(folder, "php.ini").write_text(lean_php_ini(), "utf-8")
    return [current_php(), "-c", folder]


def take_driver(command):
    if IDLE_DRIVERS[command]:
        return IDLE_DRIVERS[command].pop()
    return subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)


class Misuse(AssertionError):
    """The code used Laravel in a way that loses data after a lost connection. See laravel.php."""


class PhpRuntime:
    db = object()
    redis = object()

    def __init__(self, lab):
        self.lab = lab
        self.worker = None
        self.connected = False
        #: Whether the driver waits for a new worker, so that another test can use it.
        self.is_idle = True
        self.objects = []
        php = [lab.php] if lab.php else lean_php()
        self.command = (*php, *opcache_options(), *ARGUMENTS, lab.language)
        self.process = take_driver(self.command)

    def _encode(self, value):
        if value is self.db or value is self.redis:
            return {"@": "db" if value is self.db else "redis"}
        if isinstance(value, Path):
            return str(value)
        if isinstance(value, datetime):
            return {"@": "date", "text": value.isoformat()}
        self.objects.append(value)
        return {"@": "closure" if callable(value) else "object", "id": len(self.objects) - 1}

    def _send(self, *message):
        self.process.stdin.write(json.dumps([self.lab.now, *message], default=self._encode) + "\n")
        self.process.stdin.flush()

    def _request(self, *message):
        """Send a request, and serve PHP's own requests until its result arrives."""
        self._send(*message)
        while True:
            line = self.process.stdout.readline()
            if not line.startswith("["):
                self.connected = False
                raise RuntimeError(f"PHP ended or printed {line!r}. See its error output.")
            kind, *arguments = json.loads(line)
            if kind == "return":
                return arguments[0]
            if kind == "throw":
                raise CodeError(*arguments)
            if kind == "misuse":
                raise Misuse(*arguments)
            handler = self._invoke if kind == "invoke" else getattr(self.worker, kind)
            try:
                self._send("return", handler(*arguments))
            except CodeError as error:
                self._send("throw", error.name, error.message)

    def _invoke(self, index, method, arguments):
        name = re.sub("[A-Z]", lambda match: "_" + match[0].lower(), method)
        return getattr(self.objects[index], name)(*arguments)

    def connect(self):
        if not self.connected:
            self.is_idle = False
            redis = self.lab.redis_settings
            db = self.lab.db
            pdo = db and [*db.pdo, db.session_setup]
            sources = list(self.lab.sources)
            for index, source in enumerate(sources[: self.lab.listing_count]):
                sources[index] = in_a_class(source, self.lab.language, f"Listing{index}")
            self.session = self._request("connect", sources, redis, pdo, db and db.session_query)
            self.connected = True
            if self.lab.uses_queue:
                self._request("connectQueue")
            if "App\\Models" in "".join(self.lab.sources):
                self._request("declareModels", self.lab.columns)

    def call(self, function, *arguments):
        name = re.sub("_(.)", lambda match: match[1].upper(), function)
        takes_connection = rf"function {name}\(\s*\\(PDO|Redis) "
        if not re.search(takes_connection, "".join(self.lab.sources)):  # it uses Laravel's facades
            arguments = [item for item in arguments if item not in (self.db, self.redis)]
        if self.lab.language == "laravel" and any(map(callable, arguments)):
            accepted = self._request("countParameters", name)
            if any(map(callable, arguments[accepted:])):
                arguments = self.worker.take_service(arguments, accepted)
                self._request("connectServices")
        return self._request("call", name, arguments)

    def exception(self, name, message):
        return CodeError(name, message)

    def sql(self, statement):
        return [tuple(row) for row in self._request("sql", statement)]

    def control(self, verb):
        self._request("control", "beginTransaction" if verb == "begin" else verb)

    def transaction(self, work, attempts=1):
        self._request("transaction", work, attempts)

    def fail_step(self, statement):
        self._request("ungated", statement)

    def in_transaction(self):
        return self.connected and self.lab.db and self._request("inTransaction")

    def echo(self, text):
        """Return `text`, or what one of the connections replied instead."""
        return next((reply for reply in self._request("echo", text) if reply != text), text)

    def disconnect(self):
        if self.connected:
            self.connected = False
            self._request("crash")
            self.is_idle = True

    def close(self):
        if self.worker and self.worker.done:
            self.disconnect()
        if self.is_idle:
            IDLE_DRIVERS[self.command].append(self.process)
        else:  # It stopped in the middle of a request.
            self.process.communicate(timeout=30)
