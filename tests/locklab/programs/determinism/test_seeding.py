"""Seeded randomness, and the values that still differ between runs."""

import pytest

from locklab import explore, process, replay
from locklab.programs.determinism.random_values import RANDOM, Difference, ValueMap, differences
from locklab.programs.isolation import seccomp
from tests.locklab.programs.python_program import command, search

needs_seccomp = pytest.mark.skipif(bool(seccomp.unavailable()), reason="needs seccomp")

LOTTERY = r"""
for _ in range(8):
    if os.urandom(1)[0] % 2:
        incr()
redis.sendall(b"*2\r\n$4\r\nINCR\r\n$32\r\n%s\r\n" % os.urandom(16).hex().encode())
redis.recv(100)
"""


@pytest.mark.slow
@needs_seccomp
def test_random_values_depend_only_on_the_seed_and_the_worker():
    def draws(seed):
        code = "print('labkit: returned', int.from_bytes(os.urandom(2)))"
        ended = replay(process(command(code), real_time=True, seed=seed), "A B").pending
        return [ended[name].value for name in "AB"]

    first = draws(0)
    assert first == draws(0)
    assert len({*first, *draws(1)}) == 4


@needs_seccomp
def test_a_token_is_recognized_after_random_choices():
    worker = process(command(LOTTERY), real_time=True)
    result = explore(worker, check=lambda lab: "show the trace", workers="A", pauses=0)
    assert result.counterexample.trace.steps[-1].command == "INCR token-A-1"


@needs_seccomp
def test_the_report_suggests_another_seed():
    assert "other random values (seed=8)." in str(search("os.urandom(1)", seed=7))


@pytest.mark.parametrize(
    ("prefix", "length"),
    [(b"$2y$10$", 53), (b"$P$", 31), (b"$argon2id$v=19$m=65536,t=4,p=1$c2FsdHNhbHQ$", 43)],
)
def test_a_password_hash_is_one_value(prefix, length):
    separator = b"+" if b"argon" in prefix else b"."
    hashes = [prefix + (start + separator).ljust(length, b"x") for start in (b"ab", b"cde")]
    first, second = (((b"VALUES ('%s', 1)" % value,),) for value in hashes)
    assert list(differences(first, second)) == [Difference(RANDOM, *hashes)]


def test_a_short_process_id_in_sql_is_mapped_in_both_directions():
    known = {}
    ValueMap(known, "A", 5000)
    run, sql = ValueMap(known, "A", 5001), b"VALUES ('web:%d')"
    found = list(differences(((sql % 5001,),), ((sql % 5002,),), (b"5001", b"5002")))
    assert run.choose_canonical(found[0], 1, 0) == sql % 5000
    run.bind_process_id(found, ((b"'web:5001'",),))
    assert run.translate_reply(b"+web:5000\r\n") == b"+web:5001\r\n"
