"""Run the PHP that only the slides have, and check that it does what the presenter says."""

import re

import pytest

from tests.notebooks.listings import listing
from tests.project.source import ROOT

pytestmark = pytest.mark.needs("current-php", "redis-server")


def fragment(chapter, name):
    outline = (ROOT / f"lockcourse/publish/kit/outlines/{chapter}.jinja").read_text("utf-8")
    return re.search(rf"(?s){{% set {name} %}}\n(.*?){{% endset %}}", outline)[1]


def test_the_checkout_sells_until_the_credit_is_too_low(php):
    calls = """$redis->set('credit', 70);
    echo json_encode([buy($redis), buy($redis), buy($redis), $redis->get('credit')]);"""
    assert php(fragment("00", "php_buy"), calls) == [True, True, False, "10"]


@pytest.mark.parametrize(
    ("chapter", "name", "key"),
    [("01", "php_setnx", "lock:stock"), ("02", "php_buy", "lock:credit")],
)
def test_an_attempt_sells_only_if_its_lock_is_free(php, chapter, name, key):
    result = php(
        "function sell($redis) { return (bool) $redis->decrBy('credit', 30); }",
        f"$buy = function () use ($redis) {{ {fragment(chapter, name)} }};",
        f"""$redis->mset(['credit' => 100, '{key}' => 'other']);
        $results = [$buy(), $redis->del('{key}'), $buy(), $buy()];
        echo json_encode([...$results, $redis->get('credit')]);""",
    )
    assert result == [False, 1, True, True, "40"]


@pytest.mark.parametrize(("name", "late_server"), [("php_lock", "sent"), ("php_claim", "skipped")])
def test_only_the_claim_stops_a_late_server(php, name, late_server):
    result = php(
        listing("02", "function acquireLock"),
        "function sendEmail() {}",
        f"$run = function ($scheduledAt) use ($redis) {{ {fragment('06b', name)} }};",
        "echo json_encode(array_map($run, ['03-01T06:00', '03-01T06:00', '03-02T06:00']));",
    )
    assert result == ["sent", late_server, "sent"]
