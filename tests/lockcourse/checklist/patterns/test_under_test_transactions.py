"""Listings run inside the transaction that `RefreshDatabase` or Django's `TestCase` opens."""

import json
import subprocess
import threading
import unittest
from dataclasses import replace
from pathlib import Path

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.view.result import pattern_view
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_one_language,
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import MAX_STEPS, Schedule
from tests.php_stacks import current_php

pytestmark = pytest.mark.slow

HARNESS = Path(__file__).with_name("harness")
REFRESH_DATABASE = HARNESS / "refresh_database.php"
#: What a result recommends if its listing cannot run in a test's transaction.
ALTERNATIVES = {"laravel": "`DatabaseTruncation`", "django": "`TransactionTestCase`"}
#: These change the schema or the isolation level.
NEED_THEIR_OWN_TRANSACTION = {
    "deduplicate_then_index",
    "locked_migration",
    "serializable_transaction",
}
DEBIT = "conditional_update/wallet_debit"


class InTestTransaction(Lab):
    """Each worker is one test. It commits at the end, so that the case can check the outcome."""

    def __init__(self, pattern, case, language, database):
        finish = case.finish and self.as_test(case.finish)
        super().__init__(pattern, replace(case, finish=finish), language, database)
        self.current = threading.local()
        if language == "laravel":
            self.sources.append(REFRESH_DATABASE.read_text("utf-8"))

    def sql(self, statement):
        """A test has only one connection, so its mocks see its uncommitted rows."""
        worker = getattr(self.current, "worker", None)
        return worker.sql(statement) if worker else super().sql(statement)

    def as_test(self, function):
        def test(worker):
            call, transaction, levels = worker.call, worker.transaction, 0

            def begin():  # Only now, because a scenario may first change its session's settings.
                nonlocal levels
                if levels:
                    return
                levels = self._begin(worker)
                self.current.worker = worker
                worker.sql("SELECT id FROM caller_data")  # A test has run its factories by now.

            worker.call = lambda *arguments: begin() or call(*arguments)
            worker.transaction = lambda work: begin() or transaction(work)
            result = function(worker)
            if not levels:
                return result
            worker.sql("SELECT id FROM caller_data")  # Fails if the code aborted the transaction.
            assert worker.runtime.in_transaction(), "The code ended the test's transaction."
            for _ in range(levels):
                worker.runtime.control("commit")
            return result

        return test

    def _begin(self, worker):
        if self.language == "laravel":
            worker.runtime.call("begin_feature_test")
            return 1
        from django.test import TestCase

        worker.runtime.use_in_this_thread()
        TestCase._enter_atomics()  # For the class,
        TestCase._enter_atomics()  # and for the test.
        return 2


def one_at_a_time(case):
    """With a step limit, no other worker runs while one sleeps."""
    return Schedule(case.workers, MAX_STEPS - 1, other_steps=MAX_STEPS - 1)


def framework_stacks(pattern, case):
    return [stack for stack in stacks(pattern, case) if stack[0] in ALTERNATIVES and stack[1]]


def each_case():
    for pattern in sorted(set(code_ids()) - NEED_THEIR_OWN_TRANSACTION):
        for case in scenario(pattern)["CASES"]:
            for stack in framework_stacks(pattern, case):
                marks = in_one_language(*stack)
                name = "-".join([pattern, case.name, *stack])
                yield pytest.param(pattern, case, *stack, id=name, marks=marks)


each_refusing_listing = pytest.mark.parametrize(
    "pattern, language, database",
    [
        pytest.param(pattern, *stack, marks=in_one_language(*stack))
        for pattern in (DEBIT, "atomic_swap")
        for stack in [("laravel", "mysql"), ("django", "postgresql")]
    ],
)


@pytest.mark.parametrize("pattern, case, language, database", list(each_case()))
def test_the_outcome_is_the_same(pattern, case, language, database):
    with InTestTransaction(pattern, case, language, database) as lab:
        lab.run(lab.as_test(lab.worker), one_at_a_time(case))


@each_refusing_listing
def test_the_code_still_refuses_a_transaction_of_the_application(pattern, language, database):
    case = next(one for one in scenario(pattern)["CASES"] if one.wrap_in_transaction)
    with InTestTransaction(pattern, case, language, database) as lab:
        with pytest.raises(CodeError, match="inside a transaction|durable atomic"):
            lab.run(lab.as_test(lab.in_callers_transaction))
        assert not lab.effects


@pytest.mark.parametrize("framework", ALTERNATIVES)
def test_only_a_listing_that_cannot_run_there_says_so(framework):
    facts = {"stack_framework": framework, "stack_database": "mysql", "stack_redis": "yes"}
    saying = {
        pattern
        for pattern in code_ids()
        if ALTERNATIVES[framework] in pattern_view(pattern, facts)["caveat"]
    }
    assert saying == NEED_THEIR_OWN_TRANSACTION


@pytest.mark.needs("current-php", "redis", "mysql")
def test_in_a_laravel_application(tmp_path):
    """The application has its own `runningUnitTests()`, and the trait rolls the test back."""
    listing = tmp_path / "listing.php"
    listing.write_text(render(DEBIT, "laravel", "mysql").source, "utf-8")
    script = r"""<?php
        namespace App\Models;
        use Illuminate\Support\Facades\DB;
        foreach (FILES as $file) { require $file; }
        class Wallet extends \Illuminate\Database\Eloquent\Model { public $timestamps = false; }
        app()['env'] = 'testing';
        $test = new \FeatureTest(app());
        Wallet::saved(fn ($wallet) => DB::afterCommit(fn () => print "$wallet->balance "));
        Wallet::forceCreate(['id' => 1, 'balance' => 100]);
        echo json_encode([\debit(1, 'a', 70), \debit(1, 'a', 70), \debit(1, 'b', 70)]);
        ($test->tearDown)();
    """
    files = [HARNESS / "laravel_application.php", REFRESH_DATABASE, listing]
    test = tmp_path / "test.php"
    test.write_text(script.replace("FILES", json.dumps(files, default=str)), "utf-8")
    with Lab(DEBIT, scenario(DEBIT)["CASES"][0], "laravel", "mysql") as lab:
        command = [current_php(), test, json.dumps(lab.db.pdo)]
        output = subprocess.check_output(command, text=True, cwd=tmp_path, timeout=60)
        assert output == "100 30 [true,true,false]"
        assert not lab.sql("SELECT id FROM wallets")


@pytest.mark.needs("postgresql")
def test_in_djangos_test_case():
    def run_tests(worker):
        from django.test import TestCase

        class DebitTest(TestCase):
            def test_debit(self):
                worker.sql("INSERT INTO wallets VALUES (1, 100)")
                assert [worker.call("debit", 1, key, 70) for key in "aab"] == [True, True, False]
                assert worker.sql("SELECT balance FROM wallets") == [(30,)]

        worker.runtime.use_in_this_thread()
        result = unittest.TestSuite([DebitTest("test_debit")]).run(unittest.TestResult())
        worker.runtime.disconnect()  # TestCase has closed the connection.
        assert (result.testsRun, result.errors, result.failures) == (1, [], [])

    with Lab(DEBIT, Case("test", run_tests, str, workers="A"), "django", "postgresql") as lab:
        lab.run()
        assert not lab.sql("SELECT id FROM wallets")
