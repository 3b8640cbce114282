"""The URL forms of Laravel, Symfony, Predis and redis-py. Nothing here opens a connection."""

import pytest

from locklab.servers.lock_store.urls import NotChecked, parse_target


@pytest.mark.parametrize(
    ("url", "address", "tls"),
    [
        ("redis://", "localhost:6379", False),
        ("redis:///2", "localhost:6379", False),
        (" REDIS://cache:7000/2\n", "cache:7000", False),
        ("redis://?host=cache&port=7000", "cache:7000", False),
        ("tcp://[::1]:7000?database=1", "[::1]:7000", False),
        ("tls://cache", "cache:6379", True),
        ("valkeys://cache", "cache:6379", True),
        ("tcp://cache?scheme=tls", "cache:6379", True),
        ("rediss:s3cret@?host[cache:7000]&redis_cluster=1", "cache:7000", True),
        ("redis:?host[/run/redis.sock:]", "/run/redis.sock", False),
        ("redis://s3cret@/run/redis.sock/3", "/run/redis.sock", False),
        ("unix:/run/redis.sock?password=s3cret", "/run/redis.sock", False),
        ("unix:///run/redis@locks/1", "/run/redis@locks/1", False),
    ],
)
def test_the_address(url, address, tls):
    target = parse_target(url)
    assert (target.address, target.uses_tls) == (address, tls)
    assert "s3cret" not in repr(target)


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("redis:s3cret@?host[a:1]&host[b]&redis_cluster=1", "each of them: a:1, b:6379."),
        ("redis://s3cret@a?host[b]", "each of them: a:6379, b:6379."),
        ("redis:s3cret@?host[a:26379]&redis_sentinel=main", "names Sentinels"),
        ("tls://s3cret@a?ssl[cafile]=absent.pem", "cafile option does not exist"),
        ("tls://a?ssl_cert_reqs=s3cret", "must be none, optional or required"),
    ],
)
def test_an_unusable_url_is_explained(url, message):
    with pytest.raises(NotChecked, match=message) as caught:
        parse_target(url)
    assert "s3cret" not in str(caught.value)
