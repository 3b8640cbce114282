"""Which call stacks belong to Laravel's `throttle`."""

import pytest

from locklab.programs.web.private_state import sender_of
from locklab.web.middleware.separation import Middleware

LARAVEL = "/app/vendor/laravel/framework/src/Illuminate"
REDIS = f"{LARAVEL}/Redis/Connections/Connection.php"
CACHE = REDIS, f"{LARAVEL}/Cache/RedisStore.php", f"{LARAVEL}/Cache/Repository.php"
QUERY = f"{LARAVEL}/Database/Connection.php"
LIMITER = f"{LARAVEL}/Cache/RateLimiter.php"
THROTTLE = f"{LARAVEL}/Routing/Middleware/ThrottleRequests.php"
WITH_REDIS = f"{LARAVEL}/Routing/Middleware/ThrottleRequestsWithRedis.php"
OWN = "/app/app/Providers/AppServiceProvider.php"


@pytest.mark.parametrize(
    "stack",
    [
        (*CACHE, LIMITER, THROTTLE),
        (*CACHE, LIMITER, LIMITER, LIMITER, THROTTLE),
        (QUERY, f"{LARAVEL}/Cache/DatabaseStore.php", CACHE[-1], LIMITER, THROTTLE),
        ("/app/vendor/predis/predis/src/Client.php", *CACHE, LIMITER, THROTTLE),
        (REDIS, f"{LARAVEL}/Redis/Limiters/DurationLimiter.php", WITH_REDIS),
    ],
)
def test_the_throttle_sends_the_commands_of_its_limiter(stack):
    assert sender_of([*stack, "/app/public/index.php"]) is Middleware.THROTTLE


STACKS = {
    "a query in the callback": (QUERY, OWN, LIMITER),
    "a cache read in the callback": (*CACHE, OWN, LIMITER),
    "another limiter in the callback": (*CACHE, LIMITER, OWN, LIMITER),
    "a package's callback": (*CACHE, "/app/vendor/acme/plans/Provider.php", LIMITER),
    "a callback that is named like a limiter": (QUERY, "/app/app/PlanLimiter.php"),
    "a listener of cache events": (REDIS, OWN, CACHE[-1], LIMITER),
    "the route's own limiter": (*CACHE, LIMITER, f"{LARAVEL}/Pipeline/Pipeline.php"),
}


@pytest.mark.parametrize("name", STACKS)
def test_the_applications_commands_are_not_the_throttles(name):
    assert sender_of([*STACKS[name], THROTTLE, "/app/public/index.php"]) is None
