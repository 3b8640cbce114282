"""A driver that is first imported in virtual time gets the real date classes and does not warn."""

import subprocess
import sys

import pytest

FIRST_USE = """
from locklab import replay
from locklab.stores import postgres

def setup(lab):
    lab.shared.db = postgres("CREATE TABLE day (at DATE)")

replay(lambda me: me.shared.db.execute("SELECT 1"), "A", workers="A", setup=setup)
"""


@pytest.mark.slow
@pytest.mark.needs("postgresql")
def test_the_first_use_of_postgresql_emits_no_warning():
    ran = subprocess.run(
        [sys.executable, "-W", "error", "-c", FIRST_USE], capture_output=True, text=True
    )
    assert (ran.returncode, ran.stderr) == (0, "")
