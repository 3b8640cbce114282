"""`locklab decide PATTERN --framework NAME --database NAME`, with standard input closed."""

import re
import sys

import pytest

from lockcourse.checklist.code.rendering import render_for_reader
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from lockcourse.command.commands import main

STACK = "--framework laravel --database mysql"


@pytest.fixture
def decide(capsys, monkeypatch):
    monkeypatch.setattr(sys, "stdin", None)

    def run(arguments):
        assert main(["decide", *arguments.split()]) == 0
        return capsys.readouterr().out

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("framework", "database"),
    [
        pytest.param(*stack, marks=pytest.mark.stack(*stack, preferred="laravel" in stack))
        for stack in [("laravel", "mysql"), ("django", "postgresql"), ("symfony", "mariadb")]
    ],
)
def test_every_mode_of_every_pattern_has_its_complete_code(decide, framework, database):
    stack = f"--framework {framework} --database {database}"
    listed = re.findall(r"(?m)^ - (\S+):", decide(stack))
    assert set(listed) == set(catalogue().patterns_and_variants)
    for pattern in listed:
        text = load_text(pattern)
        for mode in text.variants:
            code = render_for_reader(pattern, framework, database if text.databases else "", mode)
            output = decide(f"{pattern} {stack} --mode {mode or 'default'}")
            assert code.source.strip() in output, (pattern, mode)
            assert (code.migration or code.schema).strip() in output, (pattern, mode)
            if "Cache::lock" in code.source:
                assert output.count("library-notes.md#laravel-locks") == 1, (pattern, mode)


@pytest.mark.parametrize(
    ("arguments", "in_text", "in_code", "absent"),
    [
        ("conditional_update --mode locked_model", "under a row lock", "lockForUpdate", "WHERE cl"),
        ("conditional_update/coupon_limits", "under a row lock", "used++", "conditional UPDATE"),
        ("conditional_update/wallet_debit", "under a row lock", "lockForUpdate", "Conditional"),
        ("at_most_once --mode direct", "insert a `sending`", "insert(", "inside your transaction"),
        ("idempotency_key --mode charge", "a random idempotency key", "random_bytes", "Derive"),
        ("partial_unique_index --mode flag", "two defaults", "makeDefault", "`email`"),
    ],
)
def test_the_heading_describes_the_code_below_it(decide, arguments, in_text, in_code, absent):
    output = decide(f"{arguments} {STACK}")
    heading = " ".join(output.partition("A Redis lock is")[0].split())
    assert in_text in heading and in_code in output
    assert absent not in " ".join(output.split())


def test_the_modes_of_a_pattern_say_how_they_differ(decide):
    output = " ".join(decide(f"transactional_outbox {STACK}").split())
    assert "--mode keyed: Call a provider with an idempotency key" in output
    for pattern in catalogue().patterns_and_variants:
        modes = {one.variant: one.purpose or one.text for one in load_text(pattern).losers}
        assert len({*modes.values()}) == len(modes), pattern


def test_a_framework_without_the_modes_code_gets_the_heading_of_the_code_that_it_has(decide):
    command = "conditional_update --framework php --database mysql"
    assert decide(f"{command} --mode locked_model") == decide(command)


def test_a_step_that_depends_on_an_answer_has_its_condition(decide):
    output = " ".join(decide(f"conditional_update {STACK}").split())
    assert 'needs a fix of its own. (When: "Each customer has a limit of their own".)' in output
    assert "One row holds the remaining amount" in output


def test_a_redis_lock_states_its_precondition_and_only_the_steps_of_its_mode(decide):
    when = {"framework": ["laravel"], "loser": ["requeue"]}
    steps = [one.text for one in load_text("redis_lock").steps if one.when == when]
    waiting, requeueing = (
        " ".join(decide(f"redis_lock {STACK} {mode}").split()) for mode in ("", "--mode requeue")
    )
    assert steps and all(step in requeueing and step not in waiting for step in steps)
    assert "A rare double run is tolerable" in waiting and "--mode requeue" in waiting


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (f"redis_lok {STACK}", "Did you mean redis_lock?"),
        ("redis_lock --framework laravel", "add --database"),
        ("redis_lock --framework= --database mysql", "Choose from: laravel, symfony"),
        ("redis_lock --framework django --database postgres", "Did you mean postgresql?"),
        (f"redis_lock {STACK} --mode fast", "Choose from: wait, requeue, skip"),
        (f"{STACK} --mode skip", "--mode needs a pattern"),
        ("advisory_lock --framework php --database sqlite", "does not suit"),
        ("unique_constraint --framework php --database none", "needs a database"),
        (f"--check record.json {STACK}", "cannot be combined"),
    ],
)
def test_a_wrong_option_is_explained(decide, capsys, arguments, message):
    with pytest.raises(SystemExit, match="2"):
        decide(arguments)
    output = capsys.readouterr()
    assert message in output.err and not output.out


def test_the_interview_points_to_the_options_when_it_cannot_ask(decide, capsys):
    assert main(["decide", "redis_lock"]) == 1
    assert "function takeStock" in decide(capsys.readouterr().err.partition("locklab decide")[2])
