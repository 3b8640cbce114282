"""The charts of earlier editions of chapter 06, under their released names."""

import pytest

from labkit.contention import lost_requests_chart
from labkit.contention.chart import contention_chart


@pytest.mark.slow(portable=True)
def test_a_shorter_hold_time_loses_fewer_requests():
    _, fail_fast, retry, _ = repr(lost_requests_chart([20, 110], ttl_ms=10_000)).splitlines()
    assert fail_fast.split()[-2:] == ["14%", "47%"]
    assert retry.split()[-2:] == ["0%", "29%"]


@pytest.mark.slow(portable=True)
def test_the_chart_has_a_text_table_that_marks_unbounded_waits():
    chart = contention_chart([50, 150, 300], arrivals_per_s=4)
    header, short, _, long = repr(chart).splitlines()
    assert chart.png.startswith(b"\x89PNG")
    assert header.split("  ")[0] == "hold time" and "M/G/1 mean" in header
    assert short.split()[:3] == ["50", "ms", "20%"] and "12 ms" in short
    assert "unbounded" in long and int(long.split()[-1]) > 50
