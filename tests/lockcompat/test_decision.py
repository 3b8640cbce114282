"""The released members of Decision and Page return values derived from the current model."""

import random
import subprocess
import sys

import pytest

from locklab.decision import Page, decide
from locklab.decision.skeletons import skeleton
from tests.lockcompat.recordings import recorded

CHOICES = recorded("checklist")["9b9e72e"]["choices"]


@pytest.mark.parametrize("shape", CHOICES["shape"])
def test_a_question_loop_sees_each_old_key_at_most_once(shape):
    rng, answers = random.Random(shape), {}
    while key := decide(answers).next_question:
        assert key not in answers
        answers[key] = shape if key == "shape" else rng.choice(CHOICES[key])
    assert "shape" in answers


@pytest.mark.slow
@pytest.mark.parametrize("scenario", ["own", "S01", "S02", "S03", "X3", "X4"])
def test_every_member_has_a_value(scenario):
    page = Page(scenario)
    decision = page.decision
    for owner in (page, decision, decision.explanation):
        for name in set(dir(owner)) - {"evidence"}:
            getattr(owner, name)
    assert decision.design in decision.possible
    assert all(map(decision.explanation.ask, CHOICES))
    for change in decision.reachable:
        assert decide(page.answers | {change.key: change.value}).design == change.design
    for design in decision.why_not:
        assert decision.instead(design).design == design
    compile(skeleton(decision, "Python"), "skeleton", "exec")
    assert skeleton(decision, "PHP", "MariaDB").count("<?php") == 1


def test_checks_trials_and_controls_take_effect():
    page = Page("S03")
    page.set_control("metrics", "exists")
    assert "metrics" not in page.decision.to_build
    page.answer_check(page.decision.check, true=False)
    second = page.decision.design
    page.answer_try(helps=False)
    assert len({"D02_ATOMIC_STATEMENT", second, page.decision.design}) == 3


def test_measurements_reach_the_code():
    page = Page("S01")
    page.set("work_max_ms", "99 s")
    assert "TTL_SECONDS = 100" in skeleton(page.decision, "Python")


def test_old_locklab_paths_do_not_need_labkit():
    code = "from locklab.decision import skeletons, texts\n"
    code += "import sys; assert 'labkit' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], check=True)
