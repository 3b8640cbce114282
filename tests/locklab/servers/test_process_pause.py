"""A real process is paused until its lease expires, and then attempts a stale write."""

import signal

import pytest

from locklab import LabkitError
from locklab.servers import late_write
from locklab.servers.launcher import available, running


@pytest.fixture(scope="module")
def server():
    if not available():
        pytest.skip("Redis or Valkey: no server")
    if not hasattr(signal, "SIGSTOP"):
        pytest.skip("stopping a process: no SIGSTOP on this system")
    with running() as server:
        yield server


@pytest.mark.slow(portable=True)
@pytest.mark.server
@pytest.mark.parametrize(
    ("checked", "answer", "value"), [(False, "accepted", "A"), (True, "rejected", "B")]
)
def test_a_checked_fencing_token_rejects_the_stale_write(server, checked, answer, value):
    found = late_write(server, checked=checked)
    assert found.lines == (
        "A acquires the lock: fencing token 1",
        "A is stopped (SIGSTOP). Its lease of 300 ms expires.",
        "B acquires the lock: fencing token 2",
        "B writes: accepted",
        f"A resumes (SIGCONT) and writes: {answer}",
    )
    assert found.value == value


def test_missing_sigstop_is_reported(monkeypatch):
    monkeypatch.delattr(signal, "SIGSTOP", raising=False)
    with pytest.raises(LabkitError, match="requires Linux or macOS"):
        late_write(None, checked=True)
