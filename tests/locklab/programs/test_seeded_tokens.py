"""The run with another seed can also check determinism, which saves one run per worker."""

import json
from pathlib import Path

import pytest

from locklab import explore, serializable
from locklab.engine.model.errors import NondeterminismError
from locklab.engine.search.state_space import StateSpace
from tests.locklab.programs.conftest import PRELUDE
from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)

pytestmark = pytest.mark.needs("php", "virtual-time")

#: Like a framework, this draws random bytes and looks up a session by an ID that seems random.
START_SESSION = "random_bytes(16); $redis->get('session:' . sha1($name));"


def test_a_race_between_two_sessions_takes_eleven_runs(typed):  # noqa: F811
    Path("redeem.php").write_text(f"""{PRELUDE}
        file_put_contents('starts.log', $name, FILE_APPEND);
        {START_SESSION}
        if (!$redis->get('redeemed')) {{
            $redis->incr('redeemed');
            $redis->incrBy("credit:$name", 50);
        }}
    """)
    output, _ = typed(["explore", "php redeem.php", "--first", "--json"])
    result = json.loads(output.out)
    assert result["verdict"] == "violated"
    assert all(step["source"] for step in result["counterexample"]["steps"])
    # Each worker runs first, second, with another seed, to confirm the race and for its source
    # lines. One more run takes the preempted worker through the race.
    assert result["program_runs"] == len(Path("starts.log").read_text()) == 11


@pytest.mark.parametrize("value", ["$run", "str_repeat('x', $run)"])
def test_nondeterminism_after_the_last_random_looking_value_is_reported(php, tmp_path, value):
    log = tmp_path / "runs.log"
    worker = php(
        f"""
        {START_SESSION}
        file_put_contents('{log}', '.', FILE_APPEND);
        $run = filesize('{log}');
        $redis->set('n', {value});
    """,
        ignore_files=[str(log)],
    )
    with pytest.raises(NondeterminismError, match="after 1 reply it was about to do"):
        explore(worker, check=serializable, workers="A", pauses=0)


def test_reseeded_workers_share_their_runs_until_the_search_ends(php):
    worker = php("$redis->set('token', bin2hex(random_bytes(8)));")

    def needs_run(program):
        starts = worker.process_starts
        StateSpace({"A": program}).close()
        return worker.process_starts > starts

    for _ in range(2):
        with worker:
            needs_run(worker)
            assert needs_run(worker.reseeded())
            assert not needs_run(worker.reseeded())
