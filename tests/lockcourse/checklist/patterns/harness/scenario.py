"""The types with which the files in ../scenarios describe the patterns' tests.

A scenario has code with the race, code that calls the fix, a check of the data, and broken copies
of the fix, which must fail. Its file is named after the pattern, or `PATTERN/VARIANT.py`.

A scenario defines `CASES` and `MUTANTS`, and `RETRIES` if the code retries failed work. The same
case drives the code in every language. `FALSE_IS_VALID` lists the callbacks for which false is a
normal answer instead of a failure.

Where code.py takes a callback, a framework's listing often makes a real call instead, such as
`Http::post()`. The scenario passes its callback all the same, and that then plays the other
service: False is an HTTP 500 or a refused email, and a string or dict is the response's body.
The scenario's `CALLBACK_ARGUMENTS` turns each `Request` into the callback's arguments.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Protocol


class CodeError(Exception):
    """An exception that crosses between a scenario and the pattern's code, in any language."""

    def __init__(self, name: str, message: str = "") -> None:
        super().__init__(f"{name}: {message}")
        self.name = name
        self.message = message


@dataclass(frozen=True)
class Request:
    """An HTTP request or an email that a framework's listing sends."""

    #: The URL, or the recipient's address.
    to: str
    #: The `Idempotency-Key` header.
    key: str
    body: str


class Lab(Protocol):
    """The shared state of one run. Using it is never a step of a worker."""

    database: str
    language: str
    redis: Any
    folder: Path
    now: float
    #: Free for the scenario, for example for a mock service.
    state: dict[str, Any]
    #: What `Worker.effect` recorded, in order.
    effects: list[str]
    #: Worker name -> what its last attempt returned.
    results: dict[str, Any]
    crashed: bool
    paused: bool

    def sql(self, statement: str) -> list[tuple[Any, ...]]: ...

    def value(self, query: str) -> Any: ...

    def advance(self, seconds: float) -> None:
        """Advance the workers' clock and the Redis TTLs, but not the clock of any server."""


class Worker(Protocol):
    name: str
    lab: Lab
    #: Whether this attempt was killed. A retry is a new worker with the same name.
    crashed: bool
    #: Connections to pass to `call`. Laravel code uses facades, so it does not receive them.
    db: Any
    redis: Any

    def call(self, function: str, *arguments: Any) -> Any:
        """Call the pattern's code. Names become camelCase in PHP, and objects are proxied."""

    def sql(self, statement: str) -> list[tuple[Any, ...]]:
        """Run a statement as one step, on the connection that the pattern's code uses."""

    def step(self, text: str, action: Callable[[], Any]) -> Any:
        """Run `action` as one atomic step, such as a request to a mock service."""

    def reply(self, value: Any) -> None:
        """Replace the last step's reply in the timeline, if it would differ between runs."""

    def exception(self, name: str, message: str) -> Exception:
        """Create an exception of a class that the pattern's code defines, for a mock to raise."""

    def effect(self, text: str) -> None:
        """Append to `lab.effects` as one step."""

    def sleep(self, seconds: float) -> None:
        """Let the other workers run, and advance the clock."""

    def transaction(self, work: Callable[[], Any]) -> Any:
        """Run `work` in a transaction that already has a snapshot."""


@dataclass(frozen=True)
class Case:
    name: str
    worker: Callable[[Worker], Any]
    #: Asserts that nothing was lost or duplicated. Its message ends the "before" timeline, and
    #: the sentence that it returns ends the "after" timeline.
    check: Callable[[Lab], str]
    setup: Callable[[Lab], object] | None = None
    #: The code without the pattern, which must fail `check`. It supplies the "before" timeline.
    naive: Callable[[Worker], Any] | None = None
    #: Text to remove from the schema for `naive`, such as " UNIQUE".
    naive_schema_omits: str = ""
    #: The first worker's steps before the "after" timeline interrupts it. Default: as in "before".
    timeline_steps: int = 0
    #: Lets leases expire at that interruption, without the slow sweep that `expire` adds.
    timeline_expire: Callable[[Lab], object] | None = None
    #: The listing that the "after" timeline runs: "django" if code.py lacks this variant.
    timeline_language: str = "python"
    workers: str = "AB"
    #: All workers do the same thing, so it is enough to interrupt the first one.
    symmetric: bool = False
    variant: str = ""
    constants: Mapping[str, float] = field(default_factory=dict)
    #: Lets leases expire. It runs before a crashed worker's retry, and during a pause.
    expire: Callable[[Lab], object] | None = None
    #: Runs as a last worker, Z, such as a relay or a clean-up job.
    finish: Callable[[Worker], Any] | None = None
    #: Whether to run the whole worker in a caller's transaction, as text.toml's contract says.
    wrap_in_transaction: bool = True
    #: Recreate the tables for each run, instead of emptying them.
    changes_schema: bool = False
    #: Also search every schedule of the Python code with the model checker.
    model_check: bool = False
    #: Other patterns whose code and tables are loaded too.
    companions: Sequence[str] = ()
    #: Restrict the case to these databases or languages.
    databases: Sequence[str] = ()
    languages: Sequence[str] = ()


#: The work to pass to the code. It takes any arguments, and returns False while it fails.
Work = Callable[..., Any]


@dataclass(frozen=True)
class Retry:
    """How the code retries failed work. Its test lets that work fail for days."""

    #: Records the work, and may make the first attempt.
    start: Callable[[Worker, Work], Any]
    #: What the reader is told to schedule, or to run in a loop.
    resume: Callable[[Worker, Work], Any]
    #: Whether the work is where the reader is told to look for it.
    is_kept: Callable[[Worker], bool]
    #: What a person does to have it run again. None if the code must refuse that for good.
    run_again: Callable[[Worker], Any] | None = None
    #: The attempts must go on for at least this long.
    outlasts_hours: float = 0
    setup: Callable[[Lab], object] | None = None
    #: Moves stored deadlines back by some seconds, if the code uses the database's clock.
    elapse: Callable[[Lab, int], object] | None = None
    #: What the work returns when it succeeds.
    success: object = True
    variant: str = ""
    languages: Sequence[str] = ()
    databases: Sequence[str] = ()


@dataclass(frozen=True)
class Mutant:
    """A small change to the rendered code or schema that must make a case's `check` fail."""

    language: str
    old: str
    new: str
    #: By default, MySQL for Laravel, and otherwise the last database that the pattern offers.
    database: str = ""
    #: The name of the case that must fail. By default, the first whose code contains `old`.
    case: str = ""
