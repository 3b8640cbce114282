"""The controls that records of model 3 track still decide the exit code of `--check`."""

import json

from lockcourse.checklist import decide, load, record
from lockcourse.checklist.saved import changes

STOCK = {"goal": "correct", "scope": "one_db", "shape": "guard"}


def stored(answers):
    return json.loads(record(decide(answers)).json)["result"]


def test_controls_block_until_they_exist():
    needed = stored(STOCK)["to_build"]
    assert needed == ["operation_key", "bounded_wait", "metrics", "interleaving_tests"]
    assert stored(STOCK | {"controls_planned": needed})["blockers"] == ["W17_MISSING_CONTROL"]
    assert stored(STOCK | {"controls": needed})["blockers"] == []
    assert stored({"problem": "oversell"})["blockers"] == []


def test_a_check_notices_a_changed_control_but_not_an_old_rule_id():
    data = json.loads(record(decide(STOCK)).json)
    data["model"], data["result"]["rule"] = 3, "A02"
    assert changes(load(json.dumps(data)))[0] == 0
    data["answers"]["controls"] = ["metrics"]
    code, lines = changes(load(json.dumps(data)))
    assert code == 1 and "These controls have changed: metrics." in lines
