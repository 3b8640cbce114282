"""Run `locklab explore`: turn the arguments into workers, initial data and invariants.

CI jobs rely on the exit code, so usage errors and crashes exit with 3. The defaults of argparse (2)
and Python (1) would be mistaken for verdicts.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, NoReturn

from locklab.command import explore_options, report_files, streams
from locklab.command.commands import describe_unrecognized
from locklab.command.dry_run import DryRunResult
from locklab.command.http_stubs import load_stubs
from locklab.command.initial_state import InitialState, has_database
from locklab.command.invariants import parse_invariant, with_ignored
from locklab.command.replay_line import using_arguments
from locklab.command.result import (
    EXIT_NOT_RUN,
    FORMATS,
    Result,
    render_exploration,
    render_preview,
    render_replay,
)
from locklab.command.signals import interrupt_on_termination
from locklab.command.workers import build_workers
from locklab.compat.options import add_released_abbreviations
from locklab.engine.dry_run import DryRun
from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import serializable_outcome
from locklab.engine.invariants.checks import Property
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.option_names import using_flags
from locklab.engine.program import Program, faults_in
from locklab.engine.progress import ProgressDisplay
from locklab.engine.replay import replay
from locklab.engine.runtime import time_limit
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.soundness.gaps import CONNECTION_ERROR, add_database_hint
from locklab.programs.determinism import clock
from locklab.stores.http_stub import HttpStub

#: How many seconds to keep counting schedules after the first violation.
COUNTING_S = 10
_ADD_DIALECT_HINT = "To give --setup an empty database, add --dialect mysql, mariadb or postgresql."


def arguments(parser: argparse.ArgumentParser) -> None:
    """Configure the argument parser of the command."""
    parser.error = _exit_not_run  # type: ignore[method-assign]
    explore_options.add_to(parser)
    add_released_abbreviations(parser)


def run(args: argparse.Namespace) -> int:
    """Search, replay or make a dry run, print the result, and return the exit code."""
    try:
        with interrupt_on_termination(), _checking(args):
            with time_limit.within(args.seconds):
                if args.dry_run:
                    return _dry_run(args).show(args.json, args.trace)
                result = _search_or_replay(args)
            return result.show(args.json, _files(args), args.trace)
    except LabkitError as error:
        _exit_not_run(str(error))
    except KeyboardInterrupt:
        _exit_not_run("interrupted")
    except Exception as error:  # Python's own exit code, 1, would mean "violated"
        streams.write(sys.stderr, traceback.format_exc())
        _exit_not_run(f"this is a bug in Lock Lab, please report it: {type(error).__name__}")


def search(words: list[str]) -> Result:
    """Search with the arguments of `locklab explore`, and save the reports, but print no result.

    Raises:
        LabkitError: where the command would exit with 3.
    """
    parser = argparse.ArgumentParser(prog="locklab explore", allow_abbrev=False)
    parser.error = _reject_arguments  # type: ignore[method-assign]
    explore_options.add_to(parser)
    args, unknown = parser.parse_known_args(words)
    if unknown:
        _reject_arguments(describe_unrecognized(parser, unknown))
    with using_arguments(["explore", *words]), _checking(args):
        with time_limit.within(args.seconds):
            result = _search_or_replay(args)
        result.update_reports(_files(args))
    return result


def _reject_arguments(message: str) -> NoReturn:
    raise LabkitError(f"locklab explore: {message}")


def _files(args: argparse.Namespace) -> list[Path]:
    return [*args.save, *([args.html] if args.html is not None else [])]


@contextmanager
def _checking(args: argparse.Namespace) -> Iterator[None]:
    """Validate the options, and make the messages and errors of the block refer to them."""
    _check_platform()
    if args.dry_run and (_files(args) or args.replay is not None):
        raise LabkitError(
            "--dry-run cannot be combined with --replay, --save or --html, because it has "
            "no schedule. Remove them, or remove --dry-run."
        )
    _check_outputs(_files(args))
    if reason := clock.unavailable_reason():
        streams.write(sys.stderr, f"The program runs on the real clock here ({reason}).\n")
    with using_flags(explore_options.FLAGS):
        try:
            yield
        except OutOfTime as error:
            raise LabkitError(f"--seconds {args.seconds:g} was reached. {error}") from None
        except LabkitError as error:
            if has_database(args) or not CONNECTION_ERROR.search(str(error)):
                raise
            hint = _ADD_DIALECT_HINT if args.setup else add_database_hint()
            raise LabkitError(f"{error}\n{hint}") from None


def _check_platform() -> None:
    if os.name != "posix":
        raise LabkitError("checking a program needs Linux or macOS. On Windows, run it in WSL.")


def _check_outputs(files: list[Path]) -> None:
    for file in files:
        if file.suffix not in FORMATS:
            extensions = ", ".join(sorted(FORMATS))
            raise LabkitError(f"{file}: unknown report format. Use one of {extensions}.")
        report_files.check_writable(file)


def _prepare(
    args: argparse.Namespace, workers: dict[str, Any], stubs: dict[str, HttpStub]
) -> tuple[dict[str, Any], list[Property]]:
    """Load the initial data. Return the arguments that describe the program, and the invariants."""
    invariants = [parse_invariant(text) for text in args.check] or [serializable_outcome]
    initial = InitialState(args, workers, stubs)
    program = {
        "worker": workers,
        "setup": initial.setup,
        "deadline": args.deadline,
        "start": initial.start,
    }
    return program, with_ignored(invariants, args.ignore)


def _dry_run(args: argparse.Namespace) -> DryRunResult:
    started_at = time.perf_counter()
    stubs = load_stubs(args.http)
    workers = build_workers(args, stubs)
    program, invariants = _prepare(args, workers, stubs)
    dry_run = DryRun(Program(**program, workers=None, check=invariants), args.pauses, args.moves)
    dry_run.run()
    elapsed_s = time.perf_counter() - started_at
    return DryRunResult(dry_run, elapsed_s, args.seconds, args.moves)


def _search_or_replay(args: argparse.Namespace) -> Result:
    stubs = load_stubs(args.http)
    workers = build_workers(args, stubs)
    program, invariants = _prepare(args, workers, stubs)
    if args.replay is not None:
        return render_replay(
            replay(**program, schedule=args.replay, check=invariants, partial=True), workers
        )
    with closing(ProgressDisplay(render_preview)) as progress:
        exploration = explore(
            **program,
            check=invariants,
            pauses=args.pauses,
            faults=Counter(faults_in(args.faults)),
            moves_max=args.moves,
            seconds_max=args.seconds,
            counting_s=COUNTING_S,
            first=args.first,
            progress=progress,
        )
    return render_exploration(exploration, workers)


def _exit_not_run(message: str) -> NoReturn:
    streams.write(sys.stderr, f"locklab explore: {message}\n")
    if "--json" in sys.argv:
        data = {"verdict": "not run", "error": message, "exit_code": EXIT_NOT_RUN}
        streams.write(sys.stdout, f"{json.dumps(data, indent=2)}\n")
    sys.exit(EXIT_NOT_RUN)
