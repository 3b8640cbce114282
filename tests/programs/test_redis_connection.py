"""What a program learns about its server and connection, and idle subscriptions."""

import pytest

from locklab import explore, replay
from tests.engine.programs import anything

pytestmark = pytest.mark.needs("php")
LISTEN = r"""
$listener = fsockopen(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
fwrite($listener, "*2\r\n\$10\r\nPSUBSCRIBE\r\n\$2\r\ns*\r\n");
fread($listener, 100);
"""


@pytest.mark.parametrize(
    ("code", "is_idle"),
    [
        (LISTEN + "$redis->publish('other', 'x');", True),
        (LISTEN + """$redis->eval("redis.pcall('PUBLISH', 'stop', 1)");""", False),
        ("$redis->publish('stop', 'x');" + LISTEN, False),
    ],
    ids=["another channel", "from a script", "published first"],
)
def test_a_subscription_must_stay_idle(php, code, is_idle):
    result = explore(php("$redis->incr('n');" + code), check=anything)
    assert result.verdict == ("holds within bounds" if is_idle else "undecided")
    assert is_idle or '"PUBLISH stop" could reach' in result.undecided


def test_info_and_client_list_describe_the_server_and_the_connection(php):
    def setup(lab):
        lab.server = "redis 8.4"

    worker = php(
        "$redis->client('setname', 'me');"
        "$redis->set($redis->client('list')[0]['name'], $redis->info()['redis_version']);"
    )
    assert "SET me 7.0.0" in str(replay({"A": worker}, "A"))
    assert "SET me 8.4.0" in str(replay({"A": worker}, "A", setup=setup))
