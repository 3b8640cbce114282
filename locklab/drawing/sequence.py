"""Render a trace as a Mermaid sequence diagram, which GitHub and GitLab display inline."""

import re

from locklab.engine.model import schedule as moves
from locklab.engine.model.formatting import shortened
from locklab.engine.model.trace import Step, Trace

_STORE_LABELS = {"redis": "Redis", "db": "database"}
_LABEL_LENGTH_MAX = 90
#: Characters that Mermaid might interpret as syntax.
_SPECIAL = re.compile(r"[^\w .,:=?!()'/*+\-\[\]→]")


def sequence(trace: Trace) -> str:
    """Return the Mermaid source, with the stores between the first worker and the others."""
    used = {_store(step) for step in trace.steps}
    stores = [
        name for name in dict.fromkeys([*_STORE_LABELS, *sorted(used)]) if name in used and name
    ]
    first, *others = sorted(trace.worker_names)
    participants = [first, *stores, *others]
    names = {name: f" as {_escape(_STORE_LABELS.get(name, name))}" for name in stores}
    lines = [f"participant {_id(name)}{names.get(name, '')}" for name in participants]
    note_prefix = f"Note over {_id(participants[0])},{_id(participants[-1])}: "
    for step in trace.steps:
        lines += _step_lines(step, note_prefix)
    if trace.broken:
        lines.append(f"{note_prefix}✗ {_escape(trace.broken)}")
    return "\n    ".join(["sequenceDiagram", *lines])


def _step_lines(step: Step, note_prefix: str) -> list[str]:
    """Render a command as an arrow, and any other event as a note across the diagram."""
    notes = [f"{note_prefix}{_escape(note)}" for note in step.notes]
    if step.move.worker is None or not _store(step):
        return [f"{note_prefix}{_escape(step.command.strip('()') or str(step.move))}", *notes]
    arrow = "-x" if step.move.kind in (moves.CRASH, moves.LOST_REQUEST) else "->>"
    label = f"{step.command} → {step.reply}" if step.reply else step.command
    return [f"{step.move.worker}{arrow}{_id(_store(step))}: {_escape(label)}", *notes]


def _store(step: Step) -> str:
    command = step.transition.command
    return command.store if command is not None and step.move.worker is not None else ""


def _id(name: str) -> str:
    return name if len(name) == 1 else f"store_{re.sub('[^A-Za-z0-9]', '_', name)}"


def _escape(text: str) -> str:
    """Shorten a label and replace special characters with Mermaid entity codes."""
    text = shortened(" ".join(text.split()), _LABEL_LENGTH_MAX)
    return _SPECIAL.sub(lambda match: f"#{ord(match[0])};", text)
