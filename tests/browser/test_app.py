"""`locklab decide --page` (also `lab.py app`) serves the checklist on localhost."""

import re
import subprocess
import sys

import pytest

from tests.project.source import ROOT

pytestmark = pytest.mark.browser


def test_the_checklist_is_served_as_a_standalone_page(browser, monkeypatch):
    monkeypatch.delenv("DISPLAY", raising=False)
    monkeypatch.delenv("WAYLAND_DISPLAY", raising=False)
    command = [sys.executable, "-u", "-m", "labkit", "decide", "--page"]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as process:
        try:
            address = re.search(r"http://127\.0\.0\.1:\d+/", process.stdout.readline())[0]
            with browser.new_page() as page:
                page.goto(f"{address}#name=Tickets&shape=guard")
                page.get_by_text("Tickets", exact=True).wait_for()
                assert page.goto(f"{address}other").status == 404
        finally:
            process.terminate()
