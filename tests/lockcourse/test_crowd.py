"""The picture of many requests shows what the function did, and admits what it did not finish."""

import functools
import logging
import threading
import time
from collections import defaultdict
from dataclasses import astuple
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from labkit import LabkitError, many_requests
from lockcourse.crowd import run
from lockcourse.crowd.run import Status, send_requests
from lockcourse.publish.book import outputs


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
    assert astuple(first) == (0, 1_000, [(0, 1_000, True)], Status.ANSWERED, "'done'")
    assert astuple(second) == (200, 2_200, [(1_200, 2_200, True)], Status.ANSWERED, "'done'")
    assert (third.end_ms, third.work, third.status) == (1_400, [], Status.FAILED)


def test_a_request_in_the_last_millisecond_of_a_lock_does_not_hide_its_expiry():
    def handler(me):
        if me.redis.set("lock", 1, nx=True, px=100):
            me.work(0.11)

    assert send_requests(handler, 20, 20, None).expiries_ms == list(range(101, 1_002, 150))


def test_only_an_expired_lock_is_marked():
    def handler(me):
        for key, ttl_ms in ("lock:expires", 100), ("lock:released", 200), ("report", 300):
            me.redis.set(key, 1, px=ttl_ms)
        me.redis.delete("lock:released")
        me.work(1)

    assert send_requests(handler, 1, 1, None).expiries_ms == [101]


def test_a_lock_can_have_any_name_but_a_cache_entry_is_no_lock():
    def handler(me):
        if me.name == "A":
            with me.redis.lock("rebuilding", timeout=1, raise_on_release_error=False):
                me.work(2)
            me.redis.set("report", "new", nx=True, ex=1)

    assert send_requests(handler, 2, 0.1, None).expiries_ms == [1_001]


def test_requests_share_variables_as_in_one_process():
    cache, builds = {}, []

    def report(me):
        if not cache:
            me.work(2)
            builds.append(me.name)
            cache["report"] = "new"

    assert "16 builds" in many_requests(report).alt and len(builds) == 16


locked = False


def with_flag(me):
    global locked
    me.sleep(1)  # Every request has arrived before the flag changes, and it ends as it began.
    while locked:
        me.sleep(0.5)
    locked = True
    me.work(1)
    locked = False


def test_a_global_flag_gets_a_note_even_in_a_helper():
    picture = many_requests({"Flag": lambda me: with_flag(me), "Redis": in_turn}, requests=2)
    for text in picture.alt, visible_text(picture):
        assert "share the Python variable 'locked'. Real servers would not" in text


def test_one_note_covers_a_panel_that_inherits_a_filled_cache():
    cache = {}
    picture = many_requests(dict.fromkeys("12", lambda me: cache.setdefault("a", 1)), requests=2)
    assert picture.alt.splitlines()[-1].startswith("These requests share")
    for text in picture.alt, visible_text(picture):
        assert text.count("variable 'cache'") == 1 and "the previous one left" in text


def test_each_finished_panel_shows_its_final_data():
    handlers = {
        "Up": lambda me: me.redis.incr("n"),
        "Down": lambda me: me.redis.decr("n") / 0,
        "Stuck": lambda me: me.redis.blpop("never"),
    }
    picture = many_requests(handlers, requests=2, summary=lambda lab: f"Left: {lab.redis.get('n')}")
    for text in picture.alt, visible_text(picture):
        assert "Left: 2" in text and "Left: -2" in text and text.count("Left") == 2


def test_a_counter_gets_the_note_and_keeps_its_true_count():
    count = 0

    def handler(me):
        nonlocal count
        count += 1

    assert send_requests(handler, 5, 1, None).shared == ["count"] and count == 5


@pytest.mark.parametrize(
    ("state", "change"),
    [
        (defaultdict(list, held=[]), lambda state: state["held"].append(1)),
        (SimpleNamespace(held=False), lambda state: setattr(state, "held", True)),
        (type("State", (), {"held": False}), lambda state: setattr(state, "held", True)),
        (threading.Event(), lambda state: state.set()),
        (functools.cache(lambda: "report"), lambda state: state()),
    ],
)
def test_a_change_inside_a_variable_is_noticed(state, change):
    assert send_requests(lambda me: change(state), 2, 1, None).shared == ["state"]


def test_reading_logging_and_the_setup_are_not_sharing():
    prices, logger = {"unknown": float("nan")}, logging.getLogger("crowd")

    def handler(me):
        logger.debug("The price is %s.", prices["mug"])
        return in_turn(me)

    result = send_requests(handler, 2, 1, lambda lab: prices.update(mug=5, all=prices))
    assert result.shared == [] and result.requests[0].detail == "'done'"


def test_an_error_names_its_line_unless_it_is_part_of_the_design():
    def typo(me):
        me.redis.incr("name", "many")

    def gives_up(me):
        raise RuntimeError("Too many conflicts")

    picture = many_requests({"Typo": typo, "Busy": in_turn, "Own": gives_up}, requests=3)
    line = f"""(line {typo.__code__.co_firstlineno + 1}: me.redis.incr("name", "many"))"""
    assert line in picture.alt and line in visible_text(picture)
    assert "failed with LockError" in picture.alt and picture.alt.count("(line") == 1


def test_the_website_runs_each_request_once_and_shows_what_it_printed_and_returned():
    names = []

    def handler(me):
        names.append(me.name)
        print("<b>")
        return names

    html = outputs.many_requests(None, handler, requests=2).html
    assert names == ["A", "B"] and html.count("<svg") == 2
    assert "0.125 s  B: &lt;b&gt;</pre>" in html and "1 returned [&#x27;A&#x27;]" in html


def test_printing_has_a_limit(capsys):
    many_requests({"Quiet": in_turn, "Loud": lambda me: print(f"{'x' * 999}\n" * 30)}, requests=2)
    title, *lines, rest = capsys.readouterr().out.splitlines()
    assert (title, len(lines), rest) == ("Loud:", 40, "  ... and 20 more lines")
    assert max(map(len, lines)) < 220


@pytest.mark.parametrize(("daemon", "end_ms"), [(False, 2_000), (True, 500)])
def test_a_thread_can_work_after_its_request_has_returned(daemon, end_ms):
    def handler(me):
        threading.Thread(target=me.work, args=[2], daemon=daemon).start()
        me.sleep(0.5)

    result = send_requests(handler, 2, 1, None)
    assert astuple(result.requests[0]) == (0, 500, [(0, end_ms, False)], Status.ANSWERED, "None")
    assert result.end_ms == 1_000 + end_ms


def test_work_outside_the_lock_is_told_apart():
    picture = many_requests(lambda me: (me.work(2), in_turn(me), me.work(2)), requests=2, work=None)
    assert ": 10 s of work (2 s under the lock)" in picture.alt
    assert [len(elements(picture, bar)) for bar in ("full wA", "open thin wA")] == [2 + 1, 4 + 1]


@pytest.mark.parametrize(
    ("handler", "hint"),
    [
        (lambda me: time.sleep(2), "call me.work(seconds)"),
        (lambda me: (me.work(1), me.work(1)), "counts as one build"),
    ],
)
def test_a_surprising_count_is_explained(handler, hint):
    picture = many_requests(handler, requests=1)
    assert hint in picture.alt and hint in visible_text(picture)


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
        (in_turn, {"summary": "stock"}, "summary needs a function"),
        (in_turn, {"per_second": 0}, "above 0"),
        (in_turn, {"setup": {"typo": print}}, "'typo'. Use one of"),
    ],
)
def test_bad_arguments_are_explained(handlers, options, message):
    with pytest.raises(LabkitError, match=message):
        many_requests(handlers, **options)


@pytest.mark.parametrize("locks", [{"report": threading.Lock()}, defaultdict(threading.Lock)])
def test_a_threading_lock_is_drawn_without_effect(locks):
    def report(me):
        with locks["report"]:
            if not me.redis.get("report"):
                me.work(2)
                me.redis.set("report", "new")

    description = repr(many_requests(report, requests=3))
    assert "3 builds" in description and "A threading.Lock has no effect" in description
