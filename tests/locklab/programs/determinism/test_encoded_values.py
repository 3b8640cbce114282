"""Only the random fields of a value are ignored, however it is encoded, signed or escaped."""

import base64
import json

import pytest

from locklab import assert_holds, explore, serializable
from locklab.engine.model.formatting import format_value
from locklab.engine.model.verdict import Verdict
from locklab.programs.determinism.random_values import RANDOM, ValueMap, differences

#: Signatures without a slash, with an early one, and with several.
SEALS = (
    "q8Zz19dqXw0Lk3Rt7YbNc2Vm5Ha=",
    "u7/Kp40sWe9Jd2Fg6TnBx1Cy8Ma=",
    "/9Lr/3vQa//oP5Dk8Zs1Gh4Ej0w=",
)


def shown(first: str, second: str) -> str:
    """Return the first run's value as it is compared, after an experiment with the second."""
    value_map, lines = ValueMap({}, "A", 57), ((first.encode(),),)
    for number, found in enumerate(differences(lines, ((second.encode(),),)), 1):
        assert found.kind == RANDOM
        value_map.bind(value_map.choose_canonical(found, number, 0), found.canonical)
    return format_value(value_map.canonicalize(lines)[0][0])


def packed(**fields: object) -> str:
    return base64.b64encode(json.dumps(fields).replace("/", r"\/").encode()).decode()


@pytest.mark.parametrize("slash", ["/", r"\/", r"\\/"])
@pytest.mark.parametrize("run", range(len(SEALS)))
def test_data_between_two_signatures_stays_visible(run, slash):
    def form(run):
        seal, nonce = SEALS[run % 3], SEALS[(run + 1) % 3].swapcase()
        return f'["{seal}",50,"receipts/17/{nonce.lstrip("/")}"]'.replace("/", slash)

    expected = '["token-A-1",50,"receipts/17/token-A-2"]'.replace("/", slash)
    assert shown(form(run), form(run + 1)) == expected


@pytest.mark.parametrize(
    ("encode", "expected"),
    [
        (lambda seal: packed(a=seal, n=50, b=seal), 'token-A-1({"a": "?", "n": 50, "b": "?"})'),
        (lambda seal: f"form={packed(n=500, a=seal)}", 'form=token-A-1({"n": 500, "a": "?"})'),
        (lambda seal: packed(f=packed(n=5, a=seal)), 'token-A-1({"f": "?({"n": 5, "a": "?"})"})'),
        (lambda seal: f"receipts/17/{ord(seal[0])}", "token-A-1(receipts/17/?)"),
        (lambda seal: packed(u=f"pay/50/x{seal}"), r'token-A-1({"u": "pay\/50\/?"})'),
    ],
)
def test_an_encoded_value_shows_its_data(encode, expected):
    assert shown(encode(SEALS[0]), encode(SEALS[1])) == expected


@pytest.mark.parametrize("slash", ["/", r"\/"])
@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("a8Zz19dq/70/k3Rt7YbN", "77/c0d1e/70/Yb2/m5Ha9", "token-A-1/70/token-A-2"),
        ("a8Zz19dq/70/k3Rt7YbN", "77/c0d1e5/70/Yb2/m5Ha", "token-A-1/70/token-A-2"),
        ("a8Zz19dq/70/k3Rt7YbN", "77bc0d1e5/70/Yb2Vm5Ha9", "token-A-1/70/token-A-2"),
        ("a8Z/7/dq1k3Rt7YbN", "77bc0d/e5Y/7/m5Ha", "token-A-1"),
        ("a8Zz/19dq", "a8Zz/77bc0d1e/19dq", "a8Zz/token-A-1"),
    ],
)
def test_a_path_segment_is_data_if_it_keeps_its_place(first, second, expected, slash):
    first, second, expected = (text.replace("/", slash) for text in (first, second, expected))
    assert shown(first, second).partition("(")[0] == expected


@pytest.mark.parametrize(
    ("form", "suffix"),
    [
        ("{0}-70-{0}", "(?-70-?)"),
        ("{0}_-7.50", "(?_-7.50)"),
        ("17_{0}_paid", "(17_?_paid)"),
        ("order_{0}", ""),
        ("{0}-w-70", "(?-70)"),
        ("01941f29-7000-7000-8000-0000000{1}", ""),
    ],
)
def test_data_that_is_joined_to_an_id_stays_visible(form, suffix):
    first, second = form.format("-8Zz19dq", "0a3f1"), form.format("7_bc0d1e", "b77c2")
    assert shown(first, second) == f"token-A-1{suffix}"


def test_the_parts_of_a_jwt_are_separate_although_digits_surround_the_dot():
    claims = [packed(jti=jti, n="12t") for jti in ("a8Zz19dq11", "77bc0d1e22")]
    claims = [each.rstrip("=") for each in claims]
    assert claims[0][-1].isdigit()
    first, second = f"{claims[0]}.7{SEALS[0]}", f"{claims[1]}.x{SEALS[1]}"
    assert shown(first, second) == 'token-A-1({"jti": "?", "n": "12t"}).token-A-2'


def test_a_signature_is_the_same_token_with_and_without_escapes():
    value_map = ValueMap({}, "A", 57)
    value_map.bind(rb"a8Zz\\/19dq", rb"7\\/7bc0d1e")
    assert value_map.translate_reply(b"+a8Zz\\/19dq\r\n") == b"+7\\/7bc0d1e\r\n"
    assert value_map.canonicalize(((b"7/7bc0d1e",),)) == ((b"a8Zz/19dq",),)


def test_an_id_that_equals_an_earlier_canonical_one_stays_distinct():
    three, four, five = (b"6955b9000000%d" % us for us in (3, 4, 5))
    value_map = ValueMap({}, "A", 57)
    value_map.bind(value_map.choose_canonical(*differences(((four,),), ((five,),)), 1, 0), three)
    ((first, second),) = value_map.canonicalize(((three, four),))
    assert first == four != second
    value_map.bind(five, second)
    value_map.bind(four, four)  # a command that repeats an ID must not change its meaning
    assert value_map.translate_reply(b"+%s %s\r\n" % (four, five)) == b"+%s %s\r\n" % (three, four)


def test_a_token_that_happens_to_have_its_canonical_value_is_mapped():
    three, four, five = (b"a8Zz19dq%d" % us for us in (3, 4, 5))
    known = {}
    ValueMap(known, "A", 57).choose_canonical(*differences(((four,),), ((five,),)), 1, 0)
    value_map = ValueMap(known, "A", 57)
    value_map.bind(four, three)
    value_map.bind_unchanged(value_map.canonicalize(((four,),)))
    assert value_map.translate_reply(b"+%s\r\n" % three) == b"+%s\r\n" % four


SIGNED_FORM = """
$amount = %s;
$reference = uniqid('', true);
$form = base64_encode(json_encode(['reference' => $reference, 'amount' => $amount]));
$seal = base64_encode(hash_hmac('sha512', $form, 'key', true));
$redis->set($name, json_encode(compact('form', 'seal', 'reference')));
$redis->set("seal:$name", $seal);
if (json_decode($redis->get($name))->seal !== $redis->get("seal:$name")) exit(1);
"""


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize(
    ("amount", "verdict"),
    [
        ("$redis->incr('n')", Verdict.HOLDS),
        ("[$redis->incr('n'), $redis->get('n')][1]", Verdict.VIOLATED),
    ],
)
def test_the_amount_in_a_signed_form_is_compared(php, amount, verdict):
    assert explore(php(SIGNED_FORM % amount), check=serializable, pauses=0).verdict == verdict


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize("new_id", ["uniqid()", "md5(uniqid())"])
def test_ids_from_neighbouring_microseconds_stay_distinct(php, new_id):
    worker = php(f"""
        for ($i = 0; $i < 2; $i++) {{
            $redis->incr("n$i");
            $redis->sAdd("ids:$name", $ids[] = {new_id}, $ids[] = {new_id});
        }}
        $redis->set($name, implode(' ', $ids));
        if ($redis->get($name) === implode(' ', $ids)) $redis->incr("intact");
    """)

    def all_are_stored(lab):
        counts = lab.redis.scard("ids:A"), lab.redis.scard("ids:B"), int(lab.redis.get("intact"))
        return None if counts == (4, 4, 2) else f"the counts are {counts}"

    assert_holds(worker, check=[serializable, all_are_stored], pauses=0)
