"""The limit on a worker's output."""

import signal
import subprocess
import sys
import tracemalloc

import pytest

from locklab import explore, process
from locklab.engine.runtime import time_limit
from locklab.programs import action, markers, program_run
from locklab.programs.capture import MAX_BYTES, Capture, OutputLimiter, line_batches
from locklab.programs.determinism import random_values
from tests.locklab.programs.python_program import command, search

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "code",
    [
        "while True: sys.stderr.write('x' * 1_000_000); incr()",
        "while True: print('\\n' * 1000)",
    ],
)
def test_too_much_output_stops_the_search_with_a_short_message(code):
    reason = search(code).undecided
    assert "printed more than 16 MB in one run" in reason
    assert len(reason) < 20_000


def test_output_below_the_limit_is_accepted():
    assert search("print(('x' * 200 + '\\n') * 10_000)").verdict == "holds within bounds"


def test_ordinary_output_is_not_parsed_line_by_line(monkeypatch):
    parsed = []
    monkeypatch.setattr(
        program_run, "strip_terminal_codes", lambda line: parsed.append(line) or line
    )
    assert search("print('x\\n' * 300_000)").verdict == "holds within bounds"
    assert 0 < len(parsed) < 30_000


def test_short_lines_take_little_more_memory_than_their_bytes():
    size = 1_000_000
    search("")  # imports do not count
    tracemalloc.start()
    try:
        result = search(f"print('ab\\n' * {size // 3})")
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert result.verdict == "holds within bounds"
    assert peak < 8 * size


@pytest.mark.parametrize(
    ("module", "function"),
    [
        (program_run, "may_be_event"),
        (markers, "_parse_event"),
        (action, "_canonical_text"),
        (random_values, "split_parts"),
    ],
)
def test_the_time_limit_interrupts_each_stage_of_parsing(monkeypatch, module, function):
    """The clock passes the limit when the stage has processed 100 of the 20,000 lines."""
    original, calls = getattr(module, function), []
    monkeypatch.setattr(module, function, lambda *args: calls.append(1) or original(*args))
    monkeypatch.setattr(time_limit, "_clock", lambda: 31 if len(calls) > 100 else 0)
    worker = process(command("print('labkit: effect paid\\n' * 20_000)"), real_time=True)
    result = explore(worker, check=lambda lab: None, workers="A", pauses=0, seconds_max=30)
    assert result.verdict == "gave up"
    assert 100 < len(calls) < 10_000


@pytest.mark.parametrize("separator", ["\n", "\r\n", "\r", "\u2028"])
def test_batches_never_split_or_drop_a_line(separator):
    lines = ["x" * 100_000, *map(str, range(50_000))]
    batches = list(line_batches(separator.join(lines)))
    assert len(batches) > 2
    assert [line for batch in batches for line in batch] == lines


def test_a_run_is_killed_even_if_its_output_is_never_read(tmp_path):
    capture, limiter = Capture(tmp_path / "output"), OutputLimiter()
    command = [sys.executable, "-c", f"print('x' * {MAX_BYTES}, flush=True); input()"]
    child = subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=capture.fd, start_new_session=True
    )
    with limiter, child:
        limiter.add(capture, child.pid)
        assert child.wait() == -signal.SIGKILL
    capture.close()
