"""The simulated external service: fencing tokens, idempotency keys, lookups and timeouts."""

import pytest

from locklab import LabkitError, explore, replay
from locklab.stores import KeyReused, ServiceTimeout, service
from tests.locklab.stores.test_guarded_tables import declare, replies

# -- fencing tokens --------------------------------------------------------------------------------


def sends(me):
    mail = me.shared.mail
    return [mail.send("a", 2), mail.send("b", 2), mail.send("c", 1), mail.done()]


def test_a_service_rejects_a_lower_fencing_token_but_accepts_an_equal_one():
    """Fencing orders writers. Detecting a duplicate request takes an idempotency key."""
    answer = replies(sends, declare(mail=service()), "A A A A")
    assert answer == [True, True, False, [("a", 2), ("b", 2)]]


def test_a_service_without_fencing_accepts_stale_tokens():
    answer = replies(sends, declare(mail=service(refuses=False)), "A A A A")
    assert answer == [True, True, True, [("a", 2), ("b", 2), ("c", 1)]]


def test_each_request_is_one_step_in_the_trace():
    trace = replay(sends, "A A A A", workers="A", setup=declare(mail=service()))
    assert [step.command for step in trace.steps][0] == 'SEND "a" with token 2'
    texts = [step.transition.after["mail.done"].text for step in trace.steps]
    assert texts == ["a (2)", "a (2), b (2)", "a (2), b (2)", "a (2), b (2)"]
    assert trace.start["mail.done"].text == "nothing"


@pytest.mark.parametrize(("move", "done"), [("A?", [("a", 1)]), ("A~", [])])
def test_a_lost_reply_and_a_lost_request_raise_the_same_timeout(move, done):
    def asks(me):
        try:
            me.shared.mail.send("a", 1)
        except ServiceTimeout as error:
            assert "the request may have been processed" in str(error)
            return me.shared.mail.done()

    assert replies(asks, declare(mail=service()), f"{move} A") == done


def test_the_request_log_is_restored_between_schedules():
    """Otherwise one schedule would see the requests of another."""

    def once(me):
        return me.shared.mail.send(me.name, 1)

    found = explore(
        once,
        check=lambda lab: None if len(lab.shared.mail.done()) == 2 else "no",
        setup=declare(mail=service()),
    )
    assert (found.schedules, found.violating) == (2, 0)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"what": 1}, "the request must be a string"),
        ({"what": "a", "fence": "1"}, "the fencing token must be an integer, not '1'"),
        ({"what": "a", "fence": 1.5}, "the fencing token must be an integer, not 1.5"),
        ({"what": "a", "key": 7}, "the idempotency key must be a non-empty string.*not 7"),
    ],
)
def test_send_names_the_invalid_argument(arguments, message):
    with pytest.raises(LabkitError, match=message):
        replay(
            lambda me: me.shared.mail.send(**arguments),
            "A",
            workers="A",
            setup=declare(mail=service()),
        )


# -- idempotency keys ------------------------------------------------------------------------------


def pays(*requests):
    """Sends each pair of what and key; what came of it, and the service's book."""

    def worker(me):
        answers = []
        for what, key in requests:
            try:
                answers.append(me.shared.bank.send(what, key=key))
            except (ServiceTimeout, KeyReused) as error:
                answers.append(type(error).__name__)
        return answers, [what for what, _ in me.shared.bank.done()]

    return worker


TWICE = pays(("pay 30", "order 7"), ("pay 30", "order 7"))


@pytest.mark.parametrize(
    ("terms", "answers", "done"),
    [
        ({}, [True, True], ["pay 30", "pay 30"]),
        ({"keys": True}, [True, True], ["pay 30"]),
    ],
)
def test_the_reply_does_not_reveal_whether_a_request_was_deduplicated(terms, answers, done):
    assert replies(TWICE, declare(bank=service(**terms)), "A A A") == (answers, done)


@pytest.mark.parametrize(("move", "answer"), [("A?", "ServiceTimeout"), ("A~", "ServiceTimeout")])
def test_a_retry_with_the_same_key_pays_once(move, answer):
    setup = declare(bank=service(keys=True))
    assert replies(TWICE, setup, f"{move} A A") == ([answer, True], ["pay 30"])


def test_requests_with_different_keys_or_none_are_not_deduplicated():
    worker = pays(("pay 30", "order 7"), ("pay 30", "order 8"), ("pay 30", None), ("pay 30", None))
    _, done = replies(worker, declare(bank=service(keys=True)), "A A A A A")
    assert len(done) == 4


@pytest.mark.parametrize(("compares", "answer"), [(True, "KeyReused"), (False, True)])
def test_a_reused_key_pays_nothing_and_raises_only_if_requests_are_compared(compares, answer):
    worker = pays(("pay 30", "order 7"), ("pay 50", "order 7"))
    setup = declare(bank=service(keys=True, compares=compares))
    assert replies(worker, setup, "A A A") == ([True, answer], ["pay 30"])


def test_a_key_reuse_error_names_the_key_and_the_first_request():
    def worker(me):
        me.shared.bank.send("pay 30", key="order 7")
        me.shared.bank.send("pay 50", key="order 7")

    trace = replay(worker, "A A", workers="A", setup=declare(bank=service(keys=True)))
    assert trace.steps[1].command == 'SEND "pay 50" with key "order 7"'
    assert trace.steps[1].notes == (
        'A raised KeyReused: key "order 7": already used for a different request, "pay 30"',
    )


@pytest.mark.parametrize(("seconds", "times"), [(0.099, 1), (0.1, 1), (0.101, 2)])
def test_an_idempotency_key_expires_after_its_ttl(seconds, times):
    def worker(me):
        me.shared.bank.send("pay 30", key="order 7")
        me.sleep(seconds)
        me.shared.bank.send("pay 30", key="order 7")
        return len(me.shared.bank.done())

    setup = declare(bank=service(keys=True, keeps_ms=100))
    assert replies(worker, setup, "A t A A") == times


def test_key_expiry_appears_in_the_trace():
    def worker(me):
        me.shared.bank.send("pay 30", key="order 7")
        me.sleep(1)

    setup = declare(bank=service(keys=True, keeps_ms=100))
    trace = replay(worker, "A t t", workers="A", setup=setup)
    assert trace.steps[0].transition.after["bank.key order 7"].expires_at_ms == 100
    assert (trace.steps[1].at_ms, trace.steps[1].notes) == (101, ("bank.key order 7 expires",))


# -- lookups ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("keys", [False, True])
@pytest.mark.parametrize(("move", "found"), [("A?", "pay 30"), ("A~", None)])
def test_a_lookup_returns_the_request_processed_under_a_key(keys, move, found):
    def worker(me):
        try:
            me.shared.bank.send("pay 30", key="order 7")
        except ServiceTimeout:
            return me.shared.bank.find("order 7")

    assert replies(worker, declare(bank=service(keys=keys, lookup=True)), f"{move} A") == found


def test_a_lookup_misses_a_request_that_is_still_in_flight():
    def worker(me):
        bank = me.shared.bank
        try:
            bank.send("pay 30", key="order 7")
        except ServiceTimeout:
            return [bank.find("order 7"), bank.find("order 7")]

    setup = declare(bank=service(lookup=True))
    assert replies(worker, setup, "A~ A A^ A") == [None, "pay 30"]


def test_an_unsupported_lookup_is_rejected():
    with pytest.raises(
        LabkitError, match=r"bank.find\('order 7'\): this service does not support lookups"
    ):
        replay(
            lambda me: me.shared.bank.find("order 7"),
            "A",
            workers="A",
            setup=declare(bank=service()),
        )


# -- delayed replies and invalid options -----------------------------------------------------------


@pytest.mark.parametrize(
    ("moves", "answers"),
    [("A- A A A", [True, True]), ("A- t A A", ["ServiceTimeout", True])],
)
def test_a_reply_after_the_deadline_times_out_but_the_payment_is_made(moves, answers):
    setup = declare(bank=service(keys=True, timeout_ms=200))
    assert replies(TWICE, setup, moves) == (answers, ["pay 30"])


def test_without_a_deadline_a_caller_waits_forever():
    trace = replay(TWICE, "A-", workers="A", setup=declare(bank=service()), partial=True)
    assert trace.about_to == 'A waits for the reply to SEND "pay 30" with key "order 7"'
    assert not explore(
        TWICE, workers="A", setup=declare(bank=service()), faults="-", check=lambda lab: None
    ).violating


@pytest.mark.parametrize(
    "terms",
    [
        {"keeps_ms": 0, "keys": True},
        {"keeps_ms": 1.5, "keys": True},
        {"timeout_ms": -1},
        {"timeout_ms": True},
    ],
)
def test_durations_must_be_positive_integers(terms):
    with pytest.raises(LabkitError, match="a whole number of ms, 1 or more"):
        service(**terms)


def test_a_key_ttl_requires_idempotency_keys():
    with pytest.raises(LabkitError, match="requires keys=True"):
        service(keeps_ms=100)


@pytest.mark.parametrize("key", ["", 7])
def test_an_empty_or_non_string_key_is_rejected(key):
    with pytest.raises(LabkitError, match="key must be a non-empty string"):
        replay(pays(("pay 30", key)), "A", workers="A", setup=declare(bank=service(keys=True)))


def test_a_passing_report_describes_an_injected_timeout_as_harmless():
    def send(me):
        me.shared.mail.send("hello")

    found = explore(send, check=lambda lab: None, setup=declare(mail=service()), faults="?")
    assert "a worker stopped after getting no reply from mail; the invariant held." in str(found)
    assert found.raised and "raised" not in str(found)
