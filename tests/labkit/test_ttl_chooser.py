"""The TTL slider, its folded form, and their static output in a saved notebook."""

import re
import xml.etree.ElementTree as ET
from base64 import b64decode
from datetime import datetime

import pytest

import labkit
from labkit.ttl import example_durations


@pytest.fixture
def chooser():
    return labkit.ttl_chooser(recover_ms=5000)


def form(chooser):
    return chooser.children[1].children[0].children


def shown(chooser):
    return form(chooser)[-1].value


def test_the_saved_output_has_the_histogram_and_the_recommendation(chooser):
    bundle = chooser._repr_mimebundle_()
    assert bundle["text/plain"].startswith("TTL chooser: Recommended: TTL 5,000 ms, renewed")
    picture = ET.fromstring(b64decode(re.search('base64,(.*?)"', bundle["text/html"])[1]))
    assert "recommended: 5 s, with renewal" in picture.itertext()
    assert 'alt="Histogram of 2,000 runs' in bundle["text/html"]


def test_the_slider_trades_expired_leases_for_the_wait_after_a_crash(chooser):
    plot, fold = chooser.children
    assert fold.selected_index is None
    plot.slider.value = 500
    too_slow = sum(ms > 500 * 0.99 - 15 for ms in example_durations().ordered)
    assert f"about {10 * too_slow:,} a day" in plot.costs.value
    assert "up to 500 ms</b>, within the limit" in plot.costs.value
    assert ">TTL 500 ms<" in plot.picture.value
    plot.slider.value = 8000
    assert "none in the 2,000 measured runs</b>, but up to 30 a day" in plot.costs.value
    assert "up to 8 s</b>, more than the limit of 5 s" in plot.costs.value


@pytest.mark.parametrize(
    ("arguments", "recommended"),
    [
        ({"recover_ms": 1000}, "1 s, with renewal"),
        ({"text": "1 2 3 2 1", "unit": "ms"}, "5 s, without renewal"),
        ({"text": "30 31 30 32 45", "unit": "min", "recover_ms": 100}, "100 ms, with renewal"),
        ({"text": "300 300 300 300 300", "final_write_p99_ms": 2000}, "5 s, without renewal"),
    ],
)
def test_both_ends_of_the_slider_work_for_unusual_data(arguments, recommended):
    plot = labkit.ttl_chooser(**arguments).children[0]
    plot.slider.index = 0
    assert "too early: about" in plot.costs.value or "none in the 5" in plot.costs.value
    plot.slider.index = len(plot.slider.options) - 1
    assert "none in the" in plot.costs.value and "more than the limit" in plot.costs.value
    assert recommended in plot.picture.value


def test_invalid_input_is_kept_and_valid_input_updates_the_result(chooser):
    text, recover = chooser.controls["text"], chooser.controls["recover_ms"]
    text.value = "300 280 <soon>"
    assert text.value == "300 280 <soon>"
    assert "&lt;soon&gt;" in shown(chooser) and "last valid input" in shown(chooser)
    text.value = "300 280 310 290 305"
    assert "Invalid input" not in shown(chooser) and "5 durations" in shown(chooser)
    recover.value = "100"
    assert "renewed every 33 ms" in shown(chooser)
    chooser.controls["harm"].value = False
    assert "Only waste" not in shown(chooser) and "No TTL rules out" not in shown(chooser)


def test_a_file_is_loaded(chooser):
    upload = form(chooser)[1]
    content = memoryview(b"job,took_s\na,0.3\nb,0.4\nc,0.5\nd,0.6\ne,0.7")
    upload.value = (
        {
            "name": "runs.csv",
            "type": "text/csv",
            "size": 1,
            "content": content,
            "last_modified": datetime(2026, 1, 1),
        },
    )
    assert "5 durations from 300 to 700 ms (column took_s of runs.csv)" in shown(chooser)
    assert "Histogram of 5 runs" in chooser.children[0].picture.value


def test_invalid_initial_input_is_reported():
    widget = labkit.ttl_chooser(text="soon")
    assert repr(widget).startswith('TTL chooser: Line 1, "soon"')
    assert "Invalid input." in shown(widget)
    assert widget.children[1].selected_index == 0


def test_work_that_cannot_renew_gets_timeouts_if_the_ttl_is_tight(chooser):
    chooser.controls["can_renew"].value = False
    assert chooser.chooser.choice.renew_every_ms is None
    assert "TTL 5,000 ms, with timeouts" in shown(chooser)
    assert "renew the lease" not in shown(chooser).lower()
    chooser.controls["recover_ms"].value = "60000"
    assert "TTL 60,000 ms, without renewal" in shown(chooser)
