"""A retry repeats work that was rolled back, and never work that was committed."""

import pytest

from tests.lockcourse.checklist.patterns.callbacks.running import on, run, stack
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "framework, database", [stack("django", "postgresql"), stack("laravel", "mysql")]
)
@pytest.mark.parametrize(
    "pattern, function",
    [("transaction", "retry_transaction"), ("serializable_transaction", "run_serializable")],
)
def test_a_deadlock_in_a_commit_hook_is_not_retried(framework, database, pattern, function):
    def test(worker):
        def hook():
            with worker.db.cursor() as cursor:
                cursor.execute("DO 'BEGIN RAISE deadlock_detected; END'")

        def work():
            worker.sql("INSERT INTO credits VALUES (30)")
            worker.db.on_commit(hook)

        callback = work if framework == "django" else "App\\creditWithFailingHook"
        worker.lab.sql("CREATE TABLE credits (amount INT)")
        with pytest.raises(CodeError, match="deadlock"):
            worker.call(function, worker.db, callback)
        assert worker.lab.sql("SELECT amount FROM credits") == [(30,)]

    run(pattern, framework, database, "hooks", test)


@on(["django", "laravel"])
def test_a_transfer_to_oneself_creates_no_money(framework, database):
    def test(worker):
        worker.lab.sql("INSERT INTO accounts VALUES (1, 100)")
        with pytest.raises(CodeError, match="two different accounts"):
            worker.call("transfer", worker.db, 1, 1, 30)
        assert worker.lab.value("SELECT balance FROM accounts") == 100

    run("transaction", framework, database, "orm", test)
