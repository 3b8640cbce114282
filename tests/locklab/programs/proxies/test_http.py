"""HTTP stubs: requests as steps and side effects."""

import socket
import sys

import pytest

from locklab import explore, one_effect_per_key, process, replay, serializable_outcome
from locklab.command.http_stubs import load_stubs
from locklab.engine.invariants.checks import Checks
from locklab.engine.model.errors import LabkitError, NotModelled
from locklab.engine.search.store_states import StoreStates
from locklab.engine.soundness.gaps import find_gaps
from locklab.programs.proxies.http_proxy import HttpProxy
from locklab.stores.http_stub import OK, HttpRequest, HttpStub

POST = """function post($key, $body = 'order=7', $to = 'PAY') {
    return @file_get_contents(getenv($to) . '/charges', false, stream_context_create(['http' =>
        ['method' => 'POST', 'header' => "Idempotency-Key: $key", 'content' => $body]]));
}"""
CLIENTS = {
    "streams": ["php", "-r", POST + "echo post('') ?: post('');"],
    "guzzle": [
        "php",
        "-r",
        """require 'GuzzleHttp/autoload.php';
        $client = new GuzzleHttp\\Client(['base_uri' => getenv('PAY'), 'timeout' => 30]);
        $post = fn() => $client->post('/charges', ['multipart' => []])->getBody();
        try { $post(); } catch (GuzzleHttp\\Exception\\TransferException) { echo $post(); }""",
    ],
    "curl": ["sh", "-c", "curl -s -m 30 -d a $PAY/charges || curl -s -m 30 -d a $PAY/charges"],
    "python": [
        sys.executable,
        "-c",
        "import os, urllib.request as web\n"
        "post = lambda: web.urlopen(os.environ['PAY'], b'a', timeout=30).read().decode()\n"
        "try: post()\nexcept OSError: print(post())",
    ],
}


def services(*names):
    stubs = {name: HttpStub(b"labkit: returned paid\n", "text/plain") for name in names}
    return stubs, lambda lab: [setattr(lab.shared, *item) for item in stubs.items()]


@pytest.mark.needs("php", "laravel", "curl")
@pytest.mark.parametrize("client", CLIENTS)
def test_retry_after_a_lost_reply_repeats_the_effect(client):
    stubs, setup = services("PAY")
    with socket.socket() as proxy:  # bound but not listening, so using it would fail
        proxy.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{proxy.getsockname()[1]}"
        variables = {"http_proxy": url, "HTTP_PROXY": url, "no_proxy": "", "NO_PROXY": ""}
        worker = {"A": process(CLIENTS[client], http=stubs, **variables)}
        trace = replay(worker, "A? A", setup=setup, check=one_effect_per_key)
    assert "repeated the operation POST PAY/" in trace.broken
    assert "'paid'" in str(trace)


@pytest.mark.needs("php")
def test_lost_request_takes_effect_only_when_it_arrives(php):
    stubs, setup = services("PAY")
    worker = {"A": php(POST + "post('') or post('');", http=stubs)}
    assert not replay(worker, "A~ A", setup=setup, check=one_effect_per_key).broken
    assert replay(worker, "A~ A^ A", setup=setup, check=one_effect_per_key).broken


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("call", "verdict"),
    [
        ("post('k') or post('k')", "holds within bounds"),
        ("post('', uniqid())", "violated"),
    ],
)
def test_check_then_charge(php, call, verdict):
    stubs, setup = services("PAY")
    code = f"if (!$redis->get('paid')) {{ {call}; $redis->set('paid', getenv('PAY')); }}"
    worker = php(POST + code, http=stubs)
    assert explore(worker, setup=setup, check=serializable_outcome, faults="?").verdict == verdict


@pytest.mark.needs("curl", "virtual-time")
@pytest.mark.parametrize(("pause_ms", "seconds_seen"), [(10_000, 10), (40_000, 0)])
def test_pause_does_not_make_curl_time_out(pause_ms, seconds_seen):
    stubs, setup = services("PAY")
    script = "curl -s -m 30 -d a $PAY && date '+labkit: returned %S'"
    worker = {"A": process(["sh", "-c", script], http=stubs)}
    assert f"A returned {seconds_seen}" in str(
        replay(worker, "t A", setup=setup, deadline=pause_ms)
    )


def test_idempotency_keys_are_separate_for_each_receiver():
    request = HttpRequest(b"POST", b"/", b"k", b"")
    assert len({request.command(name, "A1").effect["idempotency_key"] for name in "XY"}) == 2


def reason_for(store, *invariants):
    stores = StoreStates()
    stores.stores["PAY"] = store
    return next((doubt.reason for doubt in find_gaps([], Checks(invariants), stores)), None)


def test_requests_that_the_stub_cannot_judge_are_reported():
    store = HttpStub(b"", "text/plain").store()

    def send(*fields):
        return store.execute(HttpRequest(*fields).command("PAY", "A1"), 0)

    assert reason_for(store) == "stub_unused"
    assert send(b"POST", b"/pay/1", b"k", b"a") == send(b"POST", b"/pay/1", b"k", b"a") == OK
    assert send(b"POST", b"/pay/1", b"k", b"b").startswith(b"+422")
    assert reason_for(store, one_effect_per_key) is None
    send(b"POST", b"/pay/2", b"", b"a")
    assert reason_for(store, one_effect_per_key) == "similar_effects"
    assert reason_for(store, one_effect_per_key, serializable_outcome.ignoring("x")) is None
    send(b"GET", b"/pay", b"", b"")
    assert reason_for(store) == "stub_read_after_write"


def test_chunked_request_that_expects_100_continue():
    sent = []
    proxy = HttpProxy(
        lambda step: sent.append(str(step)) or OK, "A1", "PAY", HttpStub(b"ok", "a/b")
    )
    head = b"PUT /a HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n"
    assert proxy.respond(head + b"\r\n").startswith(b"HTTP/1.1 100")
    assert proxy.respond(b"1\r\nx\r\n") == b""
    assert proxy.respond(b"1\r\ny\r\n0\r\n\r\n").endswith(b"\r\n\r\nok")
    assert sent == ["PUT /a xy"]


def test_routes_answer_by_method_and_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("one.html", "other.txt"):
        (tmp_path / name).write_text(name)
    routes = ["PAY GET /pay/*=one.html", "PAY POST /*=other.txt"]

    def run(options, *requests):
        stubs = load_stubs(options)
        store = stubs["PAY"].store()
        for request in requests:
            response = stubs["PAY"].exchange(
                HttpRequest(*request.encode().split(), b"", b""),
                lambda command: store.execute(command, 0),
                "PAY",
                "A1",
            )
        return response.body.decode(), reason_for(store)

    stale = "stub_read_after_write"
    assert run(routes, "POST /pay/1") == ("other.txt", None)
    assert run(routes, "POST /pay/1/refunds", "GET /pay/1?full") == ("one.html", None)
    assert run(routes, "POST /pay/1?now", "GET /pay/1") == ("one.html", stale)
    with_default = ["PAY=other.txt", *routes]
    assert run(with_default, "POST /pay", "GET /list") == ("other.txt", stale)
    assert run(with_default, "POST /pay", "GET /list", "GET /pay/1") == ("one.html", stale)
    with pytest.raises(NotModelled, match='Add --http "PAY GET /list=FILE"'):
        run(routes, "GET /list")


@pytest.mark.parametrize(
    "option",
    ["PAY", "=a.json", "PAY=missing.json", f"REDIS_URL={__file__}", f"PAY GET pay={__file__}"],
)
def test_invalid_option(option):
    with pytest.raises(LabkitError, match="--http"):
        load_stubs([option])


@pytest.mark.parametrize("name", ["reply.json", "reply.txt"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_text_response_is_sent_as_plain_utf_8(name, encoding, tmp_path):
    (tmp_path / name).write_text('{"name": "Zoë"}', encoding)
    assert load_stubs([f"PAY={tmp_path / name}"])["PAY"].body == '{"name": "Zoë"}'.encode()


@pytest.mark.parametrize("body", [b"\x08\x00\x10\x01", b"\x00\x01\x02\x03", b"Zo\xeb"])
def test_a_response_that_is_not_unicode_text_is_sent_unchanged(body, tmp_path):
    (tmp_path / "reply").write_bytes(body)
    assert load_stubs([f"PAY={tmp_path / 'reply'}"])["PAY"].body == body


@pytest.mark.parametrize("name", ["reply.bin", "reply.xml"])
def test_other_responses_are_sent_unchanged(name, tmp_path):
    (tmp_path / name).write_text("<a/>", "utf-16")
    assert load_stubs([f"PAY={tmp_path / name}"])["PAY"].body == "<a/>".encode("utf-16")


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (b" \n", "it is empty"),
        (b"```json\n{}\n```", "line 1 has a Markdown code fence"),
        (b"// paid\n{}", "line 1 has a comment"),
        (b'{"url": "//a",\n /* paid */ "a": 1}', "line 2 has a comment"),
        (b'{"a": 1,\n}', "line"),
        (b"[NaN]", "no NaN"),
        (b'"\xeb"', "not UTF-8"),
    ],
)
def test_invalid_json_is_rejected(content, problem, tmp_path):
    (tmp_path / "reply.json").write_bytes(content)
    with pytest.raises(LabkitError, match=rf"reply\.json is not valid JSON: .*{problem}"):
        load_stubs([f"PAY={tmp_path / 'reply.json'}"])


def test_an_oversized_response_is_rejected(tmp_path, monkeypatch):
    monkeypatch.setattr("locklab.command.http_stubs.MAX_BODY_BYTES", 1_000_000)
    (tmp_path / "big").write_bytes(bytes(1_000_001))
    with pytest.raises(LabkitError, match="big exceeds the limit of 1 MB"):
        load_stubs([f"PAY={tmp_path / 'big'}"])
