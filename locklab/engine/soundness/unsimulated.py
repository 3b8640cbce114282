"""Report the real servers and files that an external program used during a search.

Their operations are not interleaved, and their state is not reset. A run may therefore find that
an earlier run has already done the work, and skip the code under test.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterable
from typing import Any

from locklab.engine.invariants.name_guesses import SESSION_FILE
from locklab.engine.model.external import external_programs
from locklab.engine.model.verdict import Doubt, Reason

_MAX_LISTED_FILES = 5


def find_unsimulated_resources(functions: Iterable[Any]) -> Doubt | None:
    """Collect the resources that workers created by `locklab.process` have recorded."""
    functions = list(functions)
    programs = [program for program in external_programs(functions) if program.elsewhere]
    if not programs:
        return find_shared_files(functions)
    resources = sorted({name for program in programs for name in program.elsewhere})
    have_database = all(program.has_database for program in programs)
    return Doubt(
        Reason.UNSIMULATED_RESOURCE,
        {"resources": ", ".join(resources)},
        retry_with={} if have_database else {"database": "..."},
    )


def find_shared_files(functions: Iterable[Any]) -> Doubt | None:
    """Name the changed files that are not private to one worker of one program."""
    changed = [program.changed_files for program in external_programs(functions)]
    users = Counter(path for files in changed for path in files)
    paths = sorted(
        {
            path.removeprefix(os.getcwd() + os.sep)
            for files in changed
            for path, private in files.items()
            if not private or users[path] > 1
        }
    )
    if not paths:
        return None
    listed = ", ".join(paths[:_MAX_LISTED_FILES])
    if len(paths) > _MAX_LISTED_FILES:
        listed += f" and {len(paths) - _MAX_LISTED_FILES} more"
    return Doubt(Reason.SHARED_FILE, {"files": listed}, retry_with={"ignore_files": repr(paths[0])})


def uncompared_files(functions: Iterable[Any]) -> set[str]:
    """Describe the private files that workers have left, by folder, since their names vary."""
    folders = {
        os.path.join(os.path.dirname(path), "").removeprefix(os.getcwd() + os.sep)
        for program in external_programs(functions)
        for path, private in program.changed_files.items()
        if private and os.path.isfile(path) and not SESSION_FILE.search(path)
    }
    return {f"the files written in {folder or 'the current folder'}" for folder in folders}


def used_seed(functions: Iterable[Any]) -> int | None:
    """Return the seed from which external programs drew random values, if any did."""
    seeds = (program.used_seed for program in external_programs(functions))
    return next((seed for seed in seeds if seed is not None), None)


def why_unobserved(functions: Iterable[Any]) -> str:
    """Return why the files and connections of external programs were not observed, or ""."""
    return next(filter(None, (each.unobserved for each in external_programs(functions))), "")
