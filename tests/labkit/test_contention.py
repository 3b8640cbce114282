"""The contention sliders, and their static output in a saved notebook."""

import xml.etree.ElementTree as ET

import pytest

from labkit.contention import contend
from labkit.contention.sliders import contention_picture, contention_sliders
from locklab import LabkitError


def shown(widget):
    return widget.children[-1].value


def test_the_sliders_are_saved_as_text():
    sliders = contention_sliders(hold_ms=110)
    bundle = sliders._repr_mimebundle_()
    output = "contention sliders: arrivals_per_s 8, hold_ms 110, budget_ms 2000"
    assert bundle["text/plain"] == repr(sliders) == output
    assert "<svg" not in bundle["text/html"] and "Utilization: 88%." in bundle["text/html"]


def test_changing_the_retry_budget_updates_the_picture_and_summary():
    sliders = contention_sliders(hold_ms=110, budget_ms=0)
    assert "0.0 of 8 workers were waiting" in shown(sliders)
    sliders.sliders["budget_ms"].value = 10_000
    assert "6.0 of 8 workers were waiting" in shown(sliders) and "<svg" in shown(sliders)
    assert sliders.run == contend(hold_ms=110, budget_ms=10_000)


def test_settings_without_a_slider_reach_the_simulation():
    assert contention_sliders(workers=3, hold_ms=110).run == contend(workers=3, hold_ms=110)


def test_a_large_preset_widens_the_slider_and_an_invalid_one_is_rejected():
    sliders = contention_sliders(budget_ms=60_000).sliders
    assert sliders["budget_ms"].value == sliders["budget_ms"].max == 60_000
    with pytest.raises(LabkitError, match="retry budget must be a number from 0 to 600,000 ms"):
        contention_sliders(budget_ms=-5)


@pytest.mark.parametrize("workers", [1, 8, 40])
def test_the_picture_is_labelled_described_and_within_its_viewbox(workers):
    found = contend(hold_ms=110, budget_ms=10_000, workers=workers)
    picture = contention_picture(found)
    root = ET.fromstring(picture.svg)
    words = ["".join(node.itertext()) for node in root.iter() if node.tag.endswith("}text")]
    assert {f"{workers} workers", "working", "waiting to retry", "60 s"} <= set(words)
    assert str(found) in "".join(root.itertext()), "as its description, for a screen reader"
    right, bottom = map(float, root.get("viewBox").split()[2:])
    assert all(0 <= float(node.get("x", 0)) <= right for node in root.iter())
    assert all(0 <= float(node.get("y", 0)) <= bottom for node in root.iter())
