"""A worker's local time is UTC on every system, like the database's `NOW()`."""

import os
import subprocess
import sys

import pytest

from tests.requirements import ROOT

SCRIPT = """
import datetime, time
from locklab import simulate

def worker(me):
    now = datetime.datetime.now()
    return now == datetime.datetime.now(datetime.UTC).replace(tzinfo=None)

before = time.localtime(0).tm_hour
print(before, simulate(worker, workers="A").pending["A"].value, time.localtime(0).tm_hour)
"""


@pytest.mark.slow
def test_a_worker_runs_in_utc_and_the_machines_zone_comes_back():
    environment = os.environ | {"TZ": "JST-9"}  # Windows understands this form too.
    output = subprocess.check_output([sys.executable, "-c", SCRIPT], cwd=ROOT, env=environment)
    assert output.split() == [b"9", b"True", b"9"]
