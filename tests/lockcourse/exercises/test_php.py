"""How a PHP answer is found and run, and how its errors are reported."""

import pytest

from lockcourse.exercises import php, php_feedback
from lockcourse.exercises.marking import Criterion, Mark, mark_fix
from locklab import simulate


def counts_to_two(lab):
    """Both increments count."""
    return None if lab.redis.get("n") == "2" else "an increment was lost"


def grade(answer):
    def race(increment):
        criterion = Criterion("There is a race.", {"check": counts_to_two, "pauses": 0})
        return mark_fix(increment("n"), [criterion], "Correct.")

    return php.grade_function(answer, race, "increment", php.REDIS)


def source(body):
    return f"<?php namespace App;\nfunction increment(\\Redis $redis, string $key) {{\n{body}\n}}"


def test_a_misspelled_path_gets_a_suggestion(tmp_path):
    (tmp_path / "02-lock.php").touch()
    assert f'Did you mean "{tmp_path}/02-lock.php"' in grade(tmp_path / "02-lok.php").sentence


@pytest.mark.parametrize("answer", [None, "answer.py"])
def test_something_other_than_an_answer_is_explained(answer):
    assert "Pass a Python function" in grade(answer).sentence


def test_missing_php_is_named_with_its_command(monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert grade("<?php").sentence == php_feedback.missing_php()


@pytest.mark.needs("php")
def test_a_missing_extension_is_named_with_its_command(monkeypatch, tmp_path):
    (tmp_path / "php").write_text(f'#!/bin/sh\nexec {php.shutil.which("php")} -n "$@"\n')
    (tmp_path / "php").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    assert grade(source("")).sentence == php_feedback.missing_extension("redis")


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("body", "sentence", "listing"),
    [
        ("return 1 1;", "syntax error", "answer.php:3  return 1 1;"),
        ("}\nfunction increment() {", "Cannot redeclare", "answer.php:4"),
        ("throw new \\LogicException('no');", "raised LogicException: no", "answer.php:3  throw"),
        ("throw new Exception;", "write \\Exception", "answer.php:3"),
        ("var_dump($key); die;", "exit or die", 'string(1) "n"'),
    ],
)
def test_an_error_shows_its_line_and_the_output(body, sentence, listing):
    mark = grade(source(body))
    assert not mark.solved
    assert sentence in mark.sentence
    assert listing in mark.source


@pytest.mark.needs("php")
def test_a_counterexample_shows_each_steps_line_and_each_workers_output():
    mark = grade(source('$n = (int) $redis->get($key);\necho "n=$n";\n$redis->set($key, $n + 1);'))
    assert "an increment was lost" in mark.sentence
    assert "1  A  answer.php:3  $n = (int) $redis->get($key);" in mark.source
    assert "B  answer.php:5  $redis->set($key, $n + 1);" in mark.source
    assert "Worker B printed:\n  n=0" in mark.source


@pytest.mark.needs("php")
def test_state_outside_the_simulation_prevents_a_pass(tmp_path):
    mark = grade(source(f"flock(fopen('{tmp_path}/lock', 'c'), LOCK_SH); $redis->incr($key);"))
    assert not mark.solved
    assert f"{tmp_path}/lock" in mark.sentence


@pytest.mark.needs("php")
def test_a_late_worker_gets_its_arguments_and_returns_its_result():
    def run(answer):
        worker = answer.function("same", php.REDIS)({"a": [1, 2.0, None, "{é}"]}, delay_s=60)
        return Mark(True, str(simulate({"A": worker}).steps[-1].notes), None)

    mark = php.grade_php("function same($redis, $value) { $redis->incr('n'); return $value; }", run)
    assert "{'a': [1, 2.0, None, '{é}']}" in mark.sentence
