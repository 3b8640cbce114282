"""Lua script results in the simulated Redis, compared with real servers."""

import socket
from urllib.parse import urlsplit

import pytest

from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.redis.store import FakeRedis
from locklab.servers import running
from tests.locklab.servers.kinds import with_both_kinds

#: Expressions to return from a script. They cover each library, including its errors.
SCRIPTS = r"""
cjson.encode({})
cjson.encode({1,2,3.5,'x',true,cjson.null})
cjson.encode({a='b/c"\\\n\t\0é\127'})
cjson.encode({1,nil,3})
cjson.encode({[1]='a',[3]='b'})
cjson.encode({[1]='a',[100]='b'})
cjson.encode({[1.5]='a'})
cjson.encode(1e20)
cjson.encode(0.1)
cjson.encode(1/0)
cjson.encode(1767225600123)
cjson.encode(function() end)
cjson.encode({a={b={}}})
cjson.encode(cjson.decode('{"a":[1,2,{"b":null}],"é":"\\u00e9\\ud83d\\ude00"}').a)
cjson.decode('["\\u00e9é\\ud83d\\ude00"]')[1]
cjson.decode('{"n":12345678901234567}').n
tostring(cjson.decode('[null]')[1] == cjson.null)
type(cjson.decode('null'))
cjson.decode('[1,')
cjson.decode('')
cjson.decode('x')
cjson.decode(nil)
tostring(pcall(cjson.decode, 'x'))
cjson.encode(ARGV)
cmsgpack.pack({})
cmsgpack.pack({1,2,-1,-33,200,70000,5000000000,-200,-70000})
cmsgpack.pack(0.5, 0.1, 1e300, -0.0)
cmsgpack.pack({a=1})
cmsgpack.pack(true,false,nil,'x')
cmsgpack.pack(string.rep('x', 40)..'')
cmsgpack.pack(string.rep('x', 300))
cmsgpack.pack({1,nil,3})
cmsgpack.pack({{{{{{{{{{{{{{{{{{1}}}}}}}}}}}}}}}}}})
cjson.encode({cmsgpack.unpack(cmsgpack.pack({1,'a',{b=2.5}}, 7))})
cmsgpack.unpack('\193')
cmsgpack.unpack('\146\1')
cmsgpack.unpack(cmsgpack.pack('x'))
struct.pack('>I2i4', 258, -2)
struct.pack('<Hhbls', 65535, -2, -1, 7, 'abc')
struct.pack('c0', 'hello')
struct.pack('>Bc0', 5, 'hello')
{struct.unpack('>Bc0', '\5helloX')}
{struct.unpack('>I2i4', struct.pack('>I2i4', 258, -2))}
{struct.unpack('<dfs', struct.pack('<dfs', 0.5, 2.5, 'abc'))}
struct.size('>I2i4')
struct.size('bhlTfdx')
struct.size('s')
struct.unpack('>I4', 'ab')
struct.pack('>I4')
struct.pack('q', 1)
bit.band(0xff, 0x0f)
bit.bor(1,2,4)
bit.bxor(0xffffffff, 1)
bit.bnot(0)
bit.lshift(1, 31)
bit.rshift(-1, 28)
bit.arshift(-256, 4)
bit.rol(0x12345678, 12)
bit.ror(0x12345678, 12)
bit.bswap(0x12345678)
bit.tohex(255)
bit.tohex(255, -4)
bit.tobit(0xffffffff)
redis.sha1hex('x')
tostring(redis.replicate_commands and redis.replicate_commands())
tostring(redis.REDIS_VERSION_NUM ~= nil)
redis.error_reply('MY ERR')
redis.status_reply('FINE')
math.random()
math.random(10)
math.random(3, 9)
{tonumber('3'), 3.99, 'x', nil, 4}
string.format('%d', 3)
unpack({1,2})
table.concat({1,2,3}, ',')
redis.call('TIME')[1] ~= nil
"""


@pytest.mark.server
@with_both_kinds
def test_lua_libraries_match_a_real_server(kind):
    fake, different = FakeRedis(), []
    with running(kind) as server, socket.socket(socket.AF_UNIX) as real:
        real.connect(urlsplit(server.url).path)
        real.settimeout(5)
        for script in SCRIPTS.strip().splitlines():
            words = (b"EVAL", b"return " + script.encode(), b"0", b"a", b"b")
            real.sendall(resp.encode(words))
            theirs, ours = real.recv(65_536), fake.execute(Command((words,), "A1"), 0)
            # Each server version formats the location of an error differently.
            if not ours.startswith(theirs.partition(b" script: ")[0]):
                different.append((script, theirs, ours))
    assert different == []
