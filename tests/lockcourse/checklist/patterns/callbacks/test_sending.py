"""The listings that take a callback understand what mailers, queues and HTTP clients return."""

import subprocess
import sys

import pytest

from lockcourse.checklist.code.folders import base_language
from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.callbacks.django_clients import Clients
from tests.lockcourse.checklist.patterns.callbacks.running import run, stack
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    USUAL_DATABASE,
    databases,
    is_adapted,
)
from tests.lockcourse.checklist.patterns.harness.django_runtime import django_db
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError

pytestmark = pytest.mark.slow

HOUR = 3600
OUTBOX, MAILING = RELAYS = "transactional_outbox", "job_claim/per_recipient"
SEND = object()
#: Each listing's call that sends a message, after the call or statement that records it.
CALLS = {
    OUTBOX: [("add_to_outbox", "text"), ("relay_outbox", SEND)],
    MAILING: [None, ("send_to_each", "reminder", [1], SEND)],
    "at_most_once": [("record_delivery", "a", "text"), ("send_at_most_once", "a", SEND)],
    "redis_time_slot/once_per_key": [None, ("notify_once", "a", SEND)],
    "state_sync": [("set_desired_state", "a", "text"), ("push_state", "a", SEND)],
    "dispatch_after_commit": [None, ("place_order", 1, "text", SEND)],
    "per_key_queue": [("enqueue_job", "key", "a", "text"), ("run_pending_jobs", SEND)],
    "advisory_lock/debounce": [("request_refresh", "a"), ("refresh_if_requested", "a", SEND)],
    "skip_locked/claim_with_deadline": [
        "INSERT INTO tasks (id, payload) VALUES (1, 'text')",
        ("run_next_task", SEND, lambda task, result: None),
    ],
    "deferred_deletion": [
        "INSERT INTO assets (id, status, delete_after) VALUES (1, 'retired', 0)",
        ("purge_assets", SEND),
    ],
}
CLIENTS = {
    "symfony": ["mail", "job", "http", "guzzle"],
    "python": ["mail", "silent_mail", "http", "boolean"],
}


def on_each(patterns):
    """The frameworks' own listings make their calls themselves."""
    stacks = [
        stack(framework, name, pattern)
        for pattern in patterns
        for framework in ("symfony", "django" if is_adapted(pattern, "django") else "python")
        for name in databases(pattern)
        if framework != "symfony" or is_adapted(pattern, framework)
    ]
    return pytest.mark.parametrize("framework, database, pattern", stacks)


class Application:
    """Has one message to send, and records when its receiver is contacted."""

    def __init__(self, worker, pattern, caplog):
        self.worker, self.lab, self.caplog = worker, worker.lab, caplog
        self.is_php = self.lab.language == "symfony"
        self.is_down, self.delivered, self.refused = False, [], []
        record, self.call = CALLS[pattern]
        if self.is_php:
            worker.call("connect_to", self.receive)
        if isinstance(record, str):
            self.lab.sql(record)
        elif record:
            worker.transaction(lambda: worker.call(record[0], worker.db, *record[1:]))

    def receive(self):
        (self.refused if self.is_down else self.delivered).append(self.lab.now)
        return not self.is_down

    def send(self, client):
        callback = f"App\\{client}" if self.is_php else getattr(Clients(self.receive), client)
        function, *arguments = (callback if one is SEND else one for one in self.call)
        self.worker.call(function, self.worker.db if self.lab.db else self.worker.redis, *arguments)

    def keep_sending(self, client, times, interval=HOUR):
        for _ in range(times):
            self.send(client)
            self.lab.advance(interval)

    def reported(self):
        if self.is_php:
            return self.worker.call("reported")
        return [record.message for record in self.caplog.records if record.exc_info]


@pytest.fixture
def with_application(framework, database, pattern, caplog):
    def run_test(test):
        def in_worker(worker):
            test(Application(worker, pattern, caplog))

        django_db()  # For its mailer.
        run(pattern, framework, database, "clients", in_worker)

    return run_test


@on_each(CALLS)
def test_the_mailers_result_counts_as_a_success(with_application, pattern):
    def test(app):
        app.keep_sending("mail", 3 if pattern in RELAYS else 1)
        assert (len(app.delivered), app.reported()) == (1, [])

    with_application(test)


@on_each(sorted(set(CALLS) - set(RELAYS)))
def test_a_failed_response_is_an_error(with_application):
    def test(app):
        app.is_down = True
        with pytest.raises(CodeError, match="HTTP status 503"):
            app.send("http")

    with_application(test)


@pytest.mark.parametrize(
    "framework, database, pattern, client",
    [
        stack(framework, USUAL_DATABASE[base_language(framework)], OUTBOX, client)
        for framework in CLIENTS
        for client in CLIENTS[framework]
    ],
)
def test_a_failure_is_reported_and_then_delivered_once(with_application, client):
    def test(app):
        app.is_down = True
        app.keep_sending(client, 1)
        app.is_down = False
        app.keep_sending(client, 3)
        assert ["failed" in text for text in app.reported()] == [True]
        assert (len(app.refused), len(app.delivered)) == (1, 1)
        assert not app.lab.sql("SELECT id FROM outbox")

    with_application(test)


@on_each(RELAYS)
@pytest.mark.parametrize("client", ["body", "status"])
def test_an_unclear_result_neither_loses_nor_repeats_a_message(with_application, pattern, client):
    def test(app):
        app.is_down = True
        app.keep_sending(client, 3)
        assert len(app.refused) == 1
        assert ["is parked" in text for text in app.reported()] == [True]
        app.is_down = False
        table, column = ("outbox", "due_at") if pattern == OUTBOX else ("mailings", "claimed_until")
        app.lab.sql(f"UPDATE {table} SET {column} = 0")
        app.keep_sending("http", 2)
        assert len(app.delivered) == 1

    with_application(test)


CELERY_AND_SMTPLIB = """
import smtplib
from unittest.mock import Mock
from celery import Celery

app = Celery(broker="memory://")

@app.task
def divide(number):
    return 1 / number

def outcome(callback, *arguments):
    try:
        call_or_raise(callback, *arguments)
    except Exception as error:
        return type(error).__name__
    return "ok"

def send_mail(*recipients):
    server = Mock(does_esmtp=False, rcpt=lambda name, _: (250 if name == "ana" else 450, ""))
    server.mail = server.data = lambda *_: (250, "")
    return smtplib.SMTP.sendmail(server, "shop", recipients, "Thank you.")

print(outcome(send_mail, "ana"), outcome(send_mail, "ana", "ben"), outcome(divide.delay, 0))
app.conf.task_always_eager = True
print(outcome(divide.delay, 1), outcome(divide.delay, 0))
"""


def test_the_results_of_celery_and_smtplib():
    script = render(OUTBOX, "python", "sqlite").source + CELERY_AND_SMTPLIB
    output = subprocess.check_output([sys.executable, "-c", script], text=True)
    assert output.splitlines() == ["ok UnclearResult ok", "ok RuntimeError"]
