"""Workers' connections, tested against mocks on loopback or in private network namespaces."""

import json
import re
import shlex
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from locklab import LabkitError, process
from locklab.__main__ import main
from locklab.engine.isolation.endpoints import Endpoint, parse_endpoints
from locklab.programs.isolation import seccomp
from locklab.programs.isolation.policy import Policy
from tests.locklab.programs.python_program import command, search

HOLDS = "holds within bounds"
UDP = "socket.socket(type=socket.SOCK_DGRAM)"
needs_seccomp = pytest.mark.skipif(
    bool(seccomp.unavailable()), reason=f"blocking connections ({seccomp.unavailable()})"
)


def ignoring_errors(statement):
    return f"try: {statement}\nexcept OSError: pass"


def connect(host, port=8080):
    return ignoring_errors(f"socket.create_connection(({host!r}, {port}))")


@pytest.fixture
def server():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


@pytest.fixture
def address(server):
    return Endpoint(*server.getsockname())


def count_connections(server):
    server.setblocking(False)
    count = 0
    while True:
        try:
            server.accept()[0].close()
        except BlockingIOError:
            return count
        count += 1


def search_on_two_hosts(folder, code, allowed=()):
    unshare = ["unshare", "--user", "--map-root-user", "--net"]
    script = [sys.executable, "-P", Path(__file__).with_name("isolated_network.py")]
    arguments = json.dumps([str(folder), command(code), allowed])
    return json.loads(subprocess.check_output([*unshare, *script, arguments]))


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        ("pay.test:443", "must be a list"),
        (None, "must be a list"),
        ([443], "not a string"),
        (["pay.test"], "port is missing"),
        (["[::1]"], "port is missing"),
        ([":443"], "host is missing"),
        (["pay.test:https"], "from 1 to 65535"),
        (["pay.test:65536"], "from 1 to 65535"),
        (["https://pay.test:443"], "URLs"),
        (["run/app.sock"], "relative paths"),
        (["*.test:443"], "wildcards"),
        (["a.test:1,b.test:2"], "separately"),
        (["2001:db8::2:443"], "square brackets"),
        (["192.0.2.256:443"], "neither a host name nor an IP address"),
    ],
)
def test_invalid_allow_connect_is_explained(entries, message):
    with pytest.raises(LabkitError, match=message):
        process(command(""), allow_connect=entries)


def test_endpoints_are_normalized():
    parsed = parse_endpoints(["Pay.Test:443", "[2001:DB8:0::2]:1", "[::ffff:192.0.2.2]:2"])
    assert list(map(str, parsed)) == ["pay.test:443", "[2001:db8::2]:1", "192.0.2.2:2"]


@needs_seccomp
@pytest.mark.needs("netns")
@pytest.mark.parametrize(
    "code",
    [
        pytest.param(connect("192.0.2.2"), id="ipv4"),
        pytest.param(connect("2001:db8::2"), id="ipv6"),
        pytest.param(connect("::ffff:192.0.2.2"), id="ipv4-mapped"),
        pytest.param("if os.fork(): os.wait(); sys.exit()\n" + connect("pay.test"), id="child"),
        pytest.param("while socket.socket().connect_ex(('192.0.2.2', 8080)): pass", id="retry"),
        pytest.param(ignoring_errors(f"{UDP}.sendto(b'x', ('192.0.2.2', 8080))"), id="sendto"),
        pytest.param(f"{UDP}.sendmsg([b'x'], [], 0, ('192.0.2.2', 8080))", id="sendmsg"),
    ],
)
def test_another_host_is_blocked_unless_host_and_port_are_allowed(tmp_path, code):
    result = search_on_two_hosts(tmp_path, code, ["pay.test:8081", "192.0.2.3:8080"])
    assert (result["verdict"], result["reached"]) == ("undecided", [])
    assert ":8080, which is on another host" in result["reason"]
    assert "--allow-connect" in result["reason"]


@needs_seccomp
@pytest.mark.needs("netns")
@pytest.mark.parametrize(
    ("host", "allowed", "reached"),
    [
        ("pay.test", ["pay.test:8080"], "tcp"),
        ("192.0.2.1", ["192.0.2.1:8080"], "local"),
    ],
)
def test_allowed_hosts_are_reachable(tmp_path, host, allowed, reached):
    result = search_on_two_hosts(tmp_path, connect(host), allowed)
    assert (result["verdict"], result["reached"]) == ("undecided", [reached])
    assert "blocked" not in result["reason"]


@needs_seccomp
@pytest.mark.needs("netns")
def test_a_server_on_a_local_interface_is_blocked_as_a_local_one(tmp_path):
    result = search_on_two_hosts(tmp_path, connect("192.0.2.1"))
    assert (result["verdict"], result["reached"]) == ("undecided", [])
    assert "could change real data there" in result["reason"]


@needs_seccomp
@pytest.mark.needs("netns")
def test_name_lookups_are_not_blocked(tmp_path):
    code = f"socket.getaddrinfo('pay.test', None); {UDP}.sendto(b'x', ('192.0.2.2', 53))"
    result = search_on_two_hosts(tmp_path, code)
    assert (result["verdict"], result["reached"]) == (HOLDS, ["dns"])


@needs_seccomp
def test_the_checker_itself_is_not_filtered():
    before = re.findall("(?:Seccomp|NoNewPrivs).*", Path("/proc/self/status").read_text())
    search("")
    assert re.findall("(?:Seccomp|NoNewPrivs).*", Path("/proc/self/status").read_text()) == before


@needs_seccomp
def test_an_unreadable_destination_is_blocked(server, address, monkeypatch):
    def deny(*_):
        raise PermissionError

    monkeypatch.setattr(seccomp, "read_memory", deny)
    assert "could not read" in search(connect(*address)).undecided
    assert count_connections(server) == 0


@pytest.mark.parametrize("has_database", [False, True])
def test_sql_is_suggested_only_to_a_program_without_a_database(has_database):
    reason = Policy(has_database=has_database).rejection("mysqld.sock")
    assert "real database" in reason and ("--sql" in reason) != has_database


@needs_seccomp
@pytest.mark.slow
def test_the_verdict_does_not_suggest_sql_when_it_was_given(address, tmp_path, capsys):
    (tmp_path / "tables.sql").write_text("CREATE TABLE item (id int PRIMARY KEY);")
    options = ["--sql", tmp_path / "tables.sql", "--dialect", "postgresql", "--real-time"]
    worker = shlex.join(command(connect(*address)))
    assert main(["explore", worker, *map(str, options)]) == 2
    report = capsys.readouterr().out
    assert str(address) in report and "--sql" not in report
