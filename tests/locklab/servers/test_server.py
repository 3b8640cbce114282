"""Splitting and normalizing raw RESP replies."""

import pytest

from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.servers.differential import _normalize_replies
from locklab.servers.server import RawConnection, array_elements, split

REPLIES = [
    b"+OK\r\n",
    b"-ERR no\r\n",
    b":12\r\n",
    b"$-1\r\n",
    b"*-1\r\n",
    b"$0\r\n\r\n",
    b"$4\r\n\r\n+x\r\n",
    b"*0\r\n",
    b"*2\r\n*1\r\n:1\r\n$1\r\na\r\n",
]


def test_splitting_returns_only_complete_replies():
    raw = b"".join(REPLIES)
    assert split(raw) == REPLIES
    for end in range(len(raw)):
        whole = split(raw[:end])
        assert whole == REPLIES[: len(whole)]
        assert len(b"".join(whole)) <= end < len(b"".join(REPLIES[: len(whole) + 1]))


def test_an_array_is_split_into_its_elements():
    assert array_elements(b"*3\r\n+OK\r\n*1\r\n:1\r\n$1\r\na\r\n") == [
        b"+OK\r\n",
        b"*1\r\n:1\r\n",
        b"$1\r\na\r\n",
    ]


def test_a_raw_connection_preserves_reply_types(server):
    wire = RawConnection(server)
    wire.clear()
    asked = [(b"SET", b"k", b"OK"), (b"GET", b"k"), (b"GET",), (b"INCR", b"n")]
    replies = wire.exchange(asked)
    assert replies[:2] == [b"+OK\r\n", b"$2\r\nOK\r\n"]
    assert replies[2].startswith(b"-ERR ")
    assert wire.exchange([(b"EXISTS", b"k", b"n")], db=2) == [b":0\r\n"]
    assert wire.exchange([(b"EXISTS", b"k", b"n")]) == [b":2\r\n"]
    big = b"x" * 300_000
    assert wire.exchange([(b"SET", b"big", big), (b"GET", b"big")])[1] == resp.encode(big)
    wire.close()


def meanings(*words, reply):
    split_words = tuple(tuple(word.encode() for word in line.split()) for line in words)
    return _normalize_replies(Command(split_words, "A1"), reply)


QUEUED = b"+OK\r\n+QUEUED\r\n"
SAME = [
    (("PTTL k",), b":90\r\n", b":86400000\r\n"),
    (("SMEMBERS k",), b"*2\r\n:1\r\n:2\r\n", b"*2\r\n:2\r\n:1\r\n"),
    (("HGETALL k",), b"*4\r\n:1\r\n:2\r\n:3\r\n:4\r\n", b"*4\r\n:3\r\n:4\r\n:1\r\n:2\r\n"),
    (("INCR k",), b"-ERR so\r\n", b"-ERR otherwise\r\n"),
    (("MULTI", "TTL k", "EXEC"), QUEUED + b"*1\r\n:1\r\n", QUEUED + b"*1\r\n:9\r\n"),
    (("MULTI", "GET k", "EXEC"), QUEUED + b"$-1\r\n", QUEUED + b"*-1\r\n"),
]
OTHER = [
    (("PTTL k",), b":-1\r\n", b":-2\r\n"),
    (("PTTL k",), b":-1\r\n", b":86400000\r\n"),
    (("HGETALL k",), b"*4\r\n:1\r\n:2\r\n:3\r\n:4\r\n", b"*4\r\n:1\r\n:4\r\n:3\r\n:2\r\n"),
    (("LRANGE k 0 -1",), b"*2\r\n:1\r\n:2\r\n", b"*2\r\n:2\r\n:1\r\n"),
    (("GET k",), b"+OK\r\n", b"$2\r\nOK\r\n"),
    (("GET k",), b"$-1\r\n", b"$0\r\n\r\n"),
    (("INCR k",), b"-ERR so\r\n", b"-WRONGTYPE so\r\n"),
    (("MULTI", "INCR k", "EXEC"), QUEUED + b"*1\r\n:1\r\n", QUEUED + b"*1\r\n:9\r\n"),
    (("MULTI", "INCR k", "EXEC"), QUEUED + b"*1\r\n:1\r\n", QUEUED + b"*-1\r\n"),
]


@pytest.mark.parametrize(("words", "one", "other"), SAME)
def test_incidental_reply_differences_are_ignored(words, one, other):
    assert meanings(*words, reply=one) == meanings(*words, reply=other)


@pytest.mark.parametrize(("words", "one", "other"), OTHER)
def test_all_other_reply_content_is_compared(words, one, other):
    assert meanings(*words, reply=one) != meanings(*words, reply=other)
