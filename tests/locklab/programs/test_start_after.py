"""A webhook starts only after the request or marker that causes it."""

import pytest

from locklab import explore, process, replay, serializable, serializable_outcome
from locklab.engine.model.errors import LabkitError, ScheduleError
from locklab.stores.http_stub import HttpStub

pytestmark = pytest.mark.needs("php")
POST = """
$post = stream_context_create(['http' => ['method' => 'POST']]);
file_get_contents(getenv('PAY_URL') . '/refunds', false, $post);
"""
#: The webhook B records the refund unless A has, but A does not check.
RECORDED_TWICE = f"""
if ($name == 'A') {{ {POST} $redis->incr('refunds'); }}
elseif (!$redis->get('refunds')) {{ $redis->incr('refunds'); }}
"""
#: Correct, provided that B runs after A's write.
COPIES_METHOD = """
if ($name == 'A') { $redis->set('order', 'card'); %s }
else { $redis->set('order', $redis->get('order') . ' paid'); }
"""


@pytest.fixture
def program(php):
    def arguments(code, after):
        stubs = {"PAY_URL": HttpStub(b"{}", "application/json")} if "PAY_URL" in code else {}
        return {
            "worker": php(code, http=stubs, after=after),
            "setup": lambda lab: [setattr(lab.shared, *item) for item in stubs.items()],
        }

    return arguments


@pytest.mark.parametrize("check", [serializable, serializable_outcome], ids=["data", "outcome"])
def test_an_order_that_may_be_impossible_excuses_nothing(program, check):
    result = explore(**program(RECORDED_TWICE, []), check=check, pauses=0)
    assert result.cause.reason == "order_unknown"
    assert result.cause.retry_with == {"after": "B=A:PAY_URL"}


@pytest.mark.parametrize(
    ("code", "after", "schedules", "violating"),
    [
        (RECORDED_TWICE, "B=A:PAY_URL/refunds", 3, 2),
        (RECORDED_TWICE, "none", 6, 0),
        (COPIES_METHOD % POST, "B=A:PAY_URL", 1, 0),
        (COPIES_METHOD % 'usleep(50000); echo "labkit: note sent 7\\n";', "B=A:note sent", 1, 0),
        (POST + "$redis->rPush('paid', $name);", [], 6, 0),  # neither is the other's webhook
    ],
    ids=["bug", "independent", "request", "marker", "peers"],
)
def test_the_order_limits_schedules_and_serial_runs(program, code, after, schedules, violating):
    result = explore(**program(code, after), check=serializable_outcome, pauses=0)
    assert result.verdict == ("violated" if violating else "holds within bounds")
    assert (result.schedules, result.violating) == (schedules, violating)


def test_only_a_request_that_arrives_starts_the_webhook(program):
    arguments = program(COPIES_METHOD % POST, "B=A:PAY_URL")
    assert replay(**arguments, schedule="A A? B B", check=serializable_outcome).broken is None
    trace = replay(**arguments, schedule="A A~", check=serializable)
    assert (str(trace.pending["B"]), trace.broken) == ("did not start", None)
    with pytest.raises(ScheduleError, match="B starts only after A's request to PAY_URL"):
        replay(**arguments, schedule="B")


def test_a_refused_webhook_that_reports_success_is_not_excused(php):
    code = """
    if (!$redis->set('lock', $name, ['nx'])) { exit('labkit: returned ok'); }
    if ($name == 'A') { echo "labkit: note sent\\n"; $redis->set('paid', 'yes'); }
    elseif ($paid = $redis->get('paid')) { $redis->set('shipped', 'yes'); }
    $redis->del('lock');
    echo 'labkit: returned ', isset($paid) && $paid ? 'ok' : 'nothing shipped';
    """
    result = explore(php(code, after="B=A:note sent"), check=serializable_outcome, pauses=0)
    assert result.verdict == "undecided"
    assert result.cause.reason == "work_missing"


def test_a_cause_that_never_happens_is_reported(program):
    arguments = program(COPIES_METHOD % POST, "B=A:PAY_URL/refund")
    assert explore(**arguments, check=serializable, pauses=0).cause.reason == "cause_missing"


@pytest.mark.parametrize(
    ("after", "message"),
    [
        (["B after A"], "write B=A:PROVIDER_URL"),
        (["B=A:PAY_URL"], "neither the variable of a stub"),
        (["B=A:leave", "A=B:leave"], "A would wait for itself"),
        (["B=A:leave", "B=A:enter"], "B already starts after"),
        (["C=A:leave"], "there is no worker C"),
    ],
)
def test_a_wrong_rule_is_explained(after, message):
    with pytest.raises(LabkitError, match=message):
        explore(process(["php", "-v"], after=after), check=serializable)
