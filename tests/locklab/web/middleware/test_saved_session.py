"""A flash message belongs to the response, and any other change of a session is data."""

import base64
import json

import pytest

from locklab import explore, serializable_outcome
from locklab.web.middleware.saved_session import SavedSession
from locklab.web.responses.response import Response


def laravel(flashed=(), page="/form", **values):
    session = {"_previous": {"url": page}, "_flash": {"old": [*flashed], "new": []}, **values}
    return base64.b64encode(json.dumps(session).encode())


def django(*texts):
    messages = [["__json_message", 0, 20, text] for text in texts]
    return json.dumps({"_messages": json.dumps(messages)}).encode()


def symfony(flash, user=1):
    flashes = f'a:1:{{s:4:"note";a:1:{{i:0;s:{len(flash)}:"{flash}";}}}}' if flash else "a:0:{}"
    return f'_sf2_attributes|a:1:{{s:4:"user";i:{user};}}_symfony_flashes|{flashes}'.encode()


ENCRYPTED = base64.b64encode(b'{"iv": "a", "value": "b", "mac": "c"}')
ERRORS = {"default": {"format": ":message", "messages": {"email": ["Taken."]}}}


@pytest.mark.parametrize(
    ("loaded", "saved", "expected"),
    [
        (laravel(), laravel(page="/other"), SavedSession()),
        (laravel(["note"], note="Old."), laravel(), SavedSession(spent="note")),
        (laravel(["note"], note="Hi"), laravel(["note"], note="Hi"), SavedSession("note: Hi")),
        (
            laravel(),
            laravel(["errors", "_old_input"], errors=ERRORS, _old_input={"email": "a"}),
            SavedSession("errors: Taken."),
        ),
        (
            laravel(notes="a"),
            laravel(["note"], note="Hi"),
            SavedSession("note: Hi", (("notes", "(removed)"),), spent="notes"),
        ),
        (symfony(""), symfony("Hi"), SavedSession("note: Hi")),
        (symfony("Not shown yet"), symfony("Not shown yet"), SavedSession()),
        (symfony(""), symfony("", user=2), SavedSession(data=(("user", "2"),), spent="user")),
        (b"\x80pickle", b"\x80pickle", SavedSession()),
        (b"\x80pickle", b"\x80other", SavedSession(unreadable=r"\x80other", spent="data")),
        (b"other", ENCRYPTED, SavedSession(unreadable=ENCRYPTED.decode())),
        (b'{"user": 1}', b'{"user": 1, "_messages": "Hi"}', SavedSession("_messages: Hi")),
        (django("Paid."), django("Paid.", "Too late."), SavedSession("_messages: Too late.")),
    ],
)
def test_flash_messages_are_told_from_data(loaded, saved, expected):
    assert SavedSession.of([b"id", loaded], [b"7200", saved]) == expected


def redirect(flash="", cookie=""):
    headers = [(b"location", b"/form"), (b"set-cookie", f"messages={cookie}".encode())]
    return Response.of(302, headers, b"").with_session(SavedSession(flash))


def test_only_another_message_tells_a_redirect_from_the_success():
    success = redirect("status: Order 7 placed.")
    assert redirect("error: Please wait.").has_other_flash(success)
    assert not redirect("status: Order 8 placed.").has_other_flash(success)
    assert not redirect().has_other_flash(success)
    assert not Response(200).with_session(SavedSession("error: No.")).has_other_flash(success)


def test_djangos_message_is_read_from_its_cookie():
    messages = json.dumps([["__json_message", 0, 30, "Please wait.", ""]]).encode()
    cookie = f"{base64.urlsafe_b64encode(messages).decode().rstrip('=')}:1vb66i:signature"
    assert redirect(cookie=cookie).describe() == 'got 302 to /form ("Please wait.")'
    assert redirect(cookie="e30:1vb66i:signature").describe() == "got 302 to /form"


def test_the_option_says_so_if_it_finds_nothing_to_leave_out():
    def count(me):
        me.redis.incr("n")

    report = str(explore(count, check=serializable_outcome, private_middleware=True))
    assert report.startswith("PASSED: ") and "Left out: nothing" in report
