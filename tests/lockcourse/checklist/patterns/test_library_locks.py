"""A late reply does not harm redis-py's lock on the client that we advise, or Symfony's on Predis.

recipes/test_redis_advice.py shows that they fail on their default clients.
"""

import pytest
import redis

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import render
from lockcourse.crowd.run import send_requests
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_one_language,
    is_first_of_its_kind,
    scenario,
    stacks,
    uses_library_lock,
)
from tests.lockcourse.checklist.patterns.harness.network_faults import (
    READ_TIMEOUT_SECONDS,
    REDIS_DATABASE,
    RedisTimeoutLab,
)
from tests.lockcourse.checklist.patterns.harness.scenario import Case

pytestmark = [pytest.mark.needs("redis"), pytest.mark.slow]
LISTINGS = [
    (pattern, language)
    for pattern in code_ids()
    for language, database in stacks(pattern)
    if not database and uses_library_lock(pattern, language)
]


class AdvisedClientLab(RedisTimeoutLab):
    network_error = RedisTimeoutLab.network_error + "|Lock(Acquiring|Releasing)Exception"

    def redis_client(self) -> redis.Redis:
        client = redis.Redis.from_url(
            f"redis://127.0.0.1:{self.proxy.port}/{REDIS_DATABASE}",
            password=self.settings.get("password"),
            socket_timeout=READ_TIMEOUT_SECONDS,
            decode_responses=True,
        )
        client.ping()  # Otherwise, the first fault would hit the handshake.
        return self.enter_context(client)

    def _job(self, worker, *arguments):
        """Symfony's pool returns false from a save that times out, so the next request rebuilds."""
        result = super()._job(worker, *arguments)
        self.crashed |= bool(self.proxy.fired) and "$cache->save(" in "".join(self.sources)
        return result


@pytest.mark.parametrize(
    "pattern, case, language",
    [
        pytest.param(
            pattern,
            case,
            language,
            id=f"{pattern}-{case.name}-{language}",
            marks=in_one_language(language, ""),
        )
        for pattern, language in LISTINGS
        for case in scenario(pattern)["CASES"]
        if is_first_of_its_kind(pattern, case) and not case.languages
    ],
)
def test_late_reply(pattern: str, case: Case, language: str) -> None:
    with AdvisedClientLab(pattern, case, language, "") as lab:
        assert lab.sweep("redis", "delay")


CALLS = {
    "redis_lock": "build_report(redis, task, 7)",
    "renewed_redis_lock": "run_task(redis, 'report:7', task)",
    "single_flight": "get_or_compute(redis, 'report:7', work)",
    "single_flight/access_token": "access_token(redis, 'report:7', work)",
}


@pytest.mark.parametrize("pattern", ["single_flight", "single_flight/access_token"])
def test_all_waiters_are_served_after_a_crash_and_a_slow_rebuild(pattern: str) -> None:
    listing, names = render(pattern, "python"), {}
    exec(listing.source, names)
    ttl, function = names["TTL_SECONDS"], names[CALLS[pattern].partition("(")[0]]

    def request(me):
        def work():
            me.work(ttl - 1)
            return {"access_token": "new"} if "token" in pattern else "new"

        return function(me.redis, "report:7", work)

    run = send_requests(request, 2, 100, lambda lab: lab.redis.set("lock:report:7", 1, ex=ttl))
    assert list(map(str, run.outcomes())) == ["2 returned 'new'"]
    for stack in "php", "laravel", "symfony":
        assert render(pattern, stack).constants.items() <= listing.constants.items()
