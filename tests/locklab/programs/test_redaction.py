"""A report shows no secret, but its commands still run, and JSON has exact values."""

import json
import re

import pytest

from locklab import explore, serializable
from locklab.command.replay_line import using_arguments
from locklab.command.result import FORMATS, render_exploration, render_replay
from locklab.engine.model.redaction import quoted, without_secrets
from locklab.engine.replay import replay

TOKEN, EMAIL = "sk_live_51HxYz9AbCdEf0123456789", "zoltan@example.org"
URL = "redis://:sword!fish#Blue@cache/0"
FRAGMENT = re.compile("51HxYz|23456789|zoltan|sword|Blue")


def passes(me):
    me.redis.setex(f"reset:{TOKEN}", 60, URL)
    if me.redis.incr(f"login:{EMAIL}") > 1:
        raise RuntimeError(f"key {TOKEN} refused for {EMAIL}")


def fails(me):
    me.redis.set(f"reset:{TOKEN}", URL)
    count = int(me.redis.get(f"login:{EMAIL}") or 0)
    me.redis.set(f"login:{EMAIL}", count + 1)
    return TOKEN


def is_undecided(me):
    me.redis.incr("n")
    raise RuntimeError(f"{URL} refused {EMAIL}")


def every_format(result, folder, capsys):
    result.show(False, [folder / f"report{suffix}" for suffix in FORMATS], all_steps=True)
    return [capsys.readouterr().out, *(file.read_text() for file in folder.iterdir())]


@pytest.mark.parametrize(("worker", "exit_code"), [(passes, 0), (fails, 1), (is_undecided, 2)])
def test_no_format_shows_a_secret(worker, exit_code, tmp_path, capsys):
    found = explore(worker, check=serializable, pauses=0)
    result = render_exploration(found)
    assert result.exit_code == exit_code
    for text in (str(found), found._repr_html_(), *every_format(result, tmp_path, capsys)):
        assert "masked-" in text and not FRAGMENT.findall(text)


def test_a_hashed_key_has_the_same_name_in_sentences_and_steps():
    def worker(me):
        key = "schedule-" + "ca8bb738f2" * 4
        me.redis.set(key, int(me.redis.get(key) or 0) + 1)

    text = str(explore(worker, check=serializable, pauses=0))
    assert set(re.findall(r"schedule-\w+\.*", text)) == {"schedule-ca8bb7..."}


def test_an_unfinished_replay_shows_no_secret(tmp_path, capsys):
    result = render_replay(replay(fails, schedule="A A", partial=True))
    assert not FRAGMENT.findall("".join(every_format(result, tmp_path, capsys)))


def test_the_replay_command_is_exact(tmp_path, capsys):
    with using_arguments(["explore", "job", "--set", f"user={EMAIL}"]):
        result = render_exploration(explore(fails, check=serializable, pauses=0))
        assert all(f"user={EMAIL}" in text for text in every_format(result, tmp_path, capsys))


def test_json_has_exact_values(capsys):
    render_exploration(explore(fails, check=serializable, pauses=0)).show(True, [])
    data = json.loads(capsys.readouterr().out)
    assert f"login:{EMAIL}" in data["compared"]
    assert f"GET login:{EMAIL}" in [step["command"] for step in data["counterexample"]["steps"]]


@pytest.mark.parametrize(
    "text",
    [
        f"add --ignore cache:{EMAIL} --ignore 'a b:{TOKEN}' and run it again",
        f"add .ignoring('log', 'cache:{EMAIL}') to the invariant",
        "Oauth2TokenController@store, UploadToS3BucketCommand, Version20240101120000.php",
        "http://shop:8000/@ana at 17672256000000000000, utf8mb4_0900_ai_ci, token-A-1",
        "['password' => $password], WHERE password = ?",
        "UPDATE users SET api_key = 'token-B-1'",
    ],
)
def test_options_and_names_are_unchanged(text):
    assert without_secrets(text) == text


@pytest.mark.parametrize(
    "text",
    [
        "mysql://root:sword/fi@Blue@db/shop",
        r'{"url":"redis:\/\/:sword@cache"}',
        '{"api_key": "sword Blue"}',
        "UPDATE users SET `password` = 'Blue'",
        "GET /a?to=zoltan%40example.org&secret=Blue",
        f"api_key={TOKEN}",
        "eyJhbGciOi.zoltan.Blue",
        "51HxYz9AbC...f0123456789",
    ],
)
def test_other_spellings_are_masked(text):
    hidden = without_secrets(text)
    assert not FRAGMENT.search(hidden.replace("password", ""))
    assert without_secrets(hidden) == hidden


def test_different_values_stay_different():
    first, second, third = without_secrets("ana@a.org ben@a.org ana@a.org").split()
    assert first == third != second


def test_a_summary_hides_the_whole_login():
    assert quoted(f"using {URL}") == quoted("using redis://me:my!pass@cache/0")
    assert quoted(URL) == "redis://*@cache/0"
