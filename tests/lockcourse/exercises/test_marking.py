"""A mark gives the learner what they need to debug an answer, and an interrupt gives no mark."""

import base64
import re
import signal

import pytest

from labkit import assert_holds, explore, replay, serializable
from lockcourse.exercises import ch03, ch09, running
from lockcourse.exercises.marking import Criterion, mark_fix


def grade(answer, pauses=0):
    criterion = Criterion("It fails.", {"check": serializable, "pauses": pauses})
    return mark_fix(lambda me: answer(me), [criterion], "Good.")


def count(me):
    n = int(me.redis.get("n") or 0)
    me.redis.set("n", n + 1)


def divide(me):
    print("<before>")
    me.redis.incr("n")
    print("after")
    return 1 / 0


def test_a_failed_mark_shows_a_timeline_without_a_click():
    mark = grade(count)
    visible = mark._repr_html_().partition("<details>")[0]
    (data,) = re.findall(r'<img src="data:image/svg\+xml;base64,([^"]+)" alt="timeline', visible)
    assert "SET n 1" in base64.b64decode(data).decode()
    assert mark.trace.steps_text in repr(mark)


def test_steps_are_attributed_to_the_lines_of_the_answer():
    assert re.sub(r"line \d+", "line", " ".join(grade(count).source.split())) == (
        'line n = int(me.redis.get("n") or 0) ↳ step 1 (A), step 2 (B) '
        'line me.redis.set("n", n + 1) ↳ step 3 (B), step 4 (A)'
    )


@pytest.mark.parametrize("pauses", [0, 1])
def test_an_exception_shows_its_line_the_prints_and_the_steps_before_it(pauses):
    mark = grade(divide, pauses)
    assert re.search(r"return 1 / 0\n +↳ A raised ZeroDivisionError", mark.source)
    assert [step.command for step in mark.trace.steps] == ["INCRBY n 1"]
    visible = mark._repr_html_().partition("<details>")[0]
    assert "A printed at its start: &lt;before&gt;" in visible
    assert "A printed after step 1: after" in visible


def test_a_replay_shows_a_print_before_the_first_command():
    assert str(replay(divide, "A", workers="A")).startswith("A printed at its start: <before>\n")


@pytest.mark.parametrize("commands", [0, 1])
def test_prints_are_shown_without_a_counterexample(commands):
    def answer(me):
        print("hello")
        for _ in range(commands):
            me.redis.incr("n")

    mark = grade(answer)
    assert mark.solved == bool(commands)
    assert "hello" in repr(mark) and "hello" in mark._repr_html_()


def test_yield_is_explained():
    def answer(me):
        yield me.redis.incr("n")

    assert "answer contains yield" in grade(answer).sentence
    assert "contains yield" in ch03.renew_between_stages(answer).sentence


def interrupted(me):
    me.redis.incr("n")
    signal.raise_signal(signal.SIGINT)


@pytest.mark.parametrize(
    "check",
    [
        lambda: grade(interrupted),
        lambda: assert_holds(interrupted, check=serializable),
        lambda: ch09.catch_the_mutants(lambda _: explore(interrupted, check=serializable)),
    ],
    ids=["mark_fix", "assert_holds", "chapter 09"],
)
def test_an_interrupt_gives_one_line_instead_of_a_verdict(check):
    with pytest.raises(KeyboardInterrupt) as caught:
        check()
    (message,) = caught.value._render_traceback_()
    assert message.startswith("Interrupted")
    assert explore(interrupted, check=serializable).stopped == "it was interrupted"


def spin(_):
    while True:
        pass


def spin_after_a_search(worker):
    explore(count, check=serializable)
    spin(worker)


def search_forever(_):
    while True:
        explore(count, check=serializable)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("grader", "answer"),
    [
        (ch03.renew_between_stages, spin),
        (ch09.catch_the_mutants, spin_after_a_search),
        (ch09.catch_the_mutants, search_forever),
    ],
)
def test_an_endless_loop_is_stopped(monkeypatch, grader, answer):
    monkeypatch.setattr(running, "BUSY_LOOP_LIMIT_S", 0.05)
    monkeypatch.setattr(ch09, "TEST_LIMIT_S", 0.2)
    assert "Look for an endless loop" in grader(answer).sentence
