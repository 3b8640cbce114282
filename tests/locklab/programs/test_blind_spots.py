"""What the search cannot see: a branch that two workers take, TTLs and shared memory."""

import sys

import pytest

from locklab import explore, request, serializable_outcome
from locklab.command.result import render_exploration
from locklab.engine.model.verdict import Reason

pytestmark = pytest.mark.needs("php")

REMIND = """
if (!$redis->get('reminded')) {
    $redis->set('reminded', 'yes');
}"""
LOCKED = """
if (!$redis->get('reminded') && $redis->set('lock', $name, ['nx'])) {
    if (%s) { $redis->set('reminded', 'yes'); }
    $redis->del('lock');
}"""
SERVER = """import http.server, os, socket
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        redis = socket.create_connection((os.environ["REDIS_HOST"], int(os.environ["REDIS_PORT"])))
        redis.sendall(b"*2\\r\\n$4\\r\\nINCR\\r\\n$1\\r\\nn\\r\\n")
        redis.recv(100)
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
"""


def setup(lab):
    lab.redis.set("token", "t")
    lab.redis.rpush("todo", 1, 2, 3)


def passing(worker, check=serializable_outcome):
    result = explore(worker, setup=setup, check=check, pauses=0)
    assert result.verdict == "holds within bounds", result
    return result


def repeated_writes(worker):
    result = explore(worker, setup=setup, check=serializable_outcome, pauses=0)
    assert [doubt.reason for doubt in result.doubts] == [Reason.REPEATED_BRANCH], result
    return list(result.blind_spots.repeated_paths[0].writes)


@pytest.mark.parametrize(
    "code",
    [
        "if (!$redis->get('reminded')) { $redis->setnx('reminded', 'yes'); }",
        "if ($redis->get('token')) { $redis->del('token'); }",
        "$redis->set('seen', 'yes'); $redis->incr('n');",
        "if (!$redis->get('menu')) { $redis->setex('menu', 60, 'soup'); } $redis->incr('n');",
        "while ($id = $redis->lPop('todo')) { $redis->set(\"done:$id\", 'yes'); }",
    ],
    ids=["refused", "other reply", "no branch", "cache fill", "divided batch"],
)
def test_no_branch_is_shown_unless_both_workers_win(php, code):
    assert not passing(php(code)).blind_spots.repeated_paths


@pytest.mark.parametrize("read", ["hKeys('sent')", "multi()->hLen('sent')->exec()"])
def test_a_read_inside_the_branch_is_not_one_of_its_writes(php, read):
    branch = f"$redis->{read}; $redis->hMSet('sent', ['a' => 'b']);"
    code = f"if (!$redis->exists('sent')) {{ {branch} }}"
    assert repeated_writes(php(code)) == ["HMSET sent a b"]


def test_ignored_data_is_no_branch(php):
    worker = php(REMIND + "$redis->incr('n');")
    assert not passing(worker, serializable_outcome.ignoring("reminded")).blind_spots.repeated_paths


def test_a_lock_helps_only_if_the_worker_checks_again(php):
    assert repeated_writes(php(LOCKED % "true")) == ["SET reminded yes"]
    assert not passing(php(LOCKED % "!$redis->get('reminded')")).blind_spots.repeated_paths


def test_the_keys_whose_ttl_was_not_compared_are_named(php):
    found = passing(php("$redis->incr('n'); $redis->incr('hits'); $redis->expire('hits', 60);"))
    assert "Not compared: the length of the TTL of hits." in str(found).splitlines()
    assert render_exploration(found).data["uncompared_ttls"] == ["hits"]


@pytest.mark.parametrize("is_php", [True, False])
def test_shared_memory_is_listed_as_not_tried_except_for_php(php, tmp_path, is_php):
    php("$redis->incr('n');")
    (tmp_path / "server.py").write_text(SERVER)
    app = tmp_path / "worker.php" if is_php else f"{sys.executable} {tmp_path / 'server.py'}"
    assert ("shared memory" in str(passing(request(app, "POST /")))) != is_php
