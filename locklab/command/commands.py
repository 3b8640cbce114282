"""Parse the `locklab` command line and dispatch to a subcommand.

Each handler takes `chosen`, the parsed command-line options, and returns an exit code. Handlers
import their own dependencies, so that `locklab check` and `--help` work even when packages are
missing.
"""

from __future__ import annotations

import argparse
import datetime
import difflib
import importlib.util
import os
import re
import signal
import subprocess
import sys
import textwrap
from collections.abc import Callable
from pathlib import Path

from locklab import __version__
from locklab.command import checkup, streams

_DESCRIPTION = (
    "When does a Redis lock protect you, and what should you build instead? Without a command, "
    "`locklab` copies the workbook's notebooks into this folder and opens them."
)
#: The exit codes that a shell reports for SIGINT and SIGPIPE.
_INTERRUPTED, _BROKEN_PIPE = 130, 141


def main(arguments: list[str] | None = None) -> int:
    """Run the `locklab` command and return its exit code."""
    return run(arguments, "locklab", _DESCRIPTION, workbook)


def run(arguments: list[str] | None, prog: str, description: str | None, default: Run) -> int:
    """Run the requested subcommand, or `default` if there is none, and return the exit code."""
    try:
        return _dispatch(arguments, prog, description, default)
    except KeyboardInterrupt:
        return _INTERRUPTED
    except BrokenPipeError:
        return _BROKEN_PIPE
    finally:
        for stream in (sys.stdout, sys.stderr):
            streams.write(stream, "")  # flush now, while a closed pipe can still be handled


def _dispatch(arguments: list[str] | None, prog: str, description: str | None, default: Run) -> int:
    parser = argparse.ArgumentParser(
        prog=prog,
        description=description and textwrap.fill(" ".join(description.split()), 78),
        epilog=_locations(),
        formatter_class=argparse.RawDescriptionHelpFormatter,  # never wrap a path
    )
    parser.add_argument("--version", action="version", version=f"locklab {__version__}")
    parser.set_defaults(run=default, parser=parser)
    arguments = sys.argv[1:] if arguments is None else arguments
    commands = parser.add_subparsers(title="commands", metavar="COMMAND")
    for name, (run, text, add_arguments) in COMMANDS.items():
        command = commands.add_parser(name, help=text, description=text)
        command.set_defaults(run=run, parser=command)
        if name in arguments:  # adding a command's options may import its dependencies
            add_arguments(command)
    options, unknown = parser.parse_known_args(arguments)
    if unknown and options.run is lock_store:  # a stray argument may contain a password
        options.parser.error("expected one URL and no options. Put the URL in quotes.")
    if unknown:  # report through the subparser, which has its own usage and exit code
        options.parser.error(describe_unrecognized(options.parser, unknown))
    handler: Run = options.run
    return handler(options)


def manual_folder() -> Path:
    """Return the manual's folder, in an installed wheel or in a clone."""
    root = Path(__file__).resolve().parents[2]
    installed = root / "lockcourse/workbook/docs"
    return installed if installed.is_dir() else root / "docs"


def _locations() -> str:
    """Say where the manual and the skill are."""
    package = Path(__file__).resolve().parents[1]
    return (
        f"The manual:\n  {manual_folder() / 'README.md'}\n"
        "The Agent Skill, which teaches a coding assistant to reproduce and fix a race:\n"
        f"  {package / 'skills/race-conditions/SKILL.md'}"
    )


def describe_unrecognized(parser: argparse.ArgumentParser, unknown: list[str]) -> str:
    flags = re.findall(r"--[a-z][a-z-]+", parser.format_help())
    matches = difflib.get_close_matches(unknown[0].partition("=")[0], flags, n=1)
    hint = f" Did you mean {matches[0]}?" if matches else ""
    return f"unrecognized arguments: {' '.join(unknown)}.{hint} All options: {parser.prog} --help"


def check(chosen: argparse.Namespace) -> int:
    """Report installed and missing dependencies."""
    lines, code = checkup.report(__version__)
    print("\n".join(lines))
    return code


def workbook(chosen: argparse.Namespace) -> int:
    """Open the workbook through a separate program, so that `locklab` never imports Jupyter."""
    if importlib.util.find_spec("jupyterlab") is None:
        from locklab.command.install_hints import install_command

        print(
            f"The workbook needs Jupyter. To add it:\n{install_command('workbook,servers')}\n\n"
            "The other commands work without it: locklab --help",
            file=sys.stderr,
        )
        return 1
    command = [sys.executable, "-m", "lockcourse.workbook", "open"]
    if os.name == "posix":  # replace this process, so that signals go directly to the workbook
        os.execv(command[0], command)
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    return subprocess.call(command)


def no_arguments(parser: argparse.ArgumentParser) -> None:
    """Add no arguments, for a subcommand that takes none."""


def verified(chosen: argparse.Namespace) -> int:
    """Replay the example locks on the available real servers, and compare with the simulation."""
    from lockcourse.bugs.ladder import RUNGS
    from locklab.servers import verified_on

    print(verified_on(RUNGS))
    return 0


def audit(chosen: argparse.Namespace) -> int:
    """Check the locks of installed libraries, and print the report used for docs/audit.md."""
    from lockcourse.bugs.audit import audit as page

    print(page(), end="")
    return 0


def case(chosen: argparse.Namespace) -> int:
    """List the bug catalogue, or print one case's counterexample and the verdict for its fix."""
    from lockcourse.bugs import catalogue
    from locklab.engine.model.errors import LabkitError

    if chosen.name is None:
        print(catalogue.listing())
        print("\nTo run a case, pass the ID on its right: locklab case late-delete")
        return 0
    try:
        example = catalogue.named(chosen.name)
        buggy, fixed = example.explore(example.buggy), example.explore(example.fixed)
    except LabkitError as error:  # unknown case, or its server is unavailable
        print(error)
        return 1
    heading = f"{example.title} ({example.fault}): {example.text}"
    print(heading, buggy, "With the fix:", fixed, sep="\n\n")
    return 0


def case_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "name", nargs="?", metavar="NAME", help="a case's ID, such as late-delete (default: list)"
    )


def decide(chosen: argparse.Namespace) -> int:
    """Recommend a pattern for a concurrency problem, or review an existing lock."""
    from lockcourse.checklist import terminal

    if any(getattr(chosen, name, None) is not None for name in ("framework", "database", "mode")):
        return _print_pattern(chosen)
    if chosen.check:
        return terminal.recheck(chosen.check)
    if chosen.page:
        from lockcourse.checklist.web.serve_page import serve

        return serve()
    start = chosen.start or " ".join(chosen.words)
    return terminal.run_command(chosen.open, start, datetime.date.today().isoformat())


def _print_pattern(chosen: argparse.Namespace) -> int:
    from lockcourse.checklist.printout import printout
    from locklab.engine.model.errors import LabkitError

    if chosen.check or chosen.page or chosen.open or chosen.start == "review":
        chosen.parser.error(
            "--framework, --database and --mode print a pattern, so they cannot be combined with "
            "--review, --page, --open or --check."
        )
    try:
        print(printout(" ".join(chosen.words), chosen.framework, chosen.database, chosen.mode))
    except LabkitError as error:
        chosen.parser.error(str(error))
    return 0


def decide_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("words", nargs="*", metavar="WORD", help="describe what goes wrong, or name a pattern")
    add("--browse", dest="start", action="store_const", const="browse", help="list the patterns")
    add("--review", dest="start", action="store_const", const="review", help="review your lock")
    add("--page", action="store_true", help="open the checklist in your browser")
    add("--open", metavar="FILE", help="continue from a saved record")
    add("--check", metavar="FILE", help="exit with 1 if the design for a saved record has changed")
    add = parser.add_argument_group(
        "without prompts",
        "Give both --framework and --database to print a pattern's preconditions, steps and "
        "complete code. If you name no pattern, they list the patterns.",
    ).add_argument
    add("--framework", metavar="NAME", help="laravel, symfony, php, django, python or other")
    add("--database", metavar="NAME", help="mysql, mariadb, postgresql, sqlite, other or none")
    add("--mode", metavar="NAME", help="another form of the code, such as skip for redis_lock")


def site(chosen: argparse.Namespace) -> int:
    """Build the static website, which works offline and without a server."""
    from lockcourse.site import build_site

    return build_site.main(chosen.folder, *chosen.faults)


def site_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "folder",
        nargs="?",
        default="_site",
        metavar="FOLDER",
        help="output folder (default: _site)",
    )
    parser.add_argument(
        "faults", nargs="*", metavar="CLASS", help="build only these bug classes, such as F04"
    )


def explore(chosen: argparse.Namespace) -> int:
    """Check the user's program in every interleaving of its commands."""
    from locklab.command import explore as explore_command
    from locklab.command.explore_options import Options

    return explore_command.run(Options.parsed(chosen))


def explore_arguments(parser: argparse.ArgumentParser) -> None:
    from locklab.command import explore as explore_command

    explore_command.arguments(parser)


def lock_store(chosen: argparse.Namespace) -> int:
    """Check a Redis configuration. Return 0 for no risks, 1 for risks, or 2 for no verdict."""
    from locklab.engine.model.errors import LabkitError
    from locklab.servers.lock_store import check_lock_store

    url = chosen.url or os.environ.get("REDIS_URL")
    if not url:
        print("No server specified. Pass its URL as an argument, or set REDIS_URL.")
        return 2
    try:
        store = check_lock_store(url)
    except LabkitError as error:
        print(error)
        return 2
    print(store)
    return store.exit_code


def lock_store_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "url",
        nargs="?",
        metavar="redis://HOST:PORT",
        help="the server's URL. If it contains a password, set REDIS_URL instead, because "
        "other users can see command lines",
    )


Run = Callable[[argparse.Namespace], int]
#: For each subcommand: its handler, its help text and the function that adds its arguments.
COMMANDS: dict[str, tuple[Run, str, Callable[[argparse.ArgumentParser], None]]] = {
    "explore": (explore, "find race conditions in your own program", explore_arguments),
    "decide": (decide, "choose a concurrency pattern with the checklist", decide_arguments),
    "check": (check, "check the installation and its dependencies", no_arguments),
    "site": (site, "build the website of interactive bug examples", site_arguments),
    "verified": (verified, "compare the simulation with real Redis servers", no_arguments),
    "audit": (audit, "check the locks of installed libraries", no_arguments),
    "case": (
        case,
        "run an example bug and its fix, such as late-delete",
        case_arguments,
    ),
    "lock-store": (
        lock_store,
        "check whether a Redis server's configuration is suitable for locks (read-only)",
        lock_store_arguments,
    ),
}
