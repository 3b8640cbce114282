"""The browser's RESP parser agrees with hiredis."""

import hiredis
import pytest

from lockcourse.publish.browser.adapters import hiredis as adapter
from locklab.engine.model.resp import ErrorReply

REPLIES = (
    b"+OK\r\n-ERR no\r\n:-12\r\n$0\r\n\r\n$4\r\n\r\n\0\xff\r\n$-1\r\n*-1\r\n*0\r\n"
    b"*2\r\n*1\r\n:1\r\n-WRONGTYPE \xff\r\n_\r\n#t\r\n#f\r\n,1.5\r\n,-inf\r\n,3\r\n"
    b"%2\r\n+a\r\n:1\r\n$1\r\nb\r\n*0\r\n~2\r\n:1\r\n:2\r\n=6\r\ntxt:hi\r\n"
)


def replies(module, chunk_size):
    reader = module.Reader(replyError=ErrorReply, notEnoughData=...)
    for start in range(0, len(REPLIES), chunk_size):
        reader.feed(REPLIES[start : start + chunk_size])
        while (reply := reader.gets()) is not ...:
            yield start, repr(reply)


@pytest.mark.parametrize("chunk_size", [1, 7, len(REPLIES)])
def test_it_returns_the_same_replies_at_the_same_time(chunk_size):
    assert list(replies(adapter, chunk_size)) == list(replies(hiredis, chunk_size))


@pytest.mark.parametrize("module", [hiredis, adapter])
@pytest.mark.parametrize("data", [b"PING\r\n", b":x\r\n", b"?1\r\n"])
def test_it_rejects_what_is_not_resp(module, data):
    reader = module.Reader()
    reader.feed(data)
    with pytest.raises(module.ProtocolError):
        reader.gets()
