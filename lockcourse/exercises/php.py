"""Grade an answer in PHP with the scenarios and invariants of its Python version.

An answer is the path of a .php file, or a string of PHP source. It runs on real PHP, as an external
program. `grade_function` gives a grader one way to create workers for either language:

    def spend_credit(answer, database=None):
        db = resolve(database, "postgresql")

        def grade(checkout: WorkerFactory) -> Mark:
            # Python: answer(me, 1, 30). PHP: spendCredit($db, 1, 30).
            workers = {"A": checkout(1, 30), "B": checkout(1, 45, delay_s=60), "S": python_worker}
            return mark_fix(workers, criteria(db), "Well done.")

        return db.with_hint(grade_function(answer, grade, "spendCredit", DB))

Arguments and results are anything that JSON can represent, and an uncaught exception is raised in
the worker. For several functions or a whole script, use `grade_php`.

Never call a PHP worker from a Python function: the engine would not know that it is a program.
"""

import difflib
import os
import re
import shutil
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from pathlib import Path
from typing import Any, NamedTuple, Protocol, TypeGuard

from lockcourse.exercises.marking import Mark
from lockcourse.exercises.php_feedback import explained, file_problem, missing_php
from lockcourse.exercises.php_worker import PHP_CODE, PhpWorker, RunLog
from locklab.engine.model.errors import LabkitError
from locklab.engine.runtime.handles import Me
from locklab.stores.http_stub import HttpService

Worker = Callable[[Me], Any]
#: The path of a .php file, or PHP source.
PhpSource = str | os.PathLike[str]


class Connection(Enum):
    """An argument that stands for a connection. The database is `lab.shared.db`."""

    REDIS = "redis"
    DB = "pdo"


REDIS, DB = Connection.REDIS, Connection.DB


class Url(NamedTuple):
    """An argument that stands for the URL at which `service` offers `lab.shared.<name>`."""

    name: str
    service: HttpService


class WorkerFactory(Protocol):
    """Creates a worker that waits for `delay_s` and then calls the answer with the arguments."""

    def __call__(self, *arguments: Any, delay_s: float = 0) -> Worker: ...


def is_php(answer: object) -> TypeGuard[PhpSource]:
    return isinstance(answer, str | os.PathLike)


def grade_function(
    answer: Callable[..., Any] | PhpSource,
    grade: Callable[[WorkerFactory], Mark],
    function: str,
    *connections: Connection | Url,
    helpers: Sequence[Path] = (),
) -> Mark:
    """Grade an answer that is one function, in Python or in PHP.

    Args:
        function: the name of the PHP function.
        connections: its first arguments, which take the place of Python's `me`.
        helpers: as for `grade_php`.
    """
    if is_php(answer):
        return grade_php(answer, lambda php: grade(php.function(function, *connections)), helpers)
    if not callable(answer):
        return Mark(False, "Pass a Python function, or the path of a .php file.")
    return grade(python_function(answer))


def python_function(function: Callable[..., Any]) -> WorkerFactory:
    """Return the factory of workers that call `function(me, *arguments)`."""

    def create(*arguments: Any, delay_s: float = 0) -> Worker:
        def worker(me: Me) -> Any:
            if delay_s:
                me.sleep(delay_s)
            return function(me, *arguments)

        return worker

    return create


def grade_php(
    answer: PhpSource, grade: Callable[[PhpAnswer], Mark], helpers: Sequence[Path] = ()
) -> Mark:
    """Call `grade` with the answer, and add the answer's code and output to the mark.

    Args:
        helpers: PHP files to load after the answer. They can offer it functions, or define the
            function that a worker calls. `callRedis()` is always available to a function.
    """
    if os.name != "posix":
        return Mark(False, "On Windows, PHP answers need WSL. You can also answer in Python.")
    with tempfile.TemporaryDirectory() as folder:
        try:
            path = _locate(answer, Path(folder))
        except LabkitError as error:
            return Mark(False, str(error))
        if problem := file_problem(path):
            return Mark(False, problem)
        if shutil.which("php") is None:
            return Mark(False, missing_php())
        is_in_cell = path.parent == Path(folder)
        code = "" if is_in_cell else path.read_text("utf-8-sig", "replace").rstrip()
        php = PhpAnswer(path.resolve(), helpers)
        try:
            mark = grade(php)
        except LabkitError as error:
            mark = Mark(False, str(error))
        return replace(explained(mark, php.path, php.log), php=code)


@dataclass(frozen=True)
class PhpAnswer:
    """Creates the workers for a PHP file."""

    path: Path
    helpers: Sequence[Path] = ()
    log: RunLog = field(default_factory=RunLog)

    def function(self, name: str, *connections: Connection | Url) -> WorkerFactory:
        """Return the factory of workers that call a function, in whichever namespace it is."""

        def create(*arguments: Any, delay_s: float = 0) -> Worker:
            return self._worker(name, [*connections, *arguments], delay_s)

        return create

    def script(self, *, delay_s: float = 0) -> Worker:
        """Return a worker that runs the whole file, which connects to Redis by itself."""
        return self._worker(None, [REDIS], delay_s)

    def _worker(self, function: str | None, arguments: Sequence[Any], delay_s: float) -> Worker:
        call = {
            "file": str(self.path),
            "helpers": [str(path) for path in (PHP_CODE / "call_redis.php", *self.helpers)],
            "extensions": ["redis"] if REDIS in arguments else [],
            "function": function,
            "arguments": [_encode(argument) for argument in arguments],
        }
        self.log.connections |= {each.value for each in arguments if isinstance(each, Connection)}
        http = {url.name: url.service for url in arguments if isinstance(url, Url)}
        database = "db" if DB in arguments else ""
        return PhpWorker(call, self.log, delay_s=delay_s, database=database, http=http)


def _encode(argument: Any) -> dict[str, Any]:
    if isinstance(argument, Connection):
        return {"kind": argument.value}
    if isinstance(argument, Url):
        return {"kind": "url", "variable": argument.name}
    return {"kind": "value", "value": argument}


def _locate(answer: PhpSource, folder: Path) -> Path:
    """Return the answer's file. Source is saved in `folder`."""
    text = os.fspath(answer).strip()
    is_path = "\n" not in text and text.lower().endswith(".php")
    if isinstance(answer, str) and not is_path and re.search(r"<\?php|[\n{;]", text):
        path = folder / "answer.php"
        path.write_text(text if text.startswith("<?php") else f"<?php {text}", "utf-8")
        return path
    path = Path(text).expanduser()
    if not is_path:
        raise LabkitError(
            "Pass a Python function, the path of a .php file, or a string of PHP that starts "
            "with <?php."
        )
    if not os.path.isfile(path):
        nearby = [str(file) for place in (path.parent, Path("php")) for file in place.glob("*.php")]
        similar = difflib.get_close_matches(str(path), nearby, n=1, cutoff=0.8)
        advice = f'Did you mean "{similar[0]}"?' if similar else "The starters are in php/."
        raise LabkitError(f'There is no file "{path}", starting from {Path.cwd()}. {advice}')
    return path
