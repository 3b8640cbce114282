"""The course's recorded page of --play is what the checker makes of the example today."""

import json
import re
from unittest.mock import Mock

import pytest

from lockcourse.workbook import challenge
from locklab.command import explore
from tests.lockcourse.workbook import record_challenge
from tests.locklab.programs.test_laravel_guide import assert_is_the_report_of
from tests.php_stacks import caching_php

RECORDED = json.loads(challenge.RECORDING.read_text("utf-8"))
ADVICE = "Run: python -m tests.lockcourse.workbook.record_challenge"


def test_the_example_has_not_changed_since_the_recording():
    assert RECORDED["example"] == record_challenge.fingerprint(), ADVICE


def test_the_page_names_the_lock_as_the_code_does():
    strings = RECORDED["page"]["graph"]["strings"]
    assert {"voucher:XMAS", "releases the lock"} <= set(strings)
    assert [text for text in strings if "shop_cache" in text] == []


@pytest.mark.needs("current-php", "mysql", "virtual-time")
def test_the_checker_records_the_same_page_and_the_guides_report(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(record_challenge, "current_php", lambda: caching_php() / "php")
    monkeypatch.setattr(
        explore, "render_exploration", render := Mock(wraps=explore.render_exploration)
    )
    texts = record_challenge.record(tmp_path), challenge.RECORDING.read_text("utf-8")
    now, recorded = (json.loads(re.sub(r"MySQL [\d.]+", "MySQL", text)) for text in texts)
    assert now == recorded, ADVICE
    assert_is_the_report_of("lock", 1, capsys.readouterr().out)
    assert render.call_args.args[0].program_runs <= 40
