"""Two runs send the same reminder to two recipients.

The frameworks' listings only record the messages, and leave the sending to a worker.
"""

from dataclasses import replace

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry

RECIPIENTS = [1, 2]
USES_QUEUE = True
SENDERS = {"laravel": "work_queue", "symfony": "send_mailings", "django": "send_mailings"}


def occasion_and_recipient(request):
    return "reminder", int(request.to.partition("@")[0])


CALLBACK_ARGUMENTS = occasion_and_recipient


def setup(lab):
    if lab.language in SENDERS:
        lab.sql("INSERT INTO users (id, email) VALUES (1, '1@example.test'), (2, '2@example.test')")


def mailer(worker):
    def send(occasion, recipient):
        worker.effect(f"Email recipient {recipient}")
        return True

    return send


def record(worker, recipients=RECIPIENTS):
    if worker.lab.language == "symfony":
        for recipient in recipients:
            worker.call("queue_reminder", "reminder", recipient)
    else:
        worker.call("queue_reminders", "reminder", recipients)


def remind(worker, send, recipients=RECIPIENTS):
    if worker.lab.language in SENDERS:
        record(worker, recipients)
        send_waiting(worker, send)
    else:
        worker.call("send_to_each", worker.db, "reminder", recipients, send)


def send_waiting(worker, send):
    if worker.lab.language == "symfony":
        worker.call("send_mailings", send, "remind")
    elif sender := SENDERS.get(worker.lab.language):
        worker.call(sender, send)
    else:
        worker.call("resume_messages", worker.db, "remind", send)


def run(worker):
    remind(worker, mailer(worker))
    return "done"


def run_during_outage(worker):
    """The client returns its failure instead of throwing."""
    remind(worker, lambda *_: False)
    if worker.lab.language not in SENDERS:  # Another kind of message has its own callback.
        worker.call("send_to_each", worker.db, "invoice", RECIPIENTS, lambda *_: False)
    elif worker.lab.language == "symfony":
        worker.call("queue_reminder", "invoice", 1)


def resume(worker):
    worker.lab.advance(1800)
    send_waiting(worker, mailer(worker))


def is_kept(worker):
    rows = "failed_jobs" if worker.lab.language == "laravel" else "mailings WHERE sent_at IS NULL"
    return bool(worker.sql(f"SELECT 1 FROM {rows}"))


def run_again(worker):
    if worker.lab.language == "laravel":
        worker.call("retry_failed_jobs")
    elif worker.lab.language == "django":
        worker.sql("UPDATE mailings SET attempts = 0")
    else:
        worker.sql("UPDATE mailings SET failures = 0, claimed_until = 0")


def remind_one(worker, send):
    remind(worker, send, [1])


def mark_at_the_end(worker):
    if not worker.sql("SELECT recipient_id FROM mailings WHERE sent_at IS NOT NULL"):
        for recipient in RECIPIENTS:
            worker.effect(f"Email recipient {recipient}")
        worker.sql("DELETE FROM mailings")
        worker.sql("INSERT INTO mailings VALUES ('reminder', 1, 0, 1, 0), ('reminder', 2, 0, 1, 0)")
    return "done"


def expire(lab):
    lab.advance(601)


def check(lab):
    assert len(set(lab.effects)) == len(RECIPIENTS), "A recipient got no email."
    repeats = len(lab.effects) - len(RECIPIENTS)
    # Known limitation: an interruption can repeat the one message that was being sent.
    assert repeats <= (1 if lab.crashed or lab.paused else 0), f"{repeats} emails are sent twice."
    return "Each recipient gets one email."


TWO_RUNS = Case("two_runs", run, check, setup, symmetric=True, expire=expire)
OUTAGE = Case("error_response", run_during_outage, check, setup, workers="A", finish=resume)
PLAIN = {"languages": ("python", "php")}
WITH_WORKER = {"languages": tuple(SENDERS), "finish": resume, "wrap_in_transaction": False}
CASES = [
    replace(TWO_RUNS, naive=mark_at_the_end, timeline_steps=5, **PLAIN),
    replace(OUTAGE, **PLAIN),
    replace(TWO_RUNS, name="recording", worker=record, expire=None, **WITH_WORKER),
    replace(TWO_RUNS, name="two_workers", **WITH_WORKER),
    replace(OUTAGE, name="refused_email", **WITH_WORKER),
]
RETRIES = [
    Retry(remind_one, send_waiting, is_kept, run_again, outlasts_hours=24, setup=setup),
]
MUTANTS = [
    Mutant("python", " AND sent_at IS NULL AND", " AND"),
    Mutant("php", "time() + CLAIM_SECONDS", "0"),
    Mutant("laravel", "insertOrIgnore($mailing)", "insertOrIgnore($mailing) || true"),
    Mutant(
        "python",
        "call_or_raise(send",
        "(lambda f, *values: f(*values))(send",
        case="error_response",
    ),
    Mutant("php", "callOrThrow($send", "call_user_func($send", case="error_response"),
    Mutant("laravel", "->beforeCommit()", ""),
    Mutant("python", "occasion.startswith(prefix)", "True", case="error_response"),
    Mutant("php", "str_starts_with($occasion, $prefix)", "true", case="error_response"),
    Mutant("symfony", "$claimed === 0", "false", case="two_workers"),
    Mutant("symfony", '"$prefix%"', "'%'", case="refused_email"),
    Mutant("django", ".filter(claimed_until__lte=time.time())", "", case="two_workers"),
]
