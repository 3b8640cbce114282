"""The course's recorded page of --play is what the checker makes of the example today."""

import json
import re

import pytest

from lockcourse.workbook import challenge
from tests.lockcourse.workbook import record_challenge

RECORDED = json.loads(challenge.RECORDING.read_text("utf-8"))
ADVICE = "Run: python -m tests.lockcourse.workbook.record_challenge"


def test_the_example_has_not_changed_since_the_recording():
    assert RECORDED["example"] == record_challenge.fingerprint(), ADVICE


def test_the_page_names_the_lock_as_the_code_does():
    strings = RECORDED["page"]["graph"]["strings"]
    assert {"voucher:XMAS", "releases the lock"} <= set(strings)
    assert [text for text in strings if "shop_cache" in text] == []


@pytest.mark.needs("current-php", "mysql", "virtual-time")
def test_the_checker_records_the_same_page(tmp_path):
    texts = record_challenge.record(tmp_path), challenge.RECORDING.read_text("utf-8")
    now, recorded = (json.loads(re.sub(r"MySQL [\d.]+", "MySQL", text)) for text in texts)
    assert now == recorded, ADVICE
