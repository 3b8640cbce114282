"""Observe the command line and the site from outside. The recorder and the tests share this."""

import contextlib
import importlib
import io
import json
import re
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

WORKER = Path(__file__).with_name("worker.py")
#: Name of a run -> the worker's mode, then the options of `locklab explore`.
RUNS = {
    "holds": ["atomic", "--check", "final:counter=2"],
    "violated": ["racy", "--check", "final:counter=2"],
    "undecided": ["racy", "--moves", "1"],
    "not run": ["racy", "--check", "no-such-invariant"],
    "replay holds": ["racy", "--check", "final:counter=2", "--replay", "A A B B"],
    "replay violated": ["racy", "--check", "final:counter=2", "--replay", "A B A B"],
}


def version() -> str:
    """Return the number that `locklab --version` prints."""
    command = [sys.executable, "-m", "locklab", "--version"]
    return subprocess.check_output(command, text=True).split()[-1]


def flags(command: str) -> list[str]:
    """List the flags in the help of a command, such as "locklab explore"."""
    package, *arguments = command.split()
    output = io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.suppress(SystemExit):
        importlib.import_module(f"{package}.__main__").main([*arguments, "--help"])
    text = re.sub(r"\x1b\[[\d;]*m", "", output.getvalue())  # Python 3.14 may add color
    return sorted(re.findall(r"^  (?:-\w(?: \w+)?, )?(--[\w-]+)", text, flags=re.MULTILINE))


def explore(worker_arguments: list[str], *options: str) -> dict[str, Any]:
    """Run `locklab explore --json` and return its exit code, verdict and JSON fields."""
    worker = shlex.join([sys.executable, "-IS", str(WORKER), *worker_arguments])
    command = [sys.executable, "-m", "locklab", "explore", worker, "--json", "--pauses", "0"]
    result = subprocess.run(
        [*command, "--set", "counter=0", *options], capture_output=True, text=True
    )
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    return {
        "exit code": result.returncode,
        "verdict": report.get("verdict"),
        "fields": sorted(json_fields(report)),
    }


def json_fields(value: Any, path: str = "") -> set[str]:
    """Return the path and type of every field, as in ".steps[].at_ms: int"."""
    fields = {f"{path}: {type(value).__name__}"} if path else set()
    if isinstance(value, dict):
        for key, item in value.items():
            fields |= json_fields(item, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            fields |= json_fields(item, f"{path}[]")
    return fields


def worker_environment(folder: Path) -> list[str]:
    """List the variables in which a worker finds its name and its Redis server."""
    listing = folder / "environment.txt"
    explore(["atomic", str(listing)], "--replay", "A B")
    return sorted(set(re.findall(r"^(?:REDIS_\w+|LABKIT_WORKER)$", listing.read_text(), re.M)))


def database_environment() -> dict[str, list[str]]:
    """List the variables in which a worker finds its database, by protocol."""
    from locklab.programs.proxies import database_env

    return {
        name: sorted(database_env.database_environment(name, "shop", 1))
        for name in ("mysql", "postgresql")
    }


def site_addresses(folder: Path) -> list[str]:
    """List the entry pages, their anchors, and the addresses of the cases."""
    from lockcourse import bugs
    from lockcourse.site.build_site import write_top_pages

    write_top_pages(folder)
    addresses = set()
    for page in folder.glob("*.html"):
        html = page.read_text("utf-8")
        addresses.add(page.name)
        addresses.update(f"{page.name}#{anchor}" for anchor in re.findall(r'id="([Fq]\d+)"', html))
        for link, fault in set(re.findall(r'href="(cases/(F\d+)\.html)"', html)):
            addresses.update([link, *(f"{link}#{case.name}" for case in bugs.of(fault))])
    return sorted(addresses)
