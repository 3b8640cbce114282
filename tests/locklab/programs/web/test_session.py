"""Preparatory requests, and the cookies and tokens that they leave to a worker."""

import pytest

from locklab import assert_holds, replay, request
from locklab.engine.model.errors import LabkitError
from locklab.programs.web.exchange import RawResponse
from locklab.programs.web.preparation import plan_preparation
from locklab.programs.web.session import Session
from locklab.programs.web.syntax import parse_request

#: A login form with a CSRF token, and a page that counts its visits in PHP's file session.
SHOP = """<?php
session_save_path(__DIR__ . '/sessions');
session_start();
$_SESSION['token'] ??= bin2hex(random_bytes(16));
$path = $_SERVER['REQUEST_URI'];
if ($path === '/broken') throw new Exception('no such table');
if ($path === '/loop') exit(header('Location: /loop'));
if ($_SERVER['REQUEST_METHOD'] === 'GET') {
    $field = $path === '/login' ? '<input type=password name=password>' : '';
    exit("<form><input type=hidden name=csrf value={$_SESSION['token']}>$field</form>");
}
$code = $_POST['refusal'] ?? 403;
if (($_POST['csrf'] ?? '') !== $_SESSION['token']) exit(http_response_code($code) ? 'Expired' : '');
if ($path === '/login') {
    if ($_POST['password'] !== 'secret') exit(header('Location: /login'));
    session_regenerate_id(true);
    $_SESSION = ['user' => $_POST['user'], 'visits' => 0];
    exit(header('Location: http://localhost' . ($_POST['next'] ?? '/home')));
}
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));
$redis->incr('total');
$redis->set($_SESSION['user'], ++$_SESSION['visits']);
"""
LOGIN = "POST /login --form password=secret"


def slow(test):
    return pytest.mark.slow(pytest.mark.needs("php", "virtual-time")(test))


@pytest.fixture
def shop(tmp_path):
    (tmp_path / "sessions").mkdir()
    (tmp_path / "index.php").write_text(SHOP)
    yield str(tmp_path / "index.php")
    assert list((tmp_path / "sessions").iterdir()) == []


def session_after(*pages, cookies=()):
    session, headers = Session(), tuple((b"set-cookie", each.encode()) for each in cookies)
    for page in pages or [""]:
        session.remember(parse_request("GET /shop/form"), RawResponse(200, headers, page.encode()))
    return session


def sent(session, text):
    headers, body = session.completed(parse_request(text)).encode()
    return dict(headers), body


def test_cookies_follow_their_paths_and_expire_on_the_virtual_clock():
    cookies = [
        "a=1; Path=/; Expires=Thu, 01 Jan 2026 02:00:00 GMT; Secure",
        "b=2",
        "c=3; path=/",
        "c=; path=/; Max-Age=0",
        "d=4; path=/; expires=Thu, 01 Jan 1970 00:00:01 GMT",
    ]
    session = session_after(cookies=cookies)
    assert sent(session, "GET /shop/cart")[0]["Cookie"] == "a=1; b=2"
    assert sent(session, "GET /shopping")[0]["Cookie"] == "a=1"
    assert sent(session, "GET / Cookie:own=1")[0]["Cookie"] == "own=1"


@pytest.mark.parametrize(
    ("cookie", "header"), [("XSRF-TOKEN", "X-XSRF-TOKEN"), ("csrftoken", "X-CSRFToken")]
)
def test_a_token_cookie_wins_over_a_page_from_before_the_login(cookie, header):
    page = '<input type="hidden" name="_token" value="stale">'
    headers, body = sent(session_after(page, cookies=[f"{cookie}=new%3D; path=/"]), "POST / -f a=1")
    assert (headers[header], body) == ("new=", b"a=1")


def test_a_form_gets_its_own_token_and_json_gets_a_header():
    session = session_after(
        '<form action="pay"><input type="hidden" name="pay[_token]" value="one">'
        '<input type="hidden" name="id" value="7"></form>',
        '<meta name="csrf-token" content="two"><input type="hidden" name="_csrf" value="three">',
    )
    assert sent(session, "POST /shop/pay -f a=1")[1] == b"a=1&pay%5B_token%5D=one"
    assert sent(session, "POST /other")[1] == b"_csrf=three"
    headers, body = sent(session, "POST /other a=1")
    assert (headers["X-CSRF-TOKEN"], body) == ("two", b'{"a": "1"}')


@pytest.mark.parametrize(
    ("text", "origin"),
    [
        ("POST / -f a=1 X-Forwarded-For:10.0.0.1", "http://localhost"),
        ("DELETE / Cookie:a=1 host:shop.test:8000", "http://shop.test:8000"),
        ("POST / -f Origin:https://shop.test", "https://shop.test"),
        ("POST / -f origin:", None),
        ("GET / Cookie:a=1", None),
        ("POST /api/login a=1", None),
        ("POST / -f 'Authorization:Bearer abc'", None),
        ("POST / -f X-Forwarded-Proto:https", None),
        ("POST / -f Referer:http://shop.test/", None),
    ],
)
def test_only_an_unsafe_request_of_a_browser_gets_its_own_origin(text, origin):
    assert sent(Session(), text)[0].get("Origin") == origin


def test_a_browser_calls_its_request_same_origin_unless_the_user_names_an_origin():
    assert sent(Session(), "POST / -f a=1")[0]["Sec-Fetch-Site"] == "same-origin"
    for text in "POST / -f Origin:https://other.test", "POST /api/login a=1":
        assert "Sec-Fetch-Site" not in sent(Session(), text)[0]


def test_a_cookie_or_a_token_makes_a_client_a_browser():
    page = '<meta name="csrf-token" content="one">'
    for session in session_after(cookies=["a=1; path=/"]), session_after(page):
        assert sent(session, "POST /api/login a=1")[0]["Origin"] == "http://localhost"


def test_a_json_response_supplies_placeholders():
    session = session_after('{"data": {"token": "abc"}}', '{"id": 7}')
    completed = session.completed(parse_request("GET /orders/{id} X-Key:{data.token}"))
    assert (completed.target, completed.headers) == ("/orders/7", (("X-Key", "abc"),))


@slow
def test_only_workers_that_are_named_together_share_a_session(shop):
    worker = request(shop, "POST /")
    plan_preparation(dict.fromkeys("ABC", worker), [("", "GET /"), ("AB", "GET /")])
    assert worker.sessions["A"] is worker.sessions["B"] is not worker.sessions["C"]
    with pytest.raises(LabkitError, match="Those are: A"):
        plan_preparation({"A": worker, "B": print}, [("B", "GET /")])


@slow
def test_every_run_starts_from_the_file_session_that_the_login_has_left(shop):
    """A is first refused as by Rails. B's login counts although the page after it fails."""
    before = [f"A={LOGIN} user=ana refusal=422", f"B={LOGIN} user=ben next=/broken", "B=GET /home"]
    assert_holds(
        "POST /visit", app=shop, before=before, check=["final:ana=1", "final:ben=1"], pauses=0
    )


@slow
@pytest.mark.parametrize(
    ("before", "message"),
    [
        ("POST /login --form password=wrong", "asks for the password again"),
        ("POST /login password=secret", r'of worker A got 403 \("Expired"\)'),
        ("GET /broken", "got 500(?s:.*)no such table"),
        ("GET /loop", "redirected 10 times"),
        (f"AB={LOGIN} user=ana", "A and B share a session that is stored in a file"),
    ],
)
def test_a_failed_preparation_is_an_error(shop, before, message):
    with pytest.raises(LabkitError, match=message):
        assert_holds("POST /visit", app=shop, before=[before])


@slow
def test_a_search_without_a_setup_does_not_skip_the_preparation(shop):
    with pytest.raises(LabkitError, match="only assert_holds and locklab explore can send"):
        replay(request(shop, "POST /visit", before=LOGIN), "A")
