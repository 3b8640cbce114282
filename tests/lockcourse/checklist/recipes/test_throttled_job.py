"""Laravel's throttled job makes the allowed calls, and releases the rest."""

import pytest

from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case

JOB = r"""<?php
use Illuminate\Support\Facades\Redis;

class CallPartner
{
    public array $actions = [];

    SNIPPET

    public function __call(string $method, array $arguments): void
    {
        $this->actions[] = $method;
    }
}

function handleJob(): array
{
    $job = new CallPartner();
    $job->handle();
    return $job->actions;
}
"""


@pytest.mark.slow
@pytest.mark.needs("current-php", "redis")
def test_two_workers_share_the_limit():
    [snippet] = catalogue().recipes["api_rate_limit"].fixes[0].snippets
    without_waiting = snippet.source.replace("->then(", "->block(0)->then(")

    def work(worker):
        return [action for _ in range(26) for action in worker.call("handle_job")]

    with Lab("redis_lock", Case("throttle", work, lambda lab: ""), "laravel") as lab:
        lab.sources = [JOB.replace("SNIPPET", without_waiting)]
        lab.run()
        assert lab.results["A"] + lab.results["B"] == ["callApi"] * 50 + ["release"] * 2
