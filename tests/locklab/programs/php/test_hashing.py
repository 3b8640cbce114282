"""Memoized password hashes behave as PHP's own, and are not computed again."""

import json
import os
import subprocess

import pytest

from locklab.programs import laravel
from locklab.programs.laravel.hooks import hook_environment

pytestmark = pytest.mark.needs("php")

PRELUDE = f"""namespace Illuminate\\Hashing;
require '{laravel.__path__[0]}/hashing.php';
error_reporting(E_ALL & ~E_DEPRECATED);
function attempt($function, $arguments) {{
    try {{ return $function(...$arguments); }} catch (\\Error $e) {{ return $e->getMessage(); }}
}}
"""
HASH = "$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"  # of "secret"


@pytest.fixture
def evaluate(tmp_path):
    def run(expression):
        command = ["php", "-r", f"{PRELUDE} echo json_encode({expression});"]
        environment = os.environ | hook_environment(tmp_path)
        return json.loads(subprocess.check_output(command, env=environment))

    return run


def both(function, calls):
    """An expression for the results of our function and of PHP's, for these argument lists."""
    each = f"array_map(fn ($call) => attempt($name, $call), [{calls}])"
    return f"array_map(fn ($name) => {each}, [__NAMESPACE__ . '\\{function}', '{function}'])"


def test_verifying_gives_the_same_results_in_every_run(evaluate):
    calls = f"""['secret', '{HASH}'], ['wrong', '{HASH}'], ['secret', '{HASH[:-2]}'],
        ['secre', 't{HASH}'], ['', ''], [null, '{HASH}'], ['secret', []], [7, crypt('7', 'ab')]"""
    for _ in range(2):
        ours, real = evaluate(both("password_verify", calls))
        assert ours == real and ours[:2] == [True, False]


def test_hashing_keeps_the_cost_and_the_errors(evaluate):
    calls = """['a', '2y', ['cost' => 5]], ['a', '2y', ['cost' => '6']], ['a', '2y', ['cost' => 3]],
        ['a', '2y', ['cost' => 32]], ['a', 'md5', ['cost' => 5]], [[], '2y', ['cost' => 5]],
        ["a\\0b", '2y', ['cost' => 5]], [7, '2y', ['cost' => 5]], [null, '2y', ['cost' => 5]],
        ['a', 'argon2id', ['cost' => 5, 'time_cost' => 1, 'memory_cost' => 64]]"""
    ours, real = (
        [(text[:7], len(text)) if text.startswith("$") else text for text in results]
        for results in evaluate(both("password_hash", calls))
    )
    assert ours == real and ours[:2] == [("$2y$05$", 60), ("$2y$06$", 60)]


def test_each_hash_is_valid_and_has_its_own_salt(evaluate):
    make = "password_hash('secret', PASSWORD_BCRYPT, ['cost' => 5])"
    first, second = evaluate(f"[{make}, {make}]")
    assert first != second
    assert evaluate(f"\\password_verify('secret', '{first}')") is True


def test_a_later_run_uses_an_entry_only_if_it_is_complete(evaluate, tmp_path):
    verify, cache = f"password_verify('secret', '{HASH}')", tmp_path / "locklab-hashes"
    assert evaluate(verify) is True
    unfinished = cache.read_text().removesuffix("1;")
    cache.write_text(f"{unfinished};")
    assert evaluate(verify) is False
    cache.write_text(unfinished)
    assert evaluate(verify) is True
