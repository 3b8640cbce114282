"""How a PHP answer is found and run, and how its errors are reported."""

import html

import pytest

from lockcourse.exercises import ch01, php, php_feedback
from lockcourse.exercises.marking import Criterion, Mark, mark_fix
from lockcourse.exercises.php_worker import RunLog
from locklab import simulate
from tests.requirements import linux_only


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


HIDDEN = "try {\n$redis->incr($key, []);\n} catch (\\Throwable) {}"
LUA = '$lua = \'\nif redis.call("INCR", KEYS[1]) > "0" then\nend\';\n$redis->eval($lua, [$key], 1);'


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("body", "sentence", "listing"),
    [
        ("return 1 1;", "syntax error", "answer.php:3  return 1 1;"),
        ("$n = 1\n\n// Why?\nreturn $n;", "line 3 lacks a semicolon", "answer.php:3  $n = 1\n"),
        ("if ($key) {", "Unclosed '{' on line 2", "answer.php:2  function"),
        ("$redis->incr(key);", "Did you mean $key?", "answer.php:3"),
        ("$redis->incr($keys);", "PHP warned: Undefined variable $keys.", "answer.php:3"),
        ("}\nfunction increment() {", "Cannot redeclare", "answer.php:4"),
        ("throw new \\LogicException('no');", "raised LogicException: no", "answer.php:3  throw"),
        ("throw new Exception;", "write \\Exception", "answer.php:3"),
        ("var_dump($key); die;", "exit or die", 'string(1) "n"'),
        ("\\Cache::lock($key);", "not loaded in the exercises. Use $redis,", "answer.php:3"),
        ("\\Redis::incr($key);", "Laravel is not loaded", "answer.php:3"),
        ("Order::find(1);", "Laravel is not loaded", "answer.php:3"),
        ("\u00a0\u00a0$n = 1;", "Line 3 contains a non-breaking", "answer.php:3"),
        ("$redis->incr(\u2018n\u2019);", "a curly quote", "answer.php:3"),
        (LUA, "tonumber()", "answer.php:4  if redis.call"),
        (HIDDEN, "catches and hides this TypeError", "answer.php:4  $redis->incr"),
    ],
)
def test_an_error_shows_its_line_and_the_output(body, sentence, listing):
    mark = grade(source(body))
    assert not mark.solved
    assert sentence in mark.sentence
    assert listing in mark.excerpt + mark.output
    assert "Failing schedule" not in mark.sentence and "<python>" not in repr(mark)


@pytest.mark.needs("php")
def test_an_error_that_a_catch_block_hides_is_not_called_a_race():
    mark = grade(source(f"$redis->get($key); {HIDDEN}"))
    assert not mark.solved
    assert "catches and hides this TypeError" in mark.sentence
    assert "Failing schedule" not in mark.sentence and "<python>" not in repr(mark)
    assert "answer.php:4" in mark.excerpt


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (source("").removeprefix("<?php").encode(), "must start with <?php"),
        (source("").replace("<?php", "<?").encode(), "must start with <?php"),
        (source("").encode("utf-16"), "UTF-16"),
        (source("").encode("utf-16-be"), "UTF-16"),
        (source("").encode("utf-8-sig"), "byte order mark"),
        (b"\n" + source("").encode(), "Delete everything before <?php"),
    ],
    ids=["no tag", "short tag", "UTF-16", "UTF-16 without a BOM", "BOM", "blank line"],
)
def test_a_badly_saved_file_is_explained(tmp_path, content, cause):
    (tmp_path / "answer.php").write_bytes(content)
    assert cause in grade(tmp_path / "answer.php").sentence


@pytest.mark.needs("php")
def test_an_unusual_file_name_is_still_a_path(tmp_path):
    path = tmp_path / "{a;b}.PHP"
    path.write_text(source("$redis->incr($key);"))
    assert grade(str(path)).solved


@pytest.mark.needs("php")
def test_a_counterexample_shows_each_line_once_and_each_workers_output():
    mark = grade(source('$n = (int) $redis->get($key);\necho "n=$n";\n$redis->set($key, $n + 1);'))
    assert "an increment was lost" in mark.sentence
    assert " ".join(mark.source.split()) == (
        "answer.php:3 $n = (int) $redis->get($key); ↳ step 1 (A), step 2 (B) "
        "answer.php:5 $redis->set($key, $n + 1); ↳ step 3 (B), step 4 (A)"
    )
    assert "Worker B printed:\n  n=0" in mark.output


def spend(body):
    code = f"function spendCredit($db, $id, $price) {{\n{body}\nreturn false; }}"
    return ch01.spend_credit(code, database="mysql")


@pytest.mark.needs("php", "mysql")
@pytest.mark.parametrize(
    ("body", "start", "blames_sql"),
    [
        ("$db->exec('SELECT 1')", "PHP cannot run your code: syntax error", False),
        (
            "$db->exec('UPDATE customers SET credit = 0 WERE id = 1');",
            "The database rejected",
            True,
        ),
        ("try { $db->query('SELECT * FROM client'); } catch (Exception) {}", "The database", False),
        ("$db->query('SELECT * FROM client');", "The database rejected", False),
        ("$q = $db->prepare('SELECT 1'); $q->rowCount();", "Your code prepares a", False),
        ("$q = $db->prepare('SELECT 1');\n$q->execute();", "Your function fails", False),
        ("$db->prepare('SELECT 1')->execute();", "Your function fails", False),
    ],
)
def test_only_a_failed_statement_is_blamed_on_sql(body, start, blames_sql):
    mark = spend(body)
    assert mark.sentence.startswith(start)
    assert ("dialect" in mark.sentence) == blames_sql
    assert ("answer.php:2" in mark.excerpt) == (start != "Your function fails")


def test_feedback_spells_constants_as_php_does(tmp_path):
    mark = Mark(False, "None of them returned None or 'True'. Return True or False.")
    (tmp_path / "answer.php").touch()
    explained = php_feedback.explained(mark, tmp_path / "answer.php", RunLog())
    assert explained.sentence == "None of them returned null or 'True'. Return true or false."


@pytest.mark.needs("php")
@linux_only("observing a program's files")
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


@pytest.mark.needs("php")
@pytest.mark.parametrize("body", ["$redis->incr($key);", "$redis->set($key, 1);", "return 1 1;"])
def test_a_verdict_shows_the_file_as_it_was_graded(tmp_path, body):
    path, code = tmp_path / "answer.php", source(f"{body} // </pre><b>R&D")
    path.write_text(code)
    mark = grade(path)
    path.write_text("<?php // A later edit.")
    verdict, listing = mark._repr_html_().split("The PHP that was graded")
    assert "solved" in verdict.lower()
    assert "<b>" not in listing and code in html.unescape(listing)


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    "body",
    [
        "static $depth = 0; if ($depth++ < 2_000_000) increment($redis, $key);",
        "$redis->get($key); for ($i = 0; $i < 200_000; $i++) $rows[] = str_repeat($key, 1_000);",
    ],
    ids=["recursion", "loop"],
)
def test_an_answer_cannot_take_all_the_memory(body):
    """Both answers stop by themselves, so that a missing limit does not harm the machine."""
    mark = grade(source(body))
    assert mark.sentence.startswith("Your code was stopped because it used more than 128 MB")
    assert "answer.php:3" in mark.excerpt and not mark.output


@pytest.mark.needs("php")
def test_recursion_that_overflows_the_native_stack_is_explained():
    sentence = grade(source("array_map(fn () => increment($redis, $key), [1]);")).sentence
    assert "calls itself" in sentence or "Infinite recursion?" in sentence  # from PHP 8.3
