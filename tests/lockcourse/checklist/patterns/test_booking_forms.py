"""What a booking's form meets: a retry, the Back button, a cancellation and a deadline."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lockcourse.checklist.code.folders import DATABASES, LANGUAGES, base_language
from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_laravel_and_another,
    requirements,
    scenario,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

LISTINGS = {
    "no_overlap": ("book_room", "rooms (id) VALUES (1), (2)"),
    "no_overlap/shared_capacity": ("book_unit", "room_types (id, units) VALUES (1, 1), (2, 1)"),
}
HOLD = "no_overlap", "hold"
CANCEL = "UPDATE bookings SET cancelled_at = '2020-01-01'"
SET_ZONE = "<?php function setZone($zone) { date_default_timezone_set($zone); }"
each_listing = pytest.mark.parametrize("pattern", LISTINGS)
each_stack = pytest.mark.parametrize(
    "framework, database",
    [
        pytest.param(framework, database, marks=in_laravel_and_another(framework, database))
        for framework in LANGUAGES
        for database in DATABASES
    ],
)


class Site:
    """Submits forms, and records the IDs that the callback receives."""

    def __init__(self, worker: Any, pattern: str) -> None:
        self.worker = worker
        self.lab = worker.lab
        self.function = LISTINGS[pattern][0]
        self.saved: list[int] = []

    def book(self, token: str, hour: int = 10, room: int = 1) -> Any:
        period = scenario("no_overlap")["period"](hour, hour + 2)
        arguments = token, room, *period, self.saved.append
        return self.worker.call(self.function, self.worker.db, *arguments)

    def active(self) -> list[int]:
        rows = self.lab.sql("SELECT id FROM bookings WHERE cancelled_at IS NULL ORDER BY id")
        return [booking_id for (booking_id,) in rows]


def run(
    pattern: str,
    framework: str,
    database: str,
    story: Callable[[Site], None],
    variant: str = "",
    php: str = SET_ZONE,
) -> None:
    def steps(worker: Any) -> None:
        worker.lab.sql(f"INSERT INTO {LISTINGS[pattern][1]}")
        story(Site(worker, pattern))

    case = Case("story", steps, lambda lab: "", workers="A", variant=variant)
    with Lab(pattern, case, framework, database) as lab:
        if base_language(framework) == "php":
            lab.sources.append(php)
        lab.run()


@each_stack
@pytest.mark.parametrize("pattern, variant", [*((one, "") for one in LISTINGS), HOLD])
def test_a_token_books_once(pattern: str, variant: str, framework: str, database: str) -> None:
    def story(site: Site) -> None:
        booked = site.book("form")
        assert site.lab.value("SELECT id FROM bookings WHERE token = 'form'") == booked
        assert site.book("form") == booked
        assert site.book("other form") is None
        assert site.book("form", room=2) is None, "The server picked another room for the retry."
        for hour in 11, 14:
            assert site.book("form", hour=hour) is None, "The server picked a later start."

        for column in "starts_at", "ends_at":
            change = f"UPDATE bookings SET {column} = {{}}"
            site.lab.sql(change.format(literal(11)))
            assert site.book("form") is None, "The booking was shortened."
            site.lab.sql(change.format(literal(10 if column == "starts_at" else 12)))
        site.lab.sql(f"UPDATE bookings SET starts_at = {literal(20)}, ends_at = {literal(22)}")
        assert site.book("form") is None, "The booking was moved."
        assert site.book("form", hour=20) == booked
        assert [booked] == site.active() == site.saved

        site.lab.sql(CANCEL)
        assert site.book("form", hour=20) is None
        assert site.active() == []
        assert [site.book("new form", hour=20)] == site.active()
        for without_random_id in "", ":1:10:12":  # Every guest would share these.
            with pytest.raises(CodeError, match="a form ID"):
                site.book(without_random_id)

    literal = scenario("no_overlap")["literal"]
    run(pattern, framework, database, story, variant)


#: Controllers that get the room or its type as an object, as on `/rooms/{room}/bookings`.
LARAVEL_CONTROLLER = r"""<?php function formToken($name) {
    $bound = (new \App\Models\Room)->forceFill(['id' => $roomId = $typeId = 1, 'name' => $name]);
    $request = \Illuminate\Http\Request::create('/?form_id=form&from=10&until=12');
    $route = (new \Illuminate\Routing\Route('GET', '/', fn () => null))->bind($request);
    $route->setParameter('room', $bound);
    $route->setParameter('type', $bound);
    $request->setRouteResolver(fn () => $route);
    return %s;
}"""
PHP_CONTROLLER = """<?php function formToken($name) {
    $room = $type = new class($name) {
        public function __construct(private string $name) {}
        public function __toString() { return $this->name; }
    };
    [$formId, $roomId, $typeId, $from, $until] = ['form', 1, 1, '10', '12'];
    return %s;
}"""


@each_stack
@each_listing
def test_the_printed_token_survives_an_edit_to_the_room(
    pattern: str, framework: str, database: str
) -> None:
    [expression] = re.findall(
        r"another time: (.*)\.\n", render(pattern, framework, database).source
    )

    def story(site: Site) -> None:
        def token(name: str) -> str:
            if base_language(framework) == "php":
                return site.worker.call("form_token", name)
            form = {"form_id": "form", "from_text": "10", "until_text": "12"}
            return eval(expression, form | dict(room=name, room_type=name, room_id=1, type_id=1))

        booked = site.book(token("Attic"))
        assert site.book(token("Loft")) == booked
        site.lab.sql(CANCEL)
        assert site.book(token("Studio")) is None, "A late retry undid the cancellation."
        assert token("Attic") == "form:1:10:12"

    controller = LARAVEL_CONTROLLER if framework == "laravel" else PHP_CONTROLLER
    run(pattern, framework, database, story, php=controller % expression)


@each_stack
@each_listing
def test_a_caller_can_try_each_room_in_turn(pattern: str, framework: str, database: str) -> None:
    def story(site: Site) -> None:
        tokens = "first", "second", "second", "third"
        ids = [site.book(token) or site.book(token, room=2) for token in tokens]
        first, second = site.active()
        assert ids == [first, second, second, None]
        assert site.saved == [first, second]

    run(pattern, framework, database, story)


@pytest.mark.parametrize(
    "framework", [pytest.param("laravel", marks=requirements("laravel", "mysql"))]
)
@pytest.mark.parametrize("filled_by", ["database", "hook"])
@each_listing
def test_a_uuid_key_is_returned_as_stored(pattern: str, framework: str, filled_by: str) -> None:
    php = r"""<?php namespace App\Models;
    class Booking extends \Illuminate\Database\Eloquent\Model {
        public $timestamps = false;
        public $incrementing = false;
        protected $keyType = 'string';
        protected static function booted() { %s }
    }"""
    hook = r"static::creating(function ($new) { $new->id = \Illuminate\Support\Str::uuid(); });"

    def story(site: Site) -> None:
        site.lab.sql("ALTER TABLE bookings MODIFY id CHAR(36) NOT NULL DEFAULT (UUID())")
        ids = [site.book("form"), site.book("form")]
        assert ids == site.active() * 2 == site.saved * 2

    run(pattern, framework, "mysql", story, php=php % (hook if filled_by == "hook" else ""))


@each_stack
def test_a_hold_lasts_its_time_in_any_zone(framework: str, database: str) -> None:
    def story(site: Site) -> None:
        def move_to(zone: str) -> None:
            if base_language(framework) == "php":
                site.worker.call("set_zone", zone)

        move_to("America/New_York")
        held = site.book("form")
        assert site.book("form") == held
        assert site.lab.value("SELECT held_until FROM bookings") == site.lab.now + 900
        move_to("UTC")
        for seconds, active in (899, [held]), (1, []):
            site.lab.advance(seconds)
            site.worker.call("expire_bookings", site.worker.db)
            assert site.active() == active

    run("no_overlap", framework, database, story, "hold")


@pytest.mark.parametrize("framework", LANGUAGES)
@each_listing
def test_the_first_screen_explains_cancelled_at_without_adding_it(
    pattern: str, framework: str
) -> None:
    """A new column would be empty for bookings that another column marks as cancelled."""
    code = render(pattern, framework, "mysql")
    assert "Replace cancelled_at with" in code.excerpt
    assert "because you delete them, add it as a nullable timestamp" in code.excerpt
    if code.schema_kind != "models":
        assert "cancelled_at" not in code.schema_excerpt
