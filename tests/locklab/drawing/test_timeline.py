"""Timelines: content, legibility and deterministic output."""

import re
import xml.etree.ElementTree as ET
from itertools import combinations

import pytest

from lockcourse.bugs import named
from locklab import replay
from locklab.drawing.svg import HATCHES, wrap
from locklab.drawing.timeline import timeline
from locklab.drawing.vocabulary import COLOURS, LABEL_WIDTH, THEMES
from tests.labkit.traces import TRACES

pytestmark = pytest.mark.slow

SVG = "{http://www.w3.org/2000/svg}"
MONO = {"code", "number"}


@pytest.fixture(params=sorted(TRACES))
def trace(request):
    return TRACES[request.param]()


def drawn(name, **settings):
    return ET.fromstring(timeline(TRACES[name](), **settings).svg)


def words(picture):
    return [text.text for text in picture.iter(f"{SVG}text")]


def with_class(picture, *classes):
    return [e for e in picture.iter() if set(classes) <= set(e.get("class", "").split())]


# -- Properties of every timeline ------------------------------------------------------------------


def test_the_svg_has_an_accessible_name_and_description(trace):
    picture = timeline(trace)
    root = ET.fromstring(picture.svg)
    named = {e.get("id"): e.text for e in root if e.get("id")}
    title, description = root.get("aria-labelledby").split()
    assert root.get("role") == "img"
    assert named[title] == picture.alt == repr(picture)
    steps = re.sub(r" \(this step [^)]+\)", "", named[description])
    assert trace.spoken.replace("\x01", "\\x01") == steps


def test_every_step_shows_its_label_and_command(trace):
    root = ET.fromstring(timeline(trace).svg)
    moves = [e.text for e in with_class(root, "move")]
    assert moves == [str(step.move) for step in trace.steps]
    hints = " ".join(e.text for e in root.iter(f"{SVG}title"))
    for step in trace.steps:
        if step.transition.command is not None:
            assert step.command.replace("\x01", "\\x01") in hints


def test_numbers_have_at_most_one_decimal(trace):
    body = timeline(trace).svg.split("</style>")[1].split("<text")[0]
    assert not re.search(r"\d\.\d\d", body)


def test_rendering_is_deterministic(trace):
    assert timeline(trace).svg == timeline(trace).svg


def test_labels_do_not_overlap(trace):
    for one, other in combinations(list(_boxes(ET.fromstring(timeline(trace).svg))), 2):
        apart = one[2] <= other[0] or other[2] <= one[0] or one[3] <= other[1] or other[3] <= one[1]
        assert apart, (one[4], other[4])


def _boxes(root):
    for text in root.iter(f"{SVG}text"):
        classes = set(text.get("class", "").split())
        size = 18 if "move" in classes else 15 if classes & {"name", "head"} else 13
        size = 11 if "small" in classes else 9 if "tiny" in classes else size
        width = len(text.text) * size * (0.602 if classes & MONO else 0.5)
        x, y = float(text.get("x")), float(text.get("y"))
        left = x - width * (0 if "start" in classes else 1 if "end" in classes else 0.5)
        yield left, y - size * 0.72, left + width, y + 1, text.text


def test_labels_stay_inside_the_viewbox(trace):
    root = ET.fromstring(timeline(trace).svg)
    _, _, width, height = map(float, root.get("viewBox").split())
    assert all(x1 >= 0 and x2 <= width and y2 <= height for x1, _, x2, y2, _ in _boxes(root))


# -- Symbols and labels ----------------------------------------------------------------------------


def lane_names(picture):
    lines = (e.text for e in with_class(picture, "code", "end") if float(e.get("x")) < LABEL_WIDTH)
    return "".join(lines).replace(" ", "")


def test_a_long_lane_name_keeps_its_end():
    names = lane_names(drawn("prefixed"))
    for end in ("lock:sales", "created:sales", "sales:current", "schedule-3f9a…"):
        assert end in names


def test_the_picture_is_the_same_in_any_redis_database():
    """Laravel keeps its cache in database 1."""

    def picture(database):
        def setup(lab):
            lab.redis.select(database)
            lab.redis.set("n", 5)

        def worker(me):
            me.redis.select(database)
            me.redis.set("lock", me.name, nx=True, ex=60)
            me.redis.set("n", me.redis.get("n"))
            me.redis.delete("lock")

        trace = replay(worker, "A A A A", workers="A", setup=setup)
        return words(ET.fromstring(timeline(trace).svg))

    assert "deletes the lock" in " ".join(picture(0))
    assert picture(1) == picture(0)


def test_a_lane_names_its_database_if_another_has_the_same_key():
    def worker(me):
        for database in (0, 1):
            me.redis.select(database)
            me.redis.set("n", 1)

    picture = ET.fromstring(timeline(replay(worker, "A A", workers="A")).svg)
    assert lane_names(picture) == "n" + "nindatabase1"


def test_an_overlap_is_outlined_and_labeled():
    root = drawn("overlap")
    assert len(with_class(root, "clash")) == 1
    assert "A and B overlap" in words(root)
    assert "A and B are both in the critical section." in words(root)


def test_an_overlap_of_three_workers_is_labeled():
    assert "A and B overlap" in words(drawn("three"))
    assert "A, B and C overlap" in words(drawn("three"))


def test_the_violating_step_is_highlighted():
    marked = with_class(drawn("overlap"), "move", "said")
    assert [e.text for e in marked] == ["B"]
    assert not with_class(drawn("partial"), "said")


def test_a_lease_bar_shows_its_holder_and_ttl():
    output = words(drawn("expiry"))
    assert "held by A · 100 ms · 1" in output
    assert {"expires", "deleted by A"} <= set(output)
    assert "held by A · no TTL · A" in words(drawn("crash"))
    assert with_class(drawn("expiry"), "hatch", "hA")


def test_a_row_shows_changes_and_rejected_writes():
    case = named("number-ignored")
    trace = replay(case.fixed, "A t B B A", setup=case.setup, partial=True)
    output = words(ET.fromstring(timeline(trace).svg))
    assert {"value B, fence 2", "rejected"} <= set(output)
    assert "if fence < 1" in output, "the condition is what the picture is about"


def test_a_rejected_write_is_hollow_with_a_cross():
    refused = [e for e in drawn("lost reply").iter(f"{SVG}g") if "(nil)" in e[0].text]
    circle, cross = refused[0][1:3]
    assert "open" in circle.get("class") and cross.tag == f"{SVG}path"


def test_an_accepted_write_is_filled_and_a_read_is_small_and_hollow():
    marks = {e[0].text: e[1] for e in drawn("overlap").iter(f"{SVG}g")}
    assert "full" in marks["SET lock A → OK"].get("class")
    read = marks["GET lock → (nil)"]
    assert "open" in read.get("class") and float(read.get("r")) < 8


def test_pauses_and_waits_are_labelled():
    output = words(drawn("token"))
    assert output.count("working or waiting") == 1 and output.count("paused") == 1
    assert with_class(drawn("token"), "wait", "wA")


def test_a_worker_that_has_not_started_is_not_shown_as_paused():
    assert words(drawn("expiry")).count("paused") == 1  # A's pause; B has not started yet


def test_each_fault_has_a_symbol():
    assert with_class(drawn("crash"), "crash") and "crashes before it" in words(drawn("crash"))
    assert with_class(drawn("lost reply"), "arrow") and "reply lost" in words(drawn("lost reply"))
    assert with_class(drawn("lost request"), "arrow") and "A~" in words(drawn("lost request"))
    assert with_class(drawn("lost request"), "open", "wait")


def test_values_are_shown_at_their_writes():
    assert "100 → 70" in words(drawn("long"))
    assert "70 → 70" in words(drawn("long"))  # the lost update is visible


def test_fencing_tokens_are_shown_where_issued_and_accepted():
    assert [e.text for e in with_class(drawn("token"), "number")] == ["token 33", "33"]


def test_the_time_is_labeled_only_where_it_advances():
    output = words(drawn("expiry"))
    assert output.count("0 s") == 1 and output.count("101 ms") == 1


def test_a_partial_trace_shows_the_pending_commands():
    assert {"next", "sets the lock"} <= set(words(drawn("partial")))
    assert "next" not in words(drawn("overlap"))
    assert words(drawn("nothing")).count("checks the lock") == 2


def test_a_long_schedule_wraps_into_rows():
    circles = [e for e in drawn("long", width=600).iter(f"{SVG}circle") if e.get("r") == "12"]
    assert len(circles) == 2 * 2  # two workers in two rows


def test_the_lock_key_is_configurable():
    trace = TRACES["overlap"]()
    assert "held by A · no TTL · A" not in words(ET.fromstring(timeline(trace, lock="nothing").svg))
    assert "(none) → A" in words(ET.fromstring(timeline(trace, lock="nothing").svg))


# -- Text, IDs and colours -------------------------------------------------------------------------


def test_everything_is_escaped():
    svg = timeline(TRACES["nasty"](), caption="<script>alert(1)</script>").svg
    assert "<script" not in svg and "<b>" not in svg and "<i>" not in svg and "\x01" not in svg
    assert "<script>alert(1)</script>" in words(ET.fromstring(svg))


def test_two_timelines_share_no_ids_or_css_rules():
    found = []
    for name in ("overlap", "crash"):
        svg = timeline(TRACES[name](), theme="live").svg
        found.append(set(re.findall(r' id="([^"]+)"', svg)))
        own = ET.fromstring(svg).get("id")
        rules = re.search(r"<style>(.*)</style>", svg)[1]
        for selectors in re.findall(r"([^{}]+)\{[^{}]*\}", rules):
            assert all(one.startswith(f"#{own} ") for one in selectors.split(","))
        assert set(re.findall(r"url\(#([^)]+)\)", svg)) <= found[-1]
    assert not found[0] & found[1]


def test_the_mimebundle_has_svg_and_a_one_line_summary():
    bundle = timeline(TRACES["overlap"]())._repr_mimebundle_(include=None, exclude=None)
    assert set(bundle) == {"image/svg+xml", "text/plain"}
    assert bundle["text/plain"] == (
        "timeline of schedule A B A B: invariant violated: A and B are both in the critical section"
    )
    assert repr(timeline(TRACES["lost request"]())).endswith("A~ B A: all workers have finished")


def test_the_live_theme_uses_jupyter_css_variables():
    assert "var(--jp-ui-font-color1" in timeline(TRACES["overlap"](), theme="live").svg
    assert "var(" not in timeline(TRACES["overlap"]()).svg


def test_the_card_theme_has_sufficient_contrast():
    card = THEMES["card"]
    assert _contrast(card["ink"], card["ground"]) >= 7
    assert _contrast(card["quiet"], card["ground"]) >= 4.5
    assert all(_contrast(worker, card["ground"]) >= 3 for worker in COLOURS)
    assert len(set(HATCHES)) == len(HATCHES) > len(COLOURS)


def _contrast(one, other):
    light, dark = sorted((_luminance(one), _luminance(other)), reverse=True)
    return (light + 0.05) / (dark + 0.05)


def _luminance(colour):
    channels = [int(colour[i : i + 2], 16) / 255 for i in (1, 3, 5)]
    linear = [c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4 for c in channels]
    return 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]


@pytest.mark.parametrize(
    ("content", "characters", "lines"),
    [
        ("SET lock 1 NX PX 100", 12, ["SET lock 1", "NX PX 100"]),
        ("GET stock:42", 8, ["GET", "stock:42"]),
        ("stock:42:lock", 8, ["stock:", "42:lock"]),
        ("abcdefghijklmnop", 10, ["abcdefgh", "ijklmnop"]),
        ("one two three four five six", 8, ["one two", "three", "four…"]),
        ("", 8, []),
    ],
)
def test_text_wraps_into_balanced_lines(content, characters, lines):
    assert wrap(content, characters * 10, 10, em=1.0) == tuple(lines)


def test_a_preexisting_lock_is_drawn_without_an_owner():
    """It gets no worker colour and no hatching, which would be unstyled and render black."""

    def taken(lab):
        lab.redis.set("lock", "somebody", px=100)

    trace = replay(lambda me: me.redis.get("lock"), "A", partial=True, setup=taken)
    svg = ET.fromstring(timeline(trace).svg)
    assert with_class(svg, "tint", "w") and not with_class(svg, "hatch")


def test_a_row_label_wraps_after_the_database_name():
    case = named("read-then-upgrade")
    trace = replay(case.buggy, "A A A A", setup=case.setup, partial=True)
    texts = words(ET.fromstring(timeline(trace).svg))
    assert texts[texts.index("bank.") + 1] == "account 1"


def test_the_legend_lists_only_symbols_that_occur():
    def legend(name):
        return [text.text for text in with_class(drawn(name), "legend")]

    assert legend("nothing") == []
    assert legend("partial") == ["read"]
    assert legend("crash") == ["write", "crash", "lock (holder · TTL · value)"]


def steps_under(box, root):
    left = float(box.get("x"))
    right = left + float(box.get("width"))
    moves = enumerate(with_class(root, "move"), 1)
    return [number for number, move in moves if left < float(move.get("x")) < right]


def test_a_pause_lasts_until_the_worker_runs_again():
    root = drawn("expiry")  # A A t B A
    (pause,) = with_class(root, "stall")
    assert steps_under(pause, root) == [3, 4]
    assert [text.text for text in with_class(root, "step")] == list("12345")
    assert len(with_class(drawn("expiry", width=300), "stall")) == 2, "it continues in row two"


def test_a_blocked_worker_is_waiting_until_its_reply_arrives():
    def produce(me):
        me.sleep(1)
        me.redis.rpush("jobs", "x")

    trace = replay({"A": lambda me: me.redis.blpop("jobs", 3), "B": produce}, "A t B")
    root = ET.fromstring(timeline(trace).svg)
    (wait,) = with_class(root, "stall", "wait", "wA")
    assert steps_under(wait, root) == [2]
    assert "(resumes)" in words(root) and "paused" not in words(root)


def test_sql_is_labelled_at_its_step_and_an_error_is_below_the_lanes():
    case = named("read-then-upgrade")
    trace = replay(case.buggy, case.counterexample, setup=case.setup, partial=True)
    texts = words(ET.fromstring(timeline(trace).svg))
    assert " ".join(texts).count("reads balance → ") == 2
    assert any("SQLITE_BUSY" in text for text in texts)


def test_a_command_that_is_too_long_for_its_column_is_listed_below_the_lanes():
    trace = replay(lambda me: me.redis.rpush("jobs", *range(1000, 1100)), "A", workers="A")
    texts = words(ET.fromstring(timeline(trace).svg))
    assert "…" in texts and texts[texts.index("step 1") + 1].startswith("RPUSH jobs 1000")


def test_thirteen_steps_of_three_workers_fit_in_one_row_on_a_laptop():
    def buy(me):
        me.redis.set("lock:credit", "locked", nx=True, ex=10)
        me.redis.set("credit", int(me.redis.get("credit") or 100) - 30)
        me.redis.delete("lock:credit")

    root = ET.fromstring(timeline(replay(buy, "A A A t B B A C C C C B B", workers="ABC")).svg)
    assert int(root.get("width")) <= 1000 and int(root.get("height")) <= 700
    assert words(root).count("step") == 1
    assert {"10 s", "held by A · 10 s · locked"} <= set(words(root))
