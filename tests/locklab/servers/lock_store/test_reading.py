"""The lock store check on real servers, including misconfigured and unresponsive ones."""

import os
import signal
import socket
import subprocess
import sys
import threading

import pytest

from locklab.servers.failover import command_sender, temporary_tcp_port
from locklab.servers.lock_store import check_lock_store, reading
from locklab.servers.server import wait_until

ALLOWED = ("+info", "+config|get", "+command|info", "+select")


def levels(url):
    return {finding.topic: finding.level for finding in check_lock_store(url).findings}


def test_a_suitable_configuration_has_no_risks(own_server):
    with own_server.client() as client:
        client.config_set("appendonly", "yes")
        client.config_set("appendfsync", "always")
        client.set("lock", "A", px=60_000)
    assert levels(own_server.url) == {
        "eviction": "good",
        "persistence": "good",
        "replicas": "note",
        "other keys": "note",
        "release": "good",
    }


def test_a_cache_with_a_replica_has_risks(own_server):
    other = own_server.start_extra("replica")
    with (
        own_server.client() as client,
        temporary_tcp_port(own_server) as port,
        command_sender(other) as ask,
    ):
        client.config_set("maxmemory", 100_000_000)
        client.config_set("maxmemory-policy", "volatile-lru")
        client.config_set("save", "3600 1")
        client.set("page", "cached")
        ask((b"REPLICAOF", b"127.0.0.1", port))
        while not client.info("replication")["connected_slaves"]:
            pass
        assert len(check_lock_store(own_server.url).risks) == 4
        assert levels(own_server.url)["replicas"] == "risk"
        assert check_lock_store(other.url)["role"].observed == "this server is a replica"
        assert levels(other.url)["replicas"] == "risk"
        ask((b"REPLICAOF", b"NO", b"ONE"))
        wait_until(
            lambda: not client.info("replication")["connected_slaves"], "It is still connected."
        )
        assert levels(own_server.url)["replicas"] == "unknown"


def test_a_read_only_user_is_sufficient(own_server):
    """A user who may run only these four commands gets the full report."""
    with own_server.client() as client:
        client.acl_setuser("reader", enabled=True, passwords=["+s3cret"], commands=["-@all"])
        client.execute_command("ACL", "SETUSER", "reader", *ALLOWED)
        url = own_server.url.replace("unix://", "unix://reader:s3cret@") + "?db=1"
        whole = check_lock_store(url)
        assert "unknown" not in [finding.level for finding in whole.findings]
        assert "s3cret" not in f"{whole} {whole!r} {whole.address}"
        client.execute_command("ACL", "SETUSER", "reader", "-config", "-command")
        assert levels(url) == {
            "eviction": "good",
            "persistence": "risk",
            "replicas": "note",
            "other keys": "good",
            "release": "unknown",
        }
        client.execute_command("ACL", "SETUSER", "reader", "-info")
        with pytest.raises(reading.NotChecked, match=r"may not run INFO.*ACL SETUSER name \+info"):
            check_lock_store(url)
        with pytest.raises(reading.NotChecked, match="password is missing or wrong") as caught:
            check_lock_store(url.replace("s3cret", "other-s3cret"))
        assert "s3cret" not in str(caught.value)


@pytest.mark.parametrize(
    "url",
    [
        "",
        None,
        "localhost:6379",
        "http://localhost",
        "redis://host:port",
        "redis://:s3/cret@host",
        "redis://user:123/s3cret@host",
        "redis://:s3#cret@host:6379",
        "redis://:12?s3cret@host",
        "redis:///s3cret@host",
        "redis:s3cret",
        "unix://:s3/cret@/redis.sock",
        "unix:///redis.sock&password=s3cret",
        "redis://host,password=s3cret",
        "redis://:s3cret@a..b",
    ],
)
def test_an_invalid_url_is_not_echoed(url):
    with pytest.raises(reading.NotChecked, match="This is not a valid Redis URL") as caught:
        check_lock_store(url)
    assert "cret" not in str(caught.value)
    assert caught.value.__cause__ is None and caught.value.__suppress_context__


def test_an_absent_or_hung_server_is_reported(own_server, monkeypatch, closed_port):
    address = f"127.0.0.1:{closed_port}"
    with pytest.raises(reading.NotChecked, match=f"at {address} .*no Redis server responded"):
        check_lock_store(f"redis://user:s3cret@{address}")
    monkeypatch.setattr(reading, "TIMEOUT_S", 0.2)
    own_server.process.send_signal(signal.SIGSTOP)
    os.waitpid(own_server.process.pid, os.WUNTRACED)
    with pytest.raises(reading.NotChecked, match="no Redis server responded"):
        check_lock_store(own_server.url)


def test_a_non_redis_server_is_reported():
    with socket.create_server(("127.0.0.1", 0)) as web:

        def answer():
            connection, _ = web.accept()
            with connection:
                connection.recv(1000)
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")

        thread = threading.Thread(target=answer)
        thread.start()
        with pytest.raises(reading.NotChecked, match="no Redis server responded"):
            check_lock_store(f"redis://127.0.0.1:{web.getsockname()[1]}")
        thread.join()


def run(*arguments, **environment):
    return subprocess.run(
        [sys.executable, "-m", "labkit", "lock-store", *arguments],
        text=True,
        capture_output=True,
        env=environment,
    )


@pytest.mark.slow
def test_the_exit_code_shows_whether_there_are_risks(own_server):
    done = run(own_server.url)
    assert (done.returncode, done.stderr) == (1, "")
    assert 'appendonly no, save ""' in done.stdout
    with own_server.client() as client:
        client.config_set("appendonly", "yes")
        client.config_set("appendfsync", "always")
    assert run(REDIS_URL=own_server.url).returncode == 0
    none = run()
    assert (none.returncode, none.stdout[:19]) == (2, "No server specified")


def test_the_check_is_read_only(own_server):
    """Compare the server's command statistics before and after the check."""

    def counted():
        with own_server.client() as client:
            return set(client.info("commandstats"))

    before = counted()
    check_lock_store(own_server.url)
    assert counted() - before <= {"cmdstat_config|get", "cmdstat_command|info"}
