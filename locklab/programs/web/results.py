"""Collect the result of a request: what the client received, and its session file."""

from __future__ import annotations

from locklab.engine.model.response import Response
from locklab.programs.determinism.random_values import ValueMap
from locklab.programs.web.exchange import RawResponse
from locklab.programs.web.server_process import ServerProcess


def result_of(raw: RawResponse, run: ServerProcess, value_map: ValueMap) -> Response:
    """Return the result with canonical tokens, which are those that the data contains."""
    ((body, *values),) = value_map.canonicalize(((raw.body, *(value for _, value in raw.headers)),))
    names = (name for name, _ in raw.headers)
    return Response.of(raw.status, zip(names, values, strict=True), body)
