"""Collect the result of a request: what the client received, and its session file."""

import os
from dataclasses import replace
from urllib.parse import quote

from locklab.programs.determinism.random_values import ValueMap
from locklab.programs.web.exchange import RawResponse
from locklab.programs.web.server_run import ServerRun
from locklab.web.middleware.saved_session import SavedSession
from locklab.web.responses.response import Response


def result_of(raw: RawResponse, run: ServerRun, value_map: ValueMap) -> Response:
    """Return the result with canonical tokens, which are those that the data contains."""
    owners = run.policy.files.sessions.owners
    created = [path for path, owner in tuple(owners.items()) if owner is run.files]
    saved = run.sessions.read(created)
    # Canonical tokens have other lengths, which would make a serialized session unreadable.
    flash = SavedSession.of([*run.sessions.initial.values(), saved], [saved]).flash if saved else ""
    texts = (
        raw.body,
        saved,
        flash.encode(errors="backslashreplace"),
        *(value for _, value in raw.headers),
    )
    (texts,) = value_map.canonicalize((texts,))
    for path in set(created) - run.sessions.paths:  # `php_sessions` varies these IDs on purpose
        session_id = quote(os.path.basename(path).partition("_")[2]).encode()
        texts = tuple(text.replace(session_id, b"new-session") for text in texts)
    body, session, message, *values = texts
    names = (name for name, _ in raw.headers)
    canonical = replace(raw, headers=tuple(zip(names, values, strict=True)), body=body)
    return canonical.comparable(session).quoting(message.decode(errors="backslashreplace"))
