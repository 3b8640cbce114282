"""Collect the result of a request: what the client received, and its session file."""

import os
from dataclasses import replace
from urllib.parse import quote

from locklab.programs.determinism.random_values import ValueMap
from locklab.programs.web.exchange import RawResponse
from locklab.programs.web.server_run import ServerRun
from locklab.web.responses.response import Response


def result_of(raw: RawResponse, run: ServerRun, value_map: ValueMap) -> Response:
    """Return the result with canonical tokens, which are those that the data contains."""
    owners = run.policy.files.sessions.owners
    created = [path for path, owner in tuple(owners.items()) if owner is run.files]
    texts = (raw.body, run.sessions.read(created), *(value for _, value in raw.headers))
    (texts,) = value_map.canonicalize((texts,))
    for path in set(created) - run.sessions.paths:  # `php_sessions` varies these IDs on purpose
        session_id = quote(os.path.basename(path).partition("_")[2]).encode()
        texts = tuple(text.replace(session_id, b"new-session") for text in texts)
    body, session, *values = texts
    names = (name for name, _ in raw.headers)
    return replace(raw, headers=tuple(zip(names, values, strict=True)), body=body).comparable(
        session
    )
