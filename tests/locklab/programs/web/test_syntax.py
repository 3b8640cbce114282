"""Requests follow HTTPie's syntax, and a malformed one is rejected with advice."""

import json

import pytest

from locklab import LabkitError
from locklab.programs.web.syntax import is_request, parse_request


@pytest.mark.parametrize(
    ("items", "body"),
    [
        (
            "email=ana@example.test url=http://x/?a=b",
            {"email": "ana@example.test", "url": "http://x/?a=b"},
        ),
        ("""n:=2 on:=true user:='{"id": 7}'""", {"n": 2, "on": True, "user": {"id": 7}}),
        ("name='Zoë Lima' empty=", {"name": "Zoë Lima", "empty": ""}),
        ("a[b][]=x a[b][]=y a[c][1]:=0", {"a": {"b": ["x", "y"], "c": [None, 0]}}),
        ("[]:=1 []:=2", [1, 2]),
        (
            r"'a\=b=c' 'at=\@ana' 'x\[0\]=y' 'n[\1]=z'",
            {"a=b": "c", "at": "@ana", "x[0]": "y", "n": {"1": "z"}},
        ),
        ("""--raw '{"signed":  1}'""", {"signed": 1}),
    ],
)
def test_fields_are_sent_as_json(items, body):
    headers, sent = parse_request(f"POST /x {items}").encode()
    assert json.loads(sent) == body
    assert dict(headers) == {
        "User-Agent": "LockLab",
        "Accept": "application/json, */*;q=0.5",
        "Content-Type": "application/json",
        "Content-Length": str(len(sent)),
    }


@pytest.mark.parametrize("text", ["-f POST /x a[]=1 b='x y'", "POST /x a[]:=1 --form b='x y'"])
def test_a_form_keeps_its_field_names_and_accepts_a_token(text):
    headers, body = parse_request(text).with_field("_token", "t").with_field("b", "z").encode()
    assert body == b"a%5B%5D=1&b=x+y&_token=t"
    assert dict(headers)["Content-Type"].startswith("application/x-www-form-urlencoded")


def test_parameters_extend_the_query_and_headers_replace_the_defaults():
    request = parse_request("get '/zoë x?a=1#top' q=='b&c' 'X-Key: 7' Accept: user-agent: 'Empty;'")
    assert (request.method, request.target) == ("GET", "/zo%C3%AB%20x?a=1&q=b%26c")
    assert request.encode() == ([("X-Key", "7"), ("Empty", "")], b"")


def test_values_can_come_from_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "f").write_text("[1]\n")
    request = parse_request("PUT /x text=@f data:=@f q==@f Key:@f")
    assert json.loads(request.encode()[1]) == {"text": "[1]\n", "data": [1]}
    assert (request.target, request.headers) == ("/x?q=%5B1%5D", (("Key", "[1]"),))


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be"])
def test_a_file_from_windows_is_read_as_its_text(encoding, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    mark = "\ufeff" * (encoding == "utf-16-be")
    (tmp_path / "f").write_bytes(f'{mark}["é"]\r\n'.encode(encoding))
    request = parse_request("PUT /x data:=@f q==@f")
    assert json.loads(request.encode()[1]) == {"data": ["é"]}
    assert request.target == "/x?q=%5B%22%C3%A9%22%5D"


def test_files_are_sent_up_to_their_limits_and_refused_beyond(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for depth in (512, 513, 100_000):
        (tmp_path / str(depth)).write_text("[" * depth + "]" * depth)
    assert parse_request("PUT /x a:=@512").encode()[1].count(b"[") == 512
    for depth in (513, 100_000):
        with pytest.raises(LabkitError, match="limit of 512 levels"):
            parse_request(f"PUT /x a:=@{depth}")
    monkeypatch.setattr("locklab.programs.web.syntax.MAX_FILE_BYTES", 1024)
    parse_request("PUT /x a=@512")
    with pytest.raises(LabkitError, match="513 exceeds the limit"):
        parse_request("PUT /x a=@513")


def test_placeholders_take_fields_of_earlier_responses_but_cannot_add_a_header():
    request = parse_request("POST /orders/{data.0.id} 'Authorization:Bearer {token}'")
    filled = request.with_values({"token": "t", "data": [{"id": "7/../x"}]})
    assert filled.target == "/orders/7%2F..%2Fx"
    assert filled.headers == (("Authorization", "Bearer t"),)
    with pytest.raises(LabkitError, match="only printable ASCII"):
        request.with_values({"token": "t\r\nAdmin: 1"})
    with pytest.raises(LabkitError, match=r"\{token\} is not a field.*have: access_token\."):
        request.with_values({"access_token": "t"})


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("/x", "the method is missing"),
        ("POST", 'a path that begins with "/"'),
        ("POST code=XMAS", 'a path that begins with "/"'),
        ("POST http://example.test/x", "names a host"),
        ("POST //example.test/x", "names a host"),
        ("POST localhost:8000/x", "names a host"),
        ("POST /x name=Ana Lima", '"Lima" is not field=text'),
        ("POST /x name=O'Brien", "a quote is not closed"),
        ('POST /x user:={"id":7}', "put JSON in single quotes"),
        ("""POST /x '{"id": 7}'""", "a whole JSON body as --raw"),
        ("POST /x a[b=1", "brackets"),
        ("POST /x a=1 a[b]=2", "needs an object"),
        ("POST /x a[999999999]=1", "must be between"),
        ("POST /x -f a:=[1]", "a form cannot hold"),
        ("POST /x --raw x a=1", "both give the body"),
        ("POST /x --pauses 0", "outside the quotes"),
        ("POST /x photo@me.png", "upload"),
        ("POST /x name=@ana", "refers to the file ana"),
        ("POST /x 'Key:a\r\nAdmin: 1'", "only printable ASCII"),
        ("POST /x 'Bad\nName:1'", "not a valid header name"),
        ("POST /x Content-Length:0", "cannot be set"),
    ],
)
def test_a_malformed_request_is_quoted_with_a_correction(text, message):
    with pytest.raises(LabkitError) as raised:
        parse_request(text)
    assert repr(text) in str(raised.value)
    assert message in str(raised.value)


def test_only_a_method_starts_a_request():
    assert all(map(is_request, ["POST /x", "post /x", "-f PUT /x", "HEAD /x", "POST"]))
    assert not any(map(is_request, ["php post.php", "head /x", "POSTAL /x", "./GET /x"]))
