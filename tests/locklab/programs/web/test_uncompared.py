"""Sessions, files and ignored data are compared, or a pass says that they were not."""

from pathlib import Path

import pytest

from locklab import explore, serializable_outcome
from locklab.__main__ import main
from locklab.web.responses.response import Response

CONNECT = '<?php $r = new Redis(); $r->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));'
needs_php = pytest.mark.needs("php", "virtual-time")


@pytest.fixture
def report(tmp_path, monkeypatch, capsys):
    def run(code, *options):
        monkeypatch.chdir(tmp_path)
        Path("var").mkdir()
        Path("index.php").write_text(CONNECT + code)
        main(["explore", "POST /", "--app", "index.php", "--pauses", "0", *options])
        return " ".join(capsys.readouterr().out.split())

    return run


@needs_php
def test_a_file_that_is_named_after_a_cookie_is_a_session(report):
    code = """
    $id = $_COOKIE["shop"] ?? bin2hex(random_bytes(16));
    setcookie("shop", $id);
    $r->incr("seats");
    file_put_contents("var/shop$id", $r->get("seats"));
    """
    assert "with '4' in its session, but would have got '3'" in report(code, "--before", "POST /")


@needs_php
def test_a_pass_lists_encrypted_values_and_files_and_warns_of_ignored_duplicates(report):
    code = """
    if (!$r->get("ticket")) {
        $r->set("ticket", base64_encode(random_bytes(90)));
        file_put_contents(tempnam("var", "ticket"), "seat 1");
        $r->rPush("mail_log", "sent");
    }
    """
    text = report(code, "--ignore", "mail_log", "--accept", "repeated-write:ticket")
    assert "a random or encrypted value in ticket; the files written in var/" in text
    assert "the ignored mail_log has more entries" in text


@pytest.mark.slow
@pytest.mark.parametrize(("is_atomic", "verdict"), [(True, "undecided"), (False, "violated")])
def test_a_replaced_session_is_no_violation_and_hides_none(is_atomic, verdict):
    def setup(lab):
        for name in "AB":
            lab.redis.set(f"session:{name}", "new", ex=1440)

    def worker(me):
        session = me.name if me.redis.get(f"session:{me.name}") else me.token()
        if is_atomic or session == me.name:
            seat = me.redis.incr("seats")
        else:
            seat = int(me.redis.get("seats") or 0) + 1
            me.redis.set("seats", seat)
        me.redis.set(f"session:{session}", f"seat {seat}", ex=1440)
        return Response(200)

    result = explore(worker, setup=setup, check=serializable_outcome, first=True)
    assert result.verdict == verdict
    assert not is_atomic or "a session expired during a pause" in str(result.cause)
