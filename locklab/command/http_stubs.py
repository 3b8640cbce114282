"""The stubs of `locklab explore --http VARIABLE=FILE`."""

from __future__ import annotations

import mimetypes
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from locklab.command.database import NAME
from locklab.engine.invariants.builtin import Invariant, one_effect_per_key, serializable_outcome
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.verdict import Doubt, Reason
from locklab.stores.http_stub import HttpStub

MAX_BODY_BYTES = 100_000_000
_RESERVED = {NAME, "redis", "REDIS_URL", "DATABASE_URL", "DB_URL"}


def load_stubs(options: Sequence[str]) -> dict[str, HttpStub]:
    stubs: dict[str, HttpStub] = {}
    for text in options:
        variable, _, file = text.partition("=")
        if not re.fullmatch(r"[A-Za-z][A-Za-z0-9_]*", variable) or not file or "://" in file:
            raise LabkitError(
                f"--http {variable}: give an environment variable and a file with the response "
                "body, as in --http PAYMENT_URL=charge.json."
            )
        if variable in stubs or variable in _RESERVED:
            raise LabkitError(f"--http: {variable} is already in use. Choose another variable.")
        try:
            with Path(file).expanduser().open("rb") as stream:
                body = stream.read(MAX_BODY_BYTES + 1)
        except OSError as error:
            raise LabkitError(
                f"--http {variable}: cannot read {file}: {error.strerror}."
            ) from error
        if len(body) > MAX_BODY_BYTES:
            raise LabkitError(
                f"--http {variable}: {file} exceeds the limit of {MAX_BODY_BYTES / 1e6:g} MB. "
                "Keep only the part of the response that the program reads."
            )
        stubs[variable] = HttpStub(body, mimetypes.guess_type(file)[0] or "text/plain")
    return stubs


def find_stub_doubt(stubs: Mapping[str, HttpStub], invariants: Sequence[object]) -> Doubt | None:
    """Return a reason why the stubs may have hidden a violation."""
    names = {invariant.name for invariant in invariants if isinstance(invariant, Invariant)}
    relies_on_keys = one_effect_per_key.name in names and serializable_outcome.name not in names
    for variable, stub in stubs.items():
        if not stub.was_called:
            return Doubt(Reason.STUB_UNUSED, {"variable": variable})
        if stub.stale_read:
            return Doubt(
                Reason.STUB_READ_AFTER_WRITE, {"request": apply_display_names(stub.stale_read)}
            )
        if stub.similar_effects and relies_on_keys:
            first, second = map(apply_display_names, stub.similar_effects)
            return Doubt(Reason.SIMILAR_EFFECTS, {"first": first, "second": second})
    return None
