"""LIVEWIRE requests, against the imitation of Livewire's protocol in `livewire_app.php`."""

import json
from pathlib import Path

import pytest

from locklab import LabkitError, assert_holds, replay, request
from locklab.programs.web import livewire
from locklab.programs.web.syntax import parse_request
from locklab.web.responses.livewire import LivewireResponse

APP = str(Path(__file__).with_name("livewire_app.php"))


def slow(test):
    return pytest.mark.slow(pytest.mark.needs("php", "virtual-time")(test))


def check(text, **options):
    return assert_holds(text, app=APP, set={"XMAS": 1}, pauses=0, **options)


def reply(errors=(), checksum="a", prefix="", data=(), **effects):
    snapshot = json.dumps({"data": data, "memo": {"errors": errors}, "checksum": checksum})
    body = json.dumps({"components": [{"snapshot": snapshot, "effects": effects}]})
    return LivewireResponse.of(200, [], (prefix + body).encode())


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        ("pages::shop.cart.add", ("pages::shop.cart", "", "add", [])),
        ("row[2].add(7, 'a, (b)', \"it's\")", ("row", "2", "add", [7, "a, (b)", "it's"])),
        ("'row[id=1.5].add(red, [1, null])'", ("row", "id=1.5", "add", ["red", [1, None]])),
        (
            "cart.add({7: true, id: {id}}, 007)",
            ("cart", "", "add", [{"7": True, "id": "3"}, "007"]),
        ),
    ],
)
def test_an_action_is_written_as_in_a_template(text, parts):
    parsed = parse_request(f"LIVEWIRE /shop {text} items[0][n]:={{id}} page==2")
    filled = parsed.with_values({"id": 3})
    assert tuple(vars(filled.action).values()) == parts
    assert (filled.target, filled.fields) == ("/shop?page=2", (("items.0.n", 3),))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("LIVEWIRE", "a component and its method"),
        ("LIVEWIRE /shop add code=1", "a component and its method"),
        ("LIVEWIRE /shop cart.add(7", "a component and its method"),
        ("LIVEWIRE /shop cart.add(7 8)", "Separate them with commas"),
        ("LIVEWIRE /shop cart.add --form", "Remove --form"),
        ("LIVEWIRE /shop cart.add tags[]=a", "whole value"),
    ],
)
def test_a_malformed_action_is_explained(text, message):
    with pytest.raises(LabkitError, match=message):
        parse_request(text)


def test_fields_take_placeholders_and_keep_other_braces():
    parsed = parse_request("""POST / a={id} b:={id} c:='["{id}"]' 'd=No. {id}, {name}'""")
    body = json.loads(parsed.with_values({"id": 7}).encode()[1])
    assert body == {"a": "7", "b": 7, "c": ["7"], "d": "No. 7, {name}"}
    with pytest.raises(LabkitError, match=r"\{id\} is not a field"):
        parsed.with_values({})


def test_an_update_goes_to_the_application_whatever_host_the_page_names():
    html = """<p wire:snapshot='{"data": [], "memo": {"name": "cart"}}'>
        <script data-update-uri="https://shop.test/update"></script>"""
    (cart,) = livewire.components_of("/shop", html)
    sent = cart.update(parse_request("LIVEWIRE /shop cart.add"))
    assert (sent.target, dict(sent.headers)["Referer"]) == ("/update", "http://localhost/shop")


@pytest.mark.parametrize(
    ("response", "description", "is_refusal"),
    [
        (reply({"a": ["Gone."]}, html="<p>Form</p>"), 'a validation error ("Gone.")', True),
        (reply(returnsMeta=[{"errors": {"a": ["Gone."]}}]), 'a validation error ("Gone.")', True),
        (reply(returnsMeta=[{"status": 409}]), "409", True),
        (reply(redirect="http://localhost/thanks"), "a redirect to /thanks", False),
        (reply(html="<p wire:id='x'>Hi <b>Ana</b></p>"), '200 ("Hi Ana")', False),
        (reply(islandFragments=["<p>Hi</p>"]), '200 ("Hi")', False),
        (reply(returns=[False]), '200 ({"returned": false})', False),
        (
            reply(prefix='{"stream":true,"body":{},"endStream":true}', html="Hi"),
            '200 ("Hi")',
            False,
        ),
        (LivewireResponse.of(302, [(b"location", b"/login")], b""), "302 to /login", False),
        (LivewireResponse.of(200, [], b"dumped"), '200 ("dumped")', False),
    ],
)
def test_a_reply_is_quoted_by_what_the_user_gets(response, description, is_refusal):
    assert (response.describe(), response.is_refusal) == (f"got {description}", is_refusal)


def test_a_trace_does_not_call_a_translated_status_http():
    assert repr(reply(redirect="/thanks")) == "a redirect to /thanks"
    assert repr(reply()) == "HTTP 200"


def test_events_are_compared_but_checksums_are_not():
    assert reply(html="Hi", checksum="a") == reply(html="Hi", checksum="b")
    sold, busy = (reply(html="Hi", dispatches=[{"name": name}]) for name in ("sold", "busy"))
    assert not sold.resembles(busy)
    assert sold.compared_parts()["response.events.name"] == '[0] "sold"'


def test_properties_are_compared_but_are_no_part_of_the_message():
    form = [{"code": "INV-1", "sizes": [["m"], {"s": "arr"}]}, {"class": "Form", "s": "form"}]
    data = {"form": form, "rows": [None, {"keys": [7, 8], "s": "elcl"}]}
    filled, plain = reply(html="Hi", data=data), reply(html="Hi")
    assert plain.compared_parts() == {"response.text": '"Hi"'}
    assert filled.compared_parts().items() >= {
        ("response.properties.form.code", '"INV-1"'),
        ("response.properties.form.sizes", '[0] "m"'),
        ("response.properties.rows", "[0] 7, [1] 8"),
    }
    assert filled.resembles(plain)
    assert filled.describe() == plain.describe()


def test_a_reply_with_only_properties_is_empty_only_if_it_usually_has_more():
    quiet = reply(data={"rate": 2})
    assert not quiet.lacks(quiet)
    assert quiet.lacks(reply(data={"rate": 2}, returns=[2])) == {"body"}
    assert reply(data={"rate": None}).lacks(quiet) == {"response.properties.rate"}


def test_only_a_validation_error_in_a_reply_lets_the_user_try_again():
    assert reply({"a": ["Busy."]}).invites_retry
    assert not LivewireResponse.of(422, [], b"").invites_retry


@slow
def test_a_race_fails_and_its_fix_passes():
    with pytest.raises(AssertionError) as raised:
        check("LIVEWIRE /gifts?v=3 shop.gift-form.claim form.code=XMAS", first=True)
    assert (
        "both got a redirect to /thanks; one at a time, the second gets a validation error "
        '("That gift is gone.")'
    ) in " ".join(str(raised.value).split())
    before = "LIVEWIRE /gifts gift-form.pick('XMAS')"  # The next action finds the code in place.
    worker = request(APP, "LIVEWIRE /gifts gift-form.claimAtomically", before=before)
    assert_holds(worker, set={"XMAS": 1}, pauses=0)


@slow
def test_instances_and_lazy_components_are_found():
    actions = {"A": "row[2].add(1)", "B": "row[product=7].add(2)", "C": "child.add(3)"}
    workers = {name: f"LIVEWIRE /gifts?v=bundled {action}" for name, action in actions.items()}
    totals = [f"final:cart:{each}" for each in ("8=1", "7=2", "child=3")]
    check(workers, before="A=LIVEWIRE /gifts panel.add(4)", check=totals)


@slow
def test_a_double_click_that_works_twice_does_not_pass():
    with pytest.raises(AssertionError, match="repeat:/gifts"):
        check("LIVEWIRE /gifts row[1].add(1)", before="AB=GET /gifts")


@slow
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("/gifts gift-form.claim", r'error \("The code field is required."\).*Check form.code '),
        ("/gifts gift-form.clam", "got 419 .* a method or a property is unknown"),
        ("/gifts gift.claim", 'no component "gift". It has: shop.gift-form, row, panel, child'),
        ("/gifts row.add(1)", r'2 instances of "row"\. .*row\[1\]\.add.*properties are: product'),
        ("/gifts?v=none row[1].add(1)", "Add @livewireScripts"),
        ("/account profile.save", "redirected to /login, .* Log in first"),
        ("/checkout basket.pay", "redirected to /gifts, .* what the page requires"),
        ("/nowhere cart.add", "That page got 404"),
    ],
)
def test_an_action_that_cannot_run_says_what_to_do(text, message):
    with pytest.raises(LabkitError, match=message):
        check(f"LIVEWIRE {text}")


@slow
def test_an_action_that_only_shows_why_it_does_nothing_is_quoted():
    with pytest.raises(AssertionError, match=r'worker A got 200 \("We are closed."\)'):
        check("LIVEWIRE /gifts gift-form.peek")


@slow
def test_a_preparatory_action_must_be_accepted():
    with pytest.raises(LabkitError, match=r"preparatory request .* got a validation error"):
        check("GET /gifts", before="LIVEWIRE /gifts gift-form.claim")


@slow
def test_a_search_without_a_setup_cannot_load_the_page():
    with pytest.raises(LabkitError, match="needs a request for its page"):
        replay(request(APP, "LIVEWIRE /gifts panel.add(1)"), "A")
