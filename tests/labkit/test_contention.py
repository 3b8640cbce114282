"""The picture of a contended lock."""

import xml.etree.ElementTree as ET

import pytest

from labkit import contention_picture
from labkit.contention import contend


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
