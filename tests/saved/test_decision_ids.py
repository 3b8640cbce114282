"""The IDs, blockers and exit codes that programs written for model 3 rely on."""

import json

from locklab.decision import decide, load, record
from locklab.decision.saved import changes

STOCK = {"goal": "correct", "scope": "one_db", "shape": "guard"}


def test_tests_and_metrics_are_ids():
    assert (decide(STOCK).tests, decide(STOCK).metrics) == (("T1", "T7", "T8"), ("M7", "M8"))


def test_controls_block_until_they_exist():
    needed = list(decide(STOCK).to_build)
    assert decide(STOCK | {"controls_planned": needed}).blockers == ("W17_MISSING_CONTROL",)
    assert decide(STOCK | {"controls": needed}).blockers == ()
    assert decide({"problem": "oversell"}).blockers == ()


def test_a_check_notices_a_changed_control_but_not_an_old_rule_id():
    data = json.loads(record(decide(STOCK)).json)
    assert data["result"]["blockers"] == ["W17_MISSING_CONTROL"]
    data["model"], data["result"]["rule"] = 3, "A02"
    assert changes(load(json.dumps(data)))[0] == 0
    data["answers"]["controls"] = ["metrics"]
    assert changes(load(json.dumps(data)))[0] == 1
