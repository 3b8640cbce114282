"""Find the user's line for a lock that Laravel acquires later, on its own.

By the time the scheduler sends a command, `->withoutOverlapping()` has long returned, so no call
stack contains it. The application's files are searched instead, and the key selects among matches.
"""

import hashlib
import re
from collections.abc import Iterator, Mapping, Set
from pathlib import Path

from locklab.command.report.libraries import feature_of
from locklab.command.report.locks import uses_of
from locklab.command.report.sources import own_files
from locklab.engine.invariants.locks.leases import lease_spans
from locklab.engine.model.trace import Trace
from locklab.programs.call_stacks import Frame, Stack

_APPLICATION = "app/**/*.php", "routes/**/*.php", "src/**/*.php", "bootstrap/app.php"
_COMMENT = re.compile(r"(?m)^[ \t]*(//|#|/?\*).*")
#: The start of a string, up to any variable or option.
_LITERAL = re.compile(r"""['"](\w[\w:. -]+\w)""")


def with_declarations(trace: Trace, stacks: Mapping[int, Stack]) -> dict[int, Stack]:
    """Put the line that asks for a lock on top of the stacks of its commands."""
    result = dict(stacks)
    for key in {each.key for each in lease_spans(step.transition for step in trace.steps)}:
        if frame := find_declaration(key, set(stacks.values())):
            for number in (each.sent.number for each in uses_of(key, trace)):
                result[number] = (frame, *stacks.get(number, ()))
    return result


def find_declaration(key: str, stacks: Set[Stack]) -> Frame | None:
    """Return the best match. It is approximate if its file has an equally good one."""
    if (feature := feature_of(key)) is None:
        return None
    running = {Path(file) for stack in stacks for file in own_files(stack)}
    folders = {each for stack in stacks if stack for each in Path(stack[-1].file).parents[:2]}
    roots = [each for each in folders if (each / "artisan").is_file()]
    files = running.union(*(root.glob(pattern) for root in roots for pattern in _APPLICATION))
    scores = {
        Frame(str(file), line): (_is_in(file.stem, key), _quotes(code, key), file in running)
        for file in files
        for line, code in _statements(file, feature.declaration)
    }
    best = sorted(frame for frame, score in scores.items() if score == max(scores.values()))
    if len({frame.file for frame in best}) != 1:
        return None
    return best[0]._replace(approximate=len(best) > 1)


def _statements(file: Path, pattern: str) -> Iterator[tuple[int, str]]:
    """Yield the line of each match, and the code between the semicolons around it."""
    try:
        text = _COMMENT.sub("", file.read_text("utf-8", "replace"))
    except OSError:
        return
    for match in re.finditer(pattern, text):
        before, after = text[: match.end()], text[match.end() :]
        yield before.count("\n") + 1, before.rpartition(";")[2] + after.partition(";")[0]


def _quotes(code: str, key: str) -> bool:
    """The key of a scheduled closure has the SHA-1 of its name."""
    return any(
        _is_in(text, key) or hashlib.sha1(text.encode(), usedforsecurity=False).hexdigest() in key
        for text in _LITERAL.findall(code)
    )


def _is_in(word: str, key: str) -> bool:
    return bool(re.search(rf"\b{re.escape(word)}\b", key))
