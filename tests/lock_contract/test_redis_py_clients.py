"""A Python job also waits out an outage on redis-py's less usual clients."""

from dataclasses import replace

import pytest

from tests.lock_contract.listings import LISTINGS, in_one_language
from tests.lock_contract.worker import Worker

pytestmark = pytest.mark.needs("current-php", "redis-server")

JOBS = [one for one in LISTINGS if one.endswith(("-requeue-python", "-requeue-django"))]
CLUSTER = """
from redis import RedisCluster
redis = RedisCluster("127.0.0.1", LISTING.port)
"""
OLD_BLOCKING_POOL = """
from redis import BlockingConnectionPool, Redis
class Pool(BlockingConnectionPool):
    def disconnect(self):  # Before redis-py 7, this takes no argument.
        super().disconnect()
redis = Redis(connection_pool=Pool.from_url(URL))
"""


def survives_an_outage(name, client, server):
    with Worker(replace(LISTINGS[name], source=LISTINGS[name].source + client), server) as worker:
        outcome = worker.call(before=server.refusing_writes, seconds=2)
        assert outcome.seconds and outcome.runs and not outcome.error, outcome


@pytest.mark.parametrize("name", JOBS)
def test_a_blocking_pool(name, server):
    survives_an_outage(name, OLD_BLOCKING_POOL, server)


@pytest.mark.parametrize("name", in_one_language(JOBS))
def test_a_cluster(name, server):
    server.become_a_cluster()
    survives_an_outage(name, CLUSTER, server)
