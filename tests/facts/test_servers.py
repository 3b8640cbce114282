"""Check the claims in docs/facts.toml about Redis and Valkey against the installed servers."""

import pytest
from redis.crc import key_slot

from locklab.servers import available, running

pytestmark = pytest.mark.server

#: Command, or an option of SET -> the Redis and Valkey versions that introduced it.
SINCE = {
    "SET NX GET": {"redis": "7.0.0", "valkey": "7.0.0"},
    "SET IFEQ": {"valkey": "8.1.0"},
    "DELIFEQ": {"valkey": "9.0.0"},
}


@pytest.fixture(params=[kind for kind in available() if kind != "url"])
def client(request):
    with running(request.param) as server:
        yield server.client()


def documented(client, name):
    """What the server says about one of its commands; nothing if it has none of that name."""
    return client.execute_command("COMMAND DOCS", name).get(name.lower(), {})


def test_commands_and_options_date_from_the_documented_versions(client):
    kind = "valkey" if "valkey_version" in client.info() else "redis"
    history = {text: version for version, text in documented(client, "SET")["history"]}
    found = {
        "SET NX GET": history.get("Allowed the `NX` and `GET` options to be used together."),
        "SET IFEQ": history.get("Added the `IFEQ` option."),
        "DELIFEQ": documented(client, "DELIFEQ").get("since"),
    }
    assert found == {name: since.get(kind) for name, since in SINCE.items()}


def test_default_eviction_fsync_and_replication_settings(client):
    usual = {
        "maxmemory-policy": "noeviction",
        "appendfsync": "everysec",
        "no-appendfsync-on-rewrite": "no",
        "min-replicas-to-write": "0",
    }
    assert client.config_get(*usual) == usual


def test_expiry_is_stored_as_an_absolute_timestamp(client):
    client.set("lock", "A", exat=2_000_000_000)
    assert client.expiretime("lock") == 2_000_000_000


def test_a_hash_tag_determines_the_cluster_slot():
    slots = {key_slot(key) for key in (b"{customer:3}:order:7", b"{customer:3}:order:8")}
    assert slots == {key_slot(b"customer:3")} != {key_slot(b"customer:4")}
