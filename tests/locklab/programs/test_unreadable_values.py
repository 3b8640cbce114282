"""A lost update of an encrypted value cannot be seen in the data, but must not pass."""

import pytest

from locklab import explore, serializable_outcome

pytestmark = pytest.mark.needs("php")

ENCRYPT = "$encrypt = fn () => base64_encode(random_bytes(90));"
UPDATE = "$redis->get('settings'); $redis->set('settings', $encrypt());"


@pytest.fixture
def check(php):
    def run(code, invariant=serializable_outcome, **options):
        worker = php(f"{ENCRYPT} {code} $redis->incr('saves');")
        return explore(worker, check=invariant, pauses=0, **options)

    return run


def test_overwriting_an_unseen_change_is_undecided_until_it_is_accepted(check):
    doubt = check(UPDATE).cause
    assert doubt.reason == "unreadable_overwritten"
    assert doubt.retry_with == {"accept": ("overwrite:settings",)}
    verbs = [step.command.split()[0] for step in doubt.trace.steps]
    assert verbs[:2] == ["GET", "GET"]
    assert check(UPDATE, accept="overwrite:settings").verdict == "holds within bounds"


@pytest.mark.parametrize(
    "code",
    [
        pytest.param(
            """do {
                $redis->watch('settings');
                $redis->get('settings');
            } while (!$redis->multi()->set('settings', $encrypt())->exec());""",
            id="retried",
        ),
        pytest.param(
            f"""$redis->setnx('lock', $name) or exit(1);
            {UPDATE}
            $redis->set('settings', $encrypt());
            $redis->del('lock');""",
            id="own-value",
        ),
        pytest.param("$redis->set('settings', $encrypt());", id="never-read"),
        pytest.param(
            "$redis->get('key'); $redis->set('key', bin2hex(random_bytes(32)));", id="token"
        ),
    ],
)
def test_an_overwrite_that_loses_no_update_passes(check, code):
    assert check(code).verdict == "holds within bounds"


def test_ignored_data_is_not_doubted(check):
    result = check(UPDATE, serializable_outcome.ignoring("settings"))
    assert result.verdict == "holds within bounds"
