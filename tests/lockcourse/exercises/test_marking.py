"""A mark gives the learner what they need to debug an answer, and an interrupt gives no mark."""

import base64
import contextlib
import re
import signal

import pytest

from labkit import assert_holds, explore, replay, serializable, serializable_outcome
from lockcourse.exercises import ch03, ch09, running
from lockcourse.exercises.marking import Criterion, mark_fix
from locklab.drawing.embedding import picture
from locklab.stores import sqlite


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


def visible(mark):
    """The HTML that needs no click."""
    return re.sub(r"<details>.*?</details>", "", mark._repr_html_(), flags=re.DOTALL)


def test_an_answer_may_expect_a_duplicate_key():
    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE seen (id INT UNIQUE)", "INSERT INTO seen VALUES (1)")

    def answer(me):
        me.redis.incr("deliveries")
        with contextlib.suppress(me.shared.db.IntegrityError):
            me.shared.db.execute("INSERT INTO seen VALUES (1)")

    bounds = {"setup": setup, "check": lambda lab: None, "pauses": 0}
    assert explore(answer, **bounds).verdict == "undecided"
    assert mark_fix(answer, [Criterion("It fails.", bounds)], "Good.").solved


def test_a_mark_offers_no_option_of_the_checker():
    def answer(me):
        me.redis.incr("credits")
        if not me.redis.set("lock", 1, nx=True, ex=10):
            return "busy"
        count(me)
        me.redis.delete("lock")

    criterion = Criterion("It fails.", {"check": serializable_outcome, "pauses": 0})
    mark = mark_fix(answer, [criterion], "Good.")
    assert not mark.solved and "has already incremented credits" in mark.sentence
    assert "accept" not in repr(mark)


def test_a_failed_mark_shows_a_timeline_without_a_click():
    mark = grade(count)
    (data,) = re.findall(r'src="data:image/svg\+xml;base64,([^"]+)" alt="timeline', visible(mark))
    assert "SET n 1" in base64.b64decode(data).decode()
    assert mark.trace.steps_text in repr(mark)
    assert "me.redis.get" in mark._repr_html_() and "me.redis.get" not in visible(mark)


@pytest.mark.slow
def test_only_a_long_timeline_scrolls():
    def long(me):
        for key in range(60):
            me.redis.set(key, 1)
        raise ValueError

    criterion = Criterion("", {"check": serializable, "workers": "A", "pauses": 0})
    assert "max-height" in visible(mark_fix(long, [criterion], ""))
    assert "max-height" not in visible(grade(count))


@pytest.mark.parametrize("before", [0, 20, 40])
def test_a_long_timeline_opens_on_its_decisive_step(before):
    def worker(me):
        for _ in range(before):
            me.redis.get("other")
        count(me)
        for _ in range(40 - before):
            me.redis.get("other")

    def both_counted(lab):
        return None if lab.redis.get("n") == "2" else "an update is lost"

    html = picture(replay(worker, "A B " * 42, check=both_counted))
    shown, *whole = (base64.b64decode(data).decode() for data in re.findall('base64,(.*?)"', html))
    bottom = int(re.findall(r'viewBox="0 0 \d+ (\d+)', shown)[0])
    frame = float(re.findall(r' y="([\d.]+)"[^>]*class="frame"', shown)[0])
    box_height = int(re.findall(r"column-reverse;max-height:(\d+)", html)[0])
    assert bottom - box_height < frame < bottom
    assert f"Step {2 * before + 4} overwrites" in html
    assert bool(whole) == (before < 40)


def ignoring_errors(*words):
    def answer(me):
        with contextlib.suppress(Exception):
            me.redis.execute_command(*words)
        count(me)

    return answer


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "sentence", "excerpt"),
    [
        (lambda me: me.rediss.get("n"), "Your function raised AttributeError", "me.rediss"),
        (ignoring_errors("SET", "n", 1, "XP", 5), "Redis rejected a command", "sent SET n 1 XP 5"),
        (ignoring_errors("EVAL", "\nreturn 1 != 2", 0), 'Line 2 .* "~="', "return 1 != 2"),
        (ignoring_errors("EVAL", "error('no')", 0), "Line 1 of your Lua script", "error("),
        (ignoring_errors("EVAL", "redis.call('GET', KEYS[1])", 0), "Your .* of keys", "execute_"),
    ],
)
def test_an_error_in_the_code_comes_first(answer, sentence, excerpt):
    mark = grade(answer)
    assert re.match(sentence, mark.sentence)
    assert excerpt in visible(mark)
    assert "<python>" not in repr(mark)


def test_an_error_does_not_hide_a_race():
    mark = grade(ignoring_errors("SET", "n", 1, "XP", 5))
    assert "Failing schedule" in mark.sentence and "<img" in visible(mark)


def test_an_unknown_command_in_lua_is_named():
    mark = grade(lambda me: me.redis.eval("redis.call('DELETE', KEYS[1])", 1, "n"))
    assert '"DELETE". Check its spelling.' in mark.sentence


@pytest.mark.parametrize("grader", [ch03.renew_between_stages, ch09.catch_the_mutants])
def test_a_path_is_refused_where_there_is_no_php_form(grader):
    assert "no PHP form" in grader("php/answer.php").sentence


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
    assert "return 1 / 0" in visible(mark)
    assert "A printed at its start: &lt;before&gt;" in visible(mark)
    assert "A printed after step 1: after" in visible(mark)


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
    monkeypatch.setattr(ch09, "WORK_MAX", 200)
    assert "Look for an endless loop" in grader(answer).sentence
