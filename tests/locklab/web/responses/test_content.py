"""Responses are compared exactly, apart from what an experiment shows to vary."""

import base64
import hashlib
import json
import random
import time

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.invariants.serial.outcome.alignment import replacements
from locklab.stores import sqlite
from locklab.web.responses.response import Response

pytestmark = pytest.mark.slow

HOLDS = "holds within bounds"


def search(worker, check=serializable_outcome, **bounds):
    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE orders (id INTEGER PRIMARY KEY, code TEXT)")

    return explore(worker, setup=setup, check=check, first=True, **({"pauses": 0} | bounds))


def as_json(**fields):
    return Response.of(200, [], json.dumps(fields).encode())


def as_page(html):
    return Response.of(200, [(b"content-type", b"text/html")], html.encode())


def with_cookie(value):
    return Response.of(302, [(b"location", b"/"), (b"set-cookie", f"cart={value}".encode())], b"")


def digest(value):
    return hashlib.sha256(str(value).encode()).hexdigest()


def random_text():
    return base64.urlsafe_b64encode(random.randbytes(24)).decode()


def jwt(**claims):
    text = json.dumps({**claims, "exp": int(time.time()) + 600, "jti": random_text()})
    payload = base64.urlsafe_b64encode(text.encode()).decode().rstrip("=")
    return f"eyJhbGciOiJIUzI1NiJ9.{payload}.{digest(payload)}"


#: Where a number can hide in a response, and how a report names that place.
HIDING_PLACES = {
    "time": (lambda n: as_json(slot=f"10:{n}5"), "the field slot"),
    "date": (lambda n: as_json(slot=f"2030-01-02T1{n}:00:00Z"), "the field slot"),
    "time from now": (lambda n: as_json(due=f"{time.time() + 60 * n:.3f}"), "the field due"),
    "duration": (lambda n: as_page(f"Your pass lasts {n}0 seconds"), "the body"),
    "countdown": (lambda n: as_json(days=int(30 * n - time.time() % 1 * 9)), "the field days"),
    "link": (lambda n: as_json(link=f"/pay/{random_text()}/seat/{n}"), "the field link"),
    "order of keys": (lambda n: as_json(**dict.fromkeys(("ab", "ba")[n - 1])), "the field (keys)"),
    "digest": (lambda n: as_json(seats=[{"code": digest(n)}]), "the field seats.code"),
    "JWT": (lambda n: as_json(ticket=jwt(place=n)), "the field ticket"),
    "hidden field": (lambda n: as_page(f'<input type="hidden" value="{n}">'), "the body"),
    "script": (lambda n: as_page(f'<script>t="{random_text()}";n={n}</script>'), "the body"),
    "end of a long page": (lambda n: as_page("text " * 5000 + f"<p>{n}</p>"), "the body"),
    "cookie": (with_cookie, "the cookie cart"),
    "header": (lambda n: Response.of(200, [(b"ETag", b"v%d" % n)], b"ok"), "the header etag"),
    "session": (lambda n: Response.of(200, [], b"ok", b"seat|i:%d;" % n), "its session"),
}


@pytest.mark.parametrize("place", HIDING_PLACES)
def test_a_number_that_is_read_back_shows_wherever_it_is(place):
    respond, name = HIDING_PLACES[place]

    def racy(me):
        me.redis.incr("n")
        return respond(int(me.redis.get("n")))

    result = search(racy)
    assert (result.verdict, result.cause.reason) == ("undecided", "outcome_differs")
    assert name in str(result.cause)
    assert search(lambda me: respond(me.redis.incr("n"))).verdict == HOLDS


@pytest.mark.parametrize(
    ("place", "pattern", "verdict"),
    [
        ("cookie", "cookie.cart", HOLDS),
        ("session", "sessions", HOLDS),
        ("header", "header.ETag", HOLDS),
        ("digest", "response.seats", HOLDS),
        ("digest", "response.*.code", HOLDS),
        ("digest", "*.code", "undecided"),
        ("cookie", "cookie.other", "undecided"),
    ],
)
def test_a_part_can_be_ignored(place, pattern, verdict):
    def racy(me):
        me.redis.incr("n")
        return HIDING_PLACES[place][0](int(me.redis.get("n")))

    assert search(racy, serializable_outcome.ignoring(pattern)).verdict == verdict


@pytest.mark.parametrize(
    ("make", "show", "verdict"),
    [
        (lambda me: me.token(), str, "violated"),
        (lambda me: digest(random_text()), str, "undecided"),
        (lambda me: digest(random_text()), digest, "undecided"),
    ],
)
def test_a_client_must_get_the_key_that_is_stored(make, show, verdict):
    def get_or_create(me, only_if_absent):
        key = me.redis.get("api-key")
        if key is None:
            key = make(me)
            if not me.redis.set("api-key", key, nx=only_if_absent):
                key = me.redis.get("api-key")
        return as_json(key=show(key))

    assert search(lambda me: get_or_create(me, False)).verdict == verdict
    assert search(lambda me: get_or_create(me, True)).verdict == HOLDS


def test_a_status_that_depends_on_an_id_is_no_token():
    def worker(me):
        me.shared.db.execute("INSERT INTO orders (code) VALUES ('x')")
        last = me.shared.db.execute("SELECT MAX(id) FROM orders").rows[0][0]
        return as_json(status="confirmed" if last == 1 else "waitlisted")

    assert "waitlisted" in str(search(worker).cause)


def test_random_values_may_differ_after_a_retry_has_drawn_more():
    def worker(me):
        count = me.redis.incr("n")
        if int(me.redis.get("n")) != count:
            random_text()
        return as_page(
            f'<input name="csrf" value="{random_text()}"> {digest(random_text())} {jwt()}'
        )

    assert search(worker).verdict == HOLDS


def test_a_difference_that_looks_random_is_listed():
    def worker(me, is_atomic):
        count = me.redis.incr("n")
        latest = int(me.redis.get("n"))
        return with_cookie(digest((random_text(), count if is_atomic else latest)))

    assert "value in the cookie cart" in str(search(lambda me: worker(me, False)))
    assert "cookie cart" not in str(search(lambda me: worker(me, True)))


def test_the_words_of_a_long_page_line_up_after_an_insertion():
    def rows(token):
        return ["<td>", "buy", " ", token, "</td>"] * 20_000

    found = list(replacements(["first", *rows("old")], ["not", " ", "alone", *rows("new")]))
    assert [text for _, text in found] == ["not alone", *["new"] * 20_000]


def test_an_id_and_a_value_made_from_it_may_differ_after_a_gap():
    def worker(me):
        insert = "INSERT INTO orders (code) VALUES (?) RETURNING id"
        position = me.redis.incr("n")
        order = me.shared.db.execute(insert, position).rows[0][0]
        return as_json(id=order, link=f"/orders/{order}", signature=digest(order))

    assert search(worker).verdict == HOLDS


@pytest.mark.parametrize(("is_atomic", "verdict"), [(True, HOLDS), (False, "undecided")])
def test_the_time_may_differ_after_a_pause_but_the_rest_may_not(is_atomic, verdict):
    def worker(me):
        started = time.time()
        count = me.redis.incr("n")
        latest = int(me.redis.get("n"))
        shown = time.strftime("%b %d, %H:%M:%S", time.gmtime(time.time()))
        footer = f"Issued {shown} in {time.time() - started:.0f} s"
        return as_page(f"<p>Ticket {count if is_atomic else latest}</p><p>{footer}</p>")

    assert search(worker, pauses=1, deadline=90_000).verdict == verdict
