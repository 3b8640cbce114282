"""Marks for a test whose result depends on the kind of server, so that it always runs on both."""

import pytest

_BOTH = ["valkey", pytest.param("redis", marks=pytest.mark.needs("redis-server"))]

on_both_servers = pytest.mark.parametrize("server", _BOTH, indirect=True)
with_both_kinds = pytest.mark.parametrize("kind", _BOTH)
