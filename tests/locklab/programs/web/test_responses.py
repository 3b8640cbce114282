"""How responses decide a verdict. Python workers return them here, so no server has to start."""

import base64
import contextlib

import pytest

from locklab import LabkitError, explore, serializable_outcome
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.stores import sqlite
from locklab.web.responses.response import Response
from locklab.web.responses.summary import compare_responses

pytestmark = pytest.mark.slow

OK, USED = Response(200, body="welcome"), Response(403, body="used")


def setup(lab):
    lab.redis.set("code", "unused")
    lab.shared.db = sqlite(
        "CREATE TABLE orders (id INTEGER PRIMARY KEY, code TEXT UNIQUE)",
        "CREATE TABLE sessions (id TEXT PRIMARY KEY, payload TEXT)",
    )


def search(worker, check=serializable_outcome, pauses=0):
    return explore(worker, setup=setup, check=check, pauses=pauses, first=True)


def save_session(me):
    me.shared.db.execute("INSERT INTO sessions VALUES (?, 'data')", me.name)


def racy_redemption(success, refusal):
    """The data ends the same in every schedule, so only the responses show the race."""

    def worker(me):
        if me.redis.get("code") != "unused":
            return refusal
        me.redis.set("code", "used")
        return success

    return worker


def locked_increment(success, busy, before=lambda me: None):
    def worker(me):
        before(me)
        if not me.redis.set("lock", me.name, nx=True):
            return busy
        me.redis.set("n", int(me.redis.get("n") or 0) + 1)
        me.redis.delete("lock")
        return success

    return worker


@pytest.mark.parametrize(
    ("success", "refusal", "reason"),
    [
        (OK, USED, "both got 200; one at a time, the second gets 403"),
        (
            Response(302, "/home"),
            Response(302, "/sorry"),
            "both got 302 to /home; one at a time, the second gets 302 to /sorry",
        ),
        (
            Response.of(200, [], b'{"ok": true}'),
            Response.of(200, [], b'{"ok": false}'),
            'both got 200 ({"ok": true}); one at a time, the second gets 200 ({"ok": false})',
        ),
    ],
)
def test_two_successes_where_a_serial_run_has_one_are_a_violation(success, refusal, reason):
    assert search(racy_redemption(success, refusal)).counterexample.reason == reason


@pytest.mark.parametrize(
    ("headers", "body", "quoted"),
    [
        ([], b'{"order": N}', '{"order": N}'),
        ([], b'{"note": "' + b"long " * 50 + b'", "order": {"id": N}}', "order.id: N"),
        ([], b"Thank you! " * 20 + b"Your order is N.", '"... Your order is N."'),
        ([(b"set-cookie", b"order=N; Path=/")], b"Thank you!", "cookie.order: N"),
    ],
)
def test_a_report_quotes_only_the_part_of_a_response_that_differs(headers, body, quoted):
    one, two = (
        Response.of(200, [(k, v.replace(b"N", n)) for k, v in headers], body.replace(b"N", n))
        for n in (b"1", b"2")
    )
    serial = [{"A": one, "B": one}, {"B": one, "A": one}]
    first, second = (f"200 ({quoted.replace('N', n)})" for n in "12")
    assert compare_responses({"A": one, "B": two}, serial) == (
        f"A got {first} and B got {second}; one at a time, each gets {first}"
    )
    assert compare_responses(serial[0], serial) == "both got 200, as in a serial run"


def test_a_report_does_not_quote_an_encrypted_cookie():
    def response(iv, body=b"Thanks"):
        value = base64.b64encode(b'{"iv":"%d","value":"x","mac":"y"}' % iv)
        return {"A": Response.of(200, [(b"set-cookie", b"XSRF-TOKEN=" + value)], body)}

    assert compare_responses(response(1), [response(2)]) == (
        "A got 200, as in a serial run, apart from encrypted cookies"
    )
    assert '("Sorry")' in compare_responses(response(1, b"Sorry"), [response(2)])


def test_ignoring_the_output_leaves_only_the_status():
    home, sorry = (Response(302, path, output="ignore") for path in ("/home", "/sorry"))
    assert search(racy_redemption(home, sorry)).verdict == "holds within bounds"
    assert search(racy_redemption(home, Response(403, output="ignore"))).verdict == "violated"


@pytest.mark.parametrize("status", [409, 423, 429, 503])
def test_a_request_that_is_refused_a_lock_may_give_up(status):
    result = search(locked_increment(OK, Response(status)))
    assert (result.verdict, result.excused) == ("holds within bounds", ("A", "B"))


def test_a_server_error_that_no_serial_run_has_is_a_violation():
    reason = search(locked_increment(OK, Response(500))).counterexample.reason
    assert "got 500, which would not happen" in reason


@pytest.mark.parametrize(
    "attempts, fails_after_wait, verdict",
    [(2, False, "holds within bounds"), (2, True, "violated"), (1, False, "violated")],
)
def test_a_timeout_is_recognized_although_the_release_ends_with_a_refusal(
    attempts, fails_after_wait, verdict
):
    """Like Symfony Lock, the worker uses scripts, and asks whether its release has worked."""

    def worker(me):
        for attempt in range(attempts):
            if me.redis.eval(
                "return redis.call('SET', KEYS[1], ARGV[1], 'NX')", 1, "lock", me.name
            ):
                me.redis.incr("n")
                me.redis.delete("lock")
                me.redis.eval("return redis.call('GET', KEYS[1]) == ARGV[1]", 1, "lock", me.name)
                return Response(500) if attempt and fails_after_wait else OK
            me.sleep(1)
        return Response(500)

    assert search(worker, pauses=1).verdict == verdict


def test_a_server_error_after_waiting_for_a_lock_is_a_timeout():
    def worker(me):
        for _ in range(2):
            if me.redis.set("lock", me.name, nx=True):
                me.redis.incr("n")
                me.redis.delete("lock")
                return OK
            me.sleep(1)
        return Response(500)

    result = search(worker, pauses=1)
    assert (result.verdict, result.excused) == ("holds within bounds", ("A", "B"))


@pytest.mark.parametrize(
    ("busy", "verdict"),
    [
        (OK, "undecided"),
        (Response(200, body="busy"), "undecided"),
        (Response(200, body="busy", output="compare"), "holds within bounds"),
    ],
)
def test_a_request_that_gives_up_with_the_status_of_a_success_needs_the_users_word(busy, verdict):
    result = search(locked_increment(OK, busy))
    assert result.verdict == verdict
    assert verdict != "undecided" or result.cause.reason == "work_missing"


@pytest.mark.parametrize(("status", "verdict"), [(409, "holds within bounds"), (500, "violated")])
def test_a_duplicate_key_must_be_answered_with_a_refusal(status, verdict):
    def worker(me):
        save_session(me)
        if me.shared.db.execute("SELECT * FROM orders").rows:
            return Response(422)
        try:
            me.shared.db.execute("INSERT INTO orders (code) VALUES ('XMAS')")
        except Exception:
            return Response(status)
        return OK

    result = search(worker)
    assert result.verdict == verdict
    if result.counterexample:
        report = render_exploration(result).text(Style())
        assert "one at a time, the first gets 200 and the second gets 422" in " ".join(
            report.split()
        )
        assert "The unique index has rejected the second write." in report


def test_the_session_of_a_request_that_gave_up_is_no_violation():
    worker = locked_increment(OK, Response(409), before=save_session)
    assert search(worker).cause.retry_with == {"ignore": ("sessions",)}
    assert (
        search(worker, serializable_outcome.ignoring("sessions")).verdict == "holds within bounds"
    )


@pytest.mark.parametrize(
    ("output", "verdict"),
    [("watch", "undecided"), ("compare", "violated"), ("ignore", "holds within bounds")],
)
def test_another_body_is_not_left_out_silently(output, verdict):
    def worker(me):
        me.redis.incr("n")
        return Response(200, body=f"ticket {me.redis.get('n')}", output=output)

    assert search(worker).verdict == verdict


@pytest.mark.parametrize(
    ("response", "advice"),
    [
        (Response.of(404, [], b'{"message": "No route."}'), '404 ("No route."), so the'),
        (Response(405), "does not accept this method"),
        (Response(419), "CSRF token"),
        (Response(500, log="PDOException"), "PDOException"),
        (Response(401), "Log in first"),
        (Response(403), "Log in first"),
        (Response(409), "Check the request's fields"),
        (Response(422), "Check the request's fields"),
        (Response(302, "/accounts/login/?next=/x"), "Log in first"),
        (Response(302, "/"), "failed validation"),
    ],
)
def test_a_request_that_always_fails_is_an_error_even_beside_one_that_works(response, advice):
    def unserved(me):
        save_session(me)
        return response

    with pytest.raises(LabkitError, match="In every serial run, worker B got") as raised:
        search({"A": racy_redemption(OK, USED), "B": unserved}, check=lambda lab: None)
    assert advice in str(raised.value)


def test_a_constant_server_error_names_the_statement_that_failed():
    def worker(me):
        with contextlib.suppress(Exception):
            me.shared.db.execute("SELECT * FROM vouchers")
        return Response(500)

    with pytest.raises(LabkitError, match=r"SELECT \* FROM vouchers -> .*no such table"):
        search(worker)


def test_a_request_may_succeed_only_after_another():
    def create(me):
        me.redis.set("order", "new")
        return Response(302, "/login")

    def pay(me):
        return OK if me.redis.set("order", "paid", xx=True) else Response(404)

    assert search({"A": create, "B": pay}).verdict == "holds within bounds"


def test_a_race_between_refused_requests_is_still_a_violation():
    def failed_login(me):
        me.redis.set("attempts", int(me.redis.get("attempts") or 0) + 1)
        return Response(401)

    assert search(failed_login).verdict == "violated"


def test_writing_only_sessions_is_not_work():
    def worker(me):
        save_session(me)
        return OK

    assert search(worker).cause.reason == "data_not_reached"
