"""Run a cell's experiment live, or show a labelled recording if a program is missing.

Each recording in `recordings/` stores a fingerprint of the code that produced it. If the reader
edits that code, the recording no longer applies and is not shown. `NAME.json` belongs to the
current notebook, and `NAME.COMMIT.json` to a released edition whose code was different.

The environment variable LABKIT_RECORDINGS overrides the choice:

    show    always show the recording, so that nbval sees the same output on every machine
    update  run live and save the recording (`lab.py notebooks`)
    verify  run live and fail if the recording differs (the `--full` tests)

Valkey comes with Lock Lab, so in its cells `show` acts like `verify` wherever it is installed. In
all three modes the label is that of a recording, which is what a saved notebook holds. That is how
nbval runs these cells live on Linux and macOS, and still sees the same output on Windows.
"""

import contextlib
import hashlib
import inspect
import io
import json
import os
import re
import symtable
import textwrap
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from labkit.fold import pre
from lockcourse.workbook.files import MODE_VARIABLE
from locklab.command.php import has_php
from locklab.drawing.svg import escape
from locklab.engine.model.errors import LabkitError, NoServer
from locklab.servers.launcher import available
from locklab.stores.mysql.server import available_product, server_source

FOLDER = Path(__file__).with_name("recordings")
#: A failing report has one of these paragraphs, depending on the machine's speed, so none is saved.
_LOCK_REVIEW = re.compile(r"\nLock: (No mistake was found|This fails if) .*(\n  .*)*")


class Program(NamedTuple):
    name: str
    is_installed: Callable[[], object]
    packages: str = ""  #: the Debian packages, unless the program comes with Lock Lab


def _can_check_php() -> bool:
    if os.name != "posix" or not has_php():
        return False
    from locklab.programs.determinism import clock

    return not clock.unavailable_reason()


PROGRAMS = {
    "php": Program("PHP on Linux", _can_check_php, "php-cli php-redis php-mysql libfaketime"),
    "mariadb": Program("MariaDB", server_source, "mariadb-server-core"),
    "valkey": Program("Valkey", lambda: os.name == "posix" and "valkey" in available()),
}


@dataclass(frozen=True)
class LabelledOutput:
    """The output of an experiment, below a line that says where it came from."""

    label: str
    note: str = ""
    text: str = ""
    html: str = ""

    def __repr__(self) -> str:
        return f"{self.label} {self.note}".strip() + f"\n{self.text}"

    def _repr_html_(self) -> str:
        return f"<p><b>{escape(self.label)}</b> <small>{escape(self.note)}</small></p>{self.html}"


def live_or_recorded(experiment: Callable[[], object], *, needs: str) -> LabelledOutput:
    """Show what `experiment` prints and returns, or its recording if it cannot run here.

    Args:
        experiment: a function without arguments. Its name identifies the recording.
        needs: one or more of "php", "mariadb" and "valkey", separated by spaces.
    """
    return run_or_replay(
        experiment,
        needs=needs,
        name=getattr(experiment, "__name__", ""),
        inputs=experiment,
        notebook=experiment.__module__,
    )


def run_or_replay(
    experiment: Callable[[], object], *, needs: str, name: str, inputs: object, notebook: str
) -> LabelledOutput:
    """Implement `live_or_recorded`, also for an experiment that the notebook does not define.

    Args:
        name: identifies the recording.
        inputs: the functions and values that determine the result.
        notebook: the name of the module whose code the reader can edit.
    """
    if not needs.split() or not PROGRAMS.keys() >= set(needs.split()):
        raise LabkitError(
            f'live_or_recorded(needs={needs!r}): use one or more of "php", "mariadb" and "valkey".'
        )
    programs = [PROGRAMS[need] for need in needs.split()]
    names = " and ".join(program.name for program in programs)
    packages = " ".join(program.packages for program in programs if program.packages)
    advice = _advice(names, packages)
    mode = os.environ.get(MODE_VARIABLE, "")
    can_run = not (mode == "show" and packages) and all(
        program.is_installed() for program in programs
    )
    if can_run and not mode:
        try:
            note = _mysql_note() if "mariadb" in needs.split() else ""
            return LabelledOutput("Live result.", note, **_run(experiment))
        except NoServer as error:  # for example, MySQL lacks a setting of MariaDB
            can_run, advice = False, f"This cell cannot run here: {error}"

    path = FOLDER / f"{name}.json"
    fingerprint = _fingerprint(inputs, notebook)
    live = {"fingerprint": fingerprint, **_run(experiment, recording=True)} if can_run else None
    if live and mode == "update":
        path.write_text(json.dumps(live, indent=1) + "\n", "utf-8", newline="\n")
    saved = json.loads(path.read_text("utf-8")) if path.is_file() else {}
    is_current = saved.get("fingerprint") == fingerprint
    must_match = mode == "verify" or live is not None
    recordings = [saved, *_released_recordings(name)]
    if (must_match and live not in recordings) or (mode == "update" and not is_current):
        raise LabkitError(
            f"The recording {path.name} does not match a live run. "
            f"Run `python3 lab.py notebooks` on a machine with {names}."
            + (f" The live result was:\n{live['text']}" if live else "")
        )
    for recording in recordings:
        if recording.get("fingerprint") == fingerprint:
            return LabelledOutput("Recorded result.", advice, recording["text"], recording["html"])
    return LabelledOutput("Not run: this version of the code has no recorded result.", advice)


def _released_recordings(name: str) -> list[dict[str, str]]:
    """The recordings that readers' copies of earlier editions need. Nothing overwrites them."""
    return [json.loads(path.read_text("utf-8")) for path in sorted(FOLDER.glob(f"{name}.*.json"))]


def _advice(names: str, packages: str) -> str:
    if not packages:
        return (
            f"Run this cell to see it live. It needs {names}, which Lock Lab installs on Linux "
            "and macOS (on Windows, use WSL)."
        )
    return (
        f"To run this cell live, you need {names} (on Debian or Ubuntu: "
        f"sudo apt-get install --no-remove {packages}; then restart the kernel)."
    )


def _mysql_note() -> str:
    is_mariadb = available_product("MariaDB") == "MariaDB"
    return "" if is_mariadb else "MySQL was used in place of MariaDB."


def _run(experiment: Callable[[], Any], *, recording: bool = False) -> dict[str, str]:
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        result = experiment()
    text = _LOCK_REVIEW.sub("", printed.getvalue()) if recording else printed.getvalue()
    html = pre(text.rstrip()) if text else ""
    if result is not None:
        text += str(result)
        html += getattr(result, "_repr_html_", lambda: pre(result))()
    return {"text": text.rstrip(), "html": html}


def _fingerprint(inputs: object, notebook: str) -> str:
    """Hash the inputs' source, and the notebook's functions and values that they refer to."""
    parts = _describe(inputs, notebook, seen=set())
    return hashlib.sha256("\0".join(parts).encode()).hexdigest()


def _describe(value: Any, notebook: str, seen: set[object]) -> Iterator[str]:
    """Yield text that changes whenever the reader changes `value` or something that it uses."""
    children: list[Any] = []
    defined_here = getattr(value, "__module__", None) == notebook
    if isinstance(value, dict | list | tuple):
        children = list(value.items() if isinstance(value, dict) else value)
    elif inspect.isfunction(value) and defined_here and value not in seen:
        seen.add(value)
        source = inspect.getsource(value)
        yield source.strip()
        scope = value.__globals__ | dict(inspect.getclosurevars(value).nonlocals)
        children = [scope[name] for name in _free_names(source) if name in scope]
        children += [value.__defaults__, value.__kwdefaults__]
    elif inspect.isclass(value) and defined_here and value not in seen:
        seen.add(value)
        children = [item for item in vars(value).items() if inspect.isfunction(item[1])]
    else:
        # An unknown object has its address in its repr, so it never matches a recording.
        yield getattr(value, "__name__", None) or repr(value)
    for child in children:
        yield from _describe(child, notebook, seen)


def _free_names(source: str) -> list[str]:
    """The names that a function's source reads from enclosing scopes."""
    tables = [symtable.symtable(textwrap.dedent(source), "<cell>", "exec")]
    names: set[str] = set()
    while tables:
        table = tables.pop()
        tables += table.get_children()
        names |= {
            symbol.get_name()
            for symbol in table.get_symbols()
            if symbol.is_global() and symbol.is_referenced()
        }
    return sorted(names)
