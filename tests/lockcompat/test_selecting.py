"""The widget that offers a choice of workers and explores one on request."""

import pytest

from labkit.selecting import Selection, select
from locklab import LabkitError, mutual_exclusion


def without_a_lock(me):
    with me.critical_section():
        me.redis.incr("<work>")


def with_a_lock(me):
    if me.redis.set("lock", me.name, nx=True):
        with me.critical_section():
            me.redis.incr("work")


CHOICES = {"no lock": without_a_lock, "a <lock>": with_a_lock}


def controls(twin):
    question, row, shown = twin.children
    dropdown, button = row.children
    return question, dropdown, button, shown


def test_a_worker_is_explored_only_on_request():
    _, dropdown, button, shown = controls(select("Which?", CHOICES, check=mutual_exclusion))
    assert "def without_a_lock" in shown.value
    assert "Result:" not in shown.value
    button.click()
    assert "violated" in shown.value
    assert "<svg" in shown.value
    dropdown.value = "a <lock>"
    assert "def with_a_lock" in shown.value
    assert "Result:" not in shown.value
    button.click()
    assert "holds within bounds" in shown.value


def test_explorations_are_cached():
    selection = Selection(CHOICES, make=lambda worker: worker, check=mutual_exclusion)
    assert selection.explore("no lock") is selection.explore("no lock")


def test_user_text_is_escaped():
    twin = select("<Which>?", CHOICES, check=mutual_exclusion)
    question, _, button, shown = controls(twin)
    button.click()
    assert "&lt;Which&gt;?" in question.value
    assert "<work>" not in shown.value
    html = twin._repr_mimebundle_()["text/html"]
    assert "<summary>a &lt;lock&gt;</summary>" in html


def test_the_static_form_has_the_folded_code_of_each_choice():
    html = select("Which?", CHOICES, check=mutual_exclusion)._repr_mimebundle_()["text/html"]
    for code in "def without_a_lock(me)", "def with_a_lock(me)":
        assert code in html
    assert html.count("<li><details><summary>") == len(CHOICES)


def test_repr_lists_the_choices():
    assert repr(select("Which?", CHOICES, check=mutual_exclusion)) == (
        "select: Which? (no lock | a <lock>)"
    )


def test_a_worker_that_cannot_be_explored_is_undecided():
    def refused(me):
        me.redis.execute_command("MONITOR")

    _, _, button, shown = controls(select("Which?", {"it": refused}, check=mutual_exclusion))
    button.click()
    assert "UNDECIDED: MONITOR" in shown.value


def test_empty_choices_give_a_usage_message():
    with pytest.raises(LabkitError, match="Give label: worker"):
        select("Which?", {}, check=mutual_exclusion)


def test_make_builds_a_worker_from_the_choice():
    def work(me):
        me.redis.incr("work")

    def inside(part):
        def worker(me):
            with me.critical_section():
                part(me)

        return worker

    twin = select("Which?", {"it": work}, make=inside, check=mutual_exclusion)
    _, _, button, shown = controls(twin)
    assert "def work(me)" in shown.value
    button.click()
    assert "violated" in shown.value
