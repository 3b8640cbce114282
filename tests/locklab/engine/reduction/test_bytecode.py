"""The bytecode optimizations never change a result, and an unknown Python runs without them."""

import dis
import time

import pytest

from locklab import explore, mutual_exclusion
from locklab.engine.reduction import bytecode, clock_reads
from tests.locklab.engine.markers import needs_bytecode_analysis


def disable_analysis(monkeypatch):
    """Make this interpreter too new, and fail if any analysis is still consulted."""

    def forbidden(*arguments):
        pytest.fail("bytecode was analyzed on an unsupported Python")

    monkeypatch.setattr(bytecode, "NEWEST_SUPPORTED", (3, 10))
    monkeypatch.setattr(bytecode.Bytecode, "of", forbidden)
    monkeypatch.setattr(clock_reads, "classify_use", forbidden)


def polling_worker(me):
    deadline = time.monotonic() + 0.1
    while not me.redis.set("lock", me.name, nx=True, px=100):
        if time.monotonic() > deadline:
            return
        me.sleep(0.06)
    with me.critical_section():
        me.redis.incr("counter")
    me.redis.delete("lock")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pauses", "faults"),
    [
        (0, ""),
        (1, ""),
        (0, "!"),
        (1, "?"),
    ],
)
def test_an_unknown_python_gives_the_same_result(monkeypatch, pauses, faults):
    def outcome():
        result = explore(
            polling_worker, check=mutual_exclusion, pauses=pauses, faults=faults, reductions="on"
        )
        assert bool(result.violating) == bool(pauses)
        return result.verdict, result.schedules, result.violating, str(result.counterexample)

    optimized = outcome()
    disable_analysis(monkeypatch)
    assert outcome() == optimized


def test_an_unknown_python_still_isolates_global_variables(monkeypatch):
    def worker(me):
        global total
        total = int(me.redis.get("x") or 0)
        me.redis.get("y")
        return total

    def saw_the_write(lab):
        return "A saw B's write" if lab.returned["A"] == 1 else None

    disable_analysis(monkeypatch)
    result = explore({"A": worker, "B": lambda me: me.redis.set("x", 1)}, check=saw_the_write)
    assert (result.schedules, result.violating) == (3, 1)


@needs_bytecode_analysis
def test_every_instruction_on_local_variables_is_known():
    """An unrecognized load would let a clock reading escape the analysis."""
    template = next(dis.get_instructions(lambda: None))
    names = {
        name
        for opname, opcode in dis.opmap.items()
        if "_FAST" in opname and opcode < 256  # the others are the compiler's pseudo-instructions
        for name, _ in bytecode.normalize(template._replace(opname=opname, argval=("a", "b")))
    }
    loads = {"LOAD_FAST", "LOAD_FAST_CHECK", "LOAD_FAST_AND_CLEAR"}
    assert names <= {*loads, "STORE_FAST", "DELETE_FAST"}
