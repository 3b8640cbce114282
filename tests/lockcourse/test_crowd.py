"""The picture of many requests shows what the function did, and admits what it did not finish."""

from dataclasses import astuple
from xml.etree import ElementTree

import pytest

from labkit import LabkitError, many_requests
from lockcourse.crowd import run
from lockcourse.crowd.run import Status, send_requests


def in_turn(me):
    with me.redis.lock("lock", timeout=10, blocking_timeout=1, sleep=0.5):
        me.work(1)
    return "done"


def working_for(seconds):
    return lambda me: me.work(seconds)


def elements(picture, class_):
    return [each for each in ElementTree.fromstring(picture.svg) if each.get("class") == class_]


def visible_text(picture):
    return " ".join(each.text for each in ElementTree.fromstring(picture.svg).findall("{*}text"))


def test_each_request_has_its_arrival_work_and_outcome():
    first, second, third = send_requests(in_turn, 3, 5, None).requests
    assert astuple(first) == (0, 1_000, [(0, 1_000)], Status.ANSWERED, "'done'")
    assert astuple(second) == (200, 2_200, [(1_200, 2_200)], Status.ANSWERED, "'done'")
    assert (third.end_ms, third.work, third.status) == (1_400, [], Status.FAILED)


def test_only_an_expired_lock_is_marked():
    def handler(me):
        for key, ttl_ms in ("lock:expires", 100), ("lock:released", 200), ("report", 300):
            me.redis.set(key, 1, px=ttl_ms)
        me.redis.delete("lock:released")
        me.work(1)

    assert send_requests(handler, 1, 1, None).expiries_ms == [101]


@pytest.mark.parametrize("width", [360, 980])
def test_panels_share_a_time_axis(width):
    picture = many_requests({"1": working_for(1), "4": working_for(4)}, requests=1, width=width)
    short, long, _legend = elements(picture, "full wA")
    assert float(long.get("width")) / float(short.get("width")) == pytest.approx(4, abs=0.1)
    assert float(long.get("x")) + float(long.get("width")) < width


def test_each_panel_has_its_own_data():
    handlers = dict.fromkeys(["warm", "cold"], lambda me: me.redis.incr("n"))
    picture = many_requests(handlers, requests=1, setup={"warm": lambda lab: lab.redis.set("n", 5)})
    assert [line.split(". ")[-1] for line in picture.alt.split("\n")] == [
        "1 returned 6.",
        "1 returned 1.",
    ]


def test_an_exception_and_a_title_are_shown_as_text():
    picture = many_requests({"<b>": lambda me: {}["<script>"]}, requests=2)
    for text in picture.alt, visible_text(picture):
        assert "<b>" in text and "2 failed with KeyError: '<script>'" in text


def test_a_second_result_has_its_own_marker():
    picture = many_requests(lambda me: "new" if me.name == "A" else "old", requests=4)
    assert [len(elements(picture, shape)) for shape in ("alarm", "open thin w")] == [1 + 1, 3 + 1]


def test_many_different_results_are_counted_together():
    assert (
        "5 returned various values, such as 'A'"
        in many_requests(lambda me: me.name, requests=5).alt
    )


def polling(me):
    while not me.redis.get("never"):
        me.sleep(1)


def spinning(me):
    while not me.redis.get("never"):
        pass


@pytest.mark.parametrize(
    ("handler", "reason"),
    [
        (polling, "cut off after 30 steps"),
        (spinning, "cut off after 30 steps"),
        (lambda me: me.redis.blpop("never"), "blocked on BLPOP"),
    ],
)
def test_an_endless_run_never_looks_complete(monkeypatch, handler, reason):
    monkeypatch.setattr(run, "MAX_STEPS", 30)
    picture = many_requests(handler, requests=2)
    for text in picture.alt, visible_text(picture):
        assert "INCOMPLETE" in text and "2 did not finish" in text and reason in text
        assert "average" not in text


@pytest.mark.parametrize(
    ("handlers", "options", "message"),
    [
        ("report", {}, "without calling it"),
        ({}, {}, "needs a function"),
        (in_turn, {"requests": 200}, "from 1 to 26"),
        (in_turn, {"per_second": 0}, "above 0"),
        (in_turn, {"setup": {"typo": print}}, "'typo'. Use one of"),
    ],
)
def test_bad_arguments_are_explained(handlers, options, message):
    with pytest.raises(LabkitError, match=message):
        many_requests(handlers, **options)
