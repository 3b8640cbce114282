"""Each format of a session gives the keys that differ, and any other value gives None."""

import base64
import pickle
import zlib

import pytest

from locklab.web.middleware.session_keys import differing_keys

PHP = 'a:2:{s:4:"cart";a:1:{s:4:"thé";i:1;}s:4:"user";s:3:"a;}";}', 'a:1:{s:4:"user";N;}'
JSON = '{"cart": {"thé": 1}, "user": true}', '{"user": 1}'
NATIVE = 'cart|C:1:"X":2:{}}}user|O:1:"U":1:{s:2:"id";i:1;}', 'user|O:1:"U":1:{s:2:"id";i:2;}'


def cached(payload):
    return b's:%d:"%s";' % (len(payload), payload)


def signed(payload):
    return base64.urlsafe_b64encode(payload).rstrip(b"=") + b":1vb66i:x-Y_z"


@pytest.mark.parametrize(
    "payloads, encode",
    [
        *((each, encode) for each in (PHP, JSON) for encode in (base64.b64encode, cached)),
        (PHP, lambda payload: base64.b64encode(cached(payload)).decode()),
        (NATIVE, bytes.decode),
        (JSON, signed),
        (JSON, lambda payload: b"." + signed(zlib.compress(payload))),
    ],
)
def test_each_format_is_read(payloads, encode):
    ours, theirs = (encode(each.encode()) for each in payloads)
    assert differing_keys(ours, theirs) == {"cart": "extra", "user": "changed"}
    assert differing_keys(theirs, ours) == {"cart": "missing", "user": "changed"}
    assert differing_keys(ours, ours) == {}


def test_a_map_is_entered_but_a_list_is_not():
    ours = '_sf2_attributes|a:2:{s:4:"cart";a:1:{i:7;i:1;}s:4:"seen";a:1:{i:0;i:1;}}'
    theirs = '_sf2_attributes|a:2:{s:4:"seen";a:1:{i:0;i:2;}s:4:"cart";a:2:{i:7;i:1;i:9;i:1;}}'
    keys = {"_sf2_attributes.cart.9": "missing", "_sf2_attributes.seen": "changed"}
    assert differing_keys(ours, theirs) == keys


@pytest.mark.parametrize("empty", ["", "a:0:{}", "[]"])
def test_an_empty_session_lacks_every_key(empty):
    assert differing_keys(empty, '{"user": 1}') == {"user": "missing"}


@pytest.mark.parametrize(
    "payload",
    [
        *("ana", "1234", "[1]", "a|b", ".abcd:1:x", 's:9:"short";', PHP[0][:-1], PHP[0] + "x"),
        base64.b64encode(b'{"iv": "a", "value": "b", "mac": "c", "tag": ""}'),
        pickle.dumps({"user": 1}),
        pytest.param("a:1:{i:0;" * 5000, id="deep"),
    ],
)
def test_other_values_are_not_read(payload):
    assert differing_keys(payload, "{}") is None
