"""What has a secret's name is masked by its value, and printed commands and options still work."""

import glob
import html
import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path
from urllib.parse import quote, quote_plus

import pytest

from locklab import LabkitError, assert_holds, explore, process, replay, request, serializable
from locklab.__main__ import main
from locklab.command.replay_line import command_line, using_arguments
from locklab.engine.invariants.locks.findings import Acceptance
from locklab.engine.model.formatting import excerpt, shortened
from locklab.engine.model.reasons import Risk
from locklab.engine.model.redaction import masked, quoted, reading_variables, without_secrets
from locklab.engine.model.secret_values import remember, without_known_secrets
from locklab.programs.printed_output import comparable_lines
from locklab.programs.secret_sources import collect_for_program
from locklab.stores.rows import remember_secrets

#: Every encoding changes this, and no guess from its shape recognizes it.
AWKWARD = "Zq7w/Xk2v'Jm4t\"Yh8r&Wd3p #Vb6n+Uc9sé\\Tf5g%41*"
KEY = "Qx2z-Lm9v-Zp4k1Rt8w7Hn-Gj3c"
PHP = """<?php
$redis = new Redis();
$redis->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
$name = getenv("LABKIT_WORKER");
"""
PDO = """$db = new PDO("mysql:host=127.0.0.1;port=" . getenv("DB_PORT") . ";dbname="
    . getenv("DB_DATABASE"), "user", "", [PDO::ATTR_EMULATE_PREPARES => $name == "A"]);
"""


def leaks(text, *secrets):
    return [part for each in secrets for part in re.findall(r"\w{4,}", each) if part in text]


def in_json(text):
    return json.dumps(text).replace("/", r"\/")


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def run(monkeypatch, capsys):
    """Run `locklab explore`, and return its exit code and everything that it has printed."""

    def run(*arguments):
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", *arguments])
        try:
            code = main()
        except SystemExit as stop:
            code = stop.code
        return code, "".join(capsys.readouterr())

    return run


ENCODINGS = {
    "none": str,
    "url": lambda text: quote(text, safe=""),
    "form": quote_plus,
    "json": in_json,
    "sql": lambda text: text.replace("'", "''"),
    "html": html.escape,
    "shell": shlex.quote,
    "glob": glob.escape,
    "json in json in sql": lambda text: in_json(in_json(text)).replace("\\", "\\\\"),
    "json in a form": lambda text: quote_plus(in_json(text)),
}


@pytest.mark.parametrize("encode", ENCODINGS.values(), ids=ENCODINGS)
def test_a_secret_is_masked_in_any_encoding_wherever_it_is_cut(encode):
    remember("API_KEY", AWKWARD)
    text = f"before {encode(AWKWARD)} after"
    assert re.fullmatch(r"before \S{0,8}masked-API_KEY\S{0,8} after", without_secrets(text))
    cuts = [shortened(text, width) for width in range(10, len(text))]
    cuts += (f"{text[:end]}…" for end in range(len(text)))
    cuts += (excerpt(text, text[:start], 60) for start in range(len(text)))
    # What is left of one word before or after a cut can be too short to be recognized.
    assert [cut for cut in cuts if len(leaks(without_secrets(cut), AWKWARD)) > 1] == []


def test_a_line_that_ends_within_a_secret_shows_none_of_it():
    remember("API_KEY", KEY)
    assert without_secrets(f'prints "sent {KEY[:12]}"') == 'prints "sent masked-API_KEY"'


def test_a_printed_line_shows_no_rest_of_a_secret():
    remember("PIN_SECRET", "Blue-fish2!Gold!cod3!Pink")
    [line] = comparable_lines(["sent Blue-fish2!Gold!cod3!Pink"])
    assert without_secrets(line) == f"sent {'#'.join(['masked-PIN_SECRET'] * 3)}"


def test_a_summary_shows_no_word_of_a_secret():
    remember("PASSWORD", "correct horse battery")
    assert masked("sent correct horse battery") == quoted("sent correct horse battery") == "sent *"


def test_a_short_secret_is_masked_only_as_a_word():
    remember("DB_PASSWORD", "tiger")
    assert without_secrets("tigers, to%20tiger") == "tigers, to%20masked-DB_PASSWORD"


@pytest.mark.parametrize(
    "line",
    [
        f"MAPS_KEY={KEY}",
        f"export CRM_CLIENT_ID='{KEY}'  # a comment",
        f"AWS_ACCESS_KEY_ID = {KEY} # a comment\r",
        f'A={KEY[:9]}\nSTRIPE_SECRET="${{A}}{KEY[9:]}"',
        f"APP_KEY=base64:{KEY}",
        f"LOCK_REDIS_PASSWORD={KEY}",
        f"DATABASE_URL=mysql://shop:{KEY}@db/shop",
        f"SMS_URL=https://sms.test/send?api_key={KEY}",
    ],
)
def test_a_secret_in_the_applications_env_file_is_masked(line):
    Path("shop/public").mkdir(parents=True)
    Path("shop/.env.local").write_text(f"APP_NAME=Shop\n{line}\n")
    collect_for_program(["--app", "shop/public"], {})
    assert re.fullmatch(r"masked-\w+", without_known_secrets(KEY))


@pytest.mark.parametrize(
    "argument",
    [
        f"A=POST /sync 'Authorization:Bearer {KEY}'",
        f"POST /sync 'cookie:theme=dark; session={KEY}'",
        f"POST /sync X-Client-Id:{KEY}",
        f"--before=A=POST /login password={KEY}",
        f"GET /sync?access_token={KEY}",
        f"env SMS_TOKEN={KEY} php job.php",
        f"php job.php --api-key {KEY}",
        f"sh -c 'job --password={KEY}'",
        f"mysql://me:{KEY}@localhost/shop",
    ],
)
def test_a_printed_command_reads_its_secret_from_a_variable(argument):
    collect_for_program([argument], {})
    with using_arguments([argument]):
        line = f"printf '%s\\n' {command_line()}"
    [name] = re.findall(r"\$\{(\w+):\?\}", line)
    assert not leaks(line, KEY)
    if os.name == "posix":
        shell = {"shell": True, "capture_output": True, "text": True}
        assert subprocess.run(line, env={name: KEY}, **shell).stdout.endswith(f"\n{argument}\n")
        assert subprocess.run(line, env={}, **shell).stdout == ""


def test_a_secret_that_was_typed_in_an_encoding_has_a_variable_of_its_own():
    collect_for_program(words := ["mysql://me:Qx2z%2FLm9v@db"], {"DB_PASSWORD": "Qx2z/Lm9v"})
    with using_arguments(words):
        assert command_line().endswith(' mysql://me:"${DB_PASSWORD_ENCODED:?}"@db')


def test_a_python_call_reads_its_secret_from_a_variable():
    remember("SMS_TOKEN", AWKWARD)
    source = reading_variables(repr(["job", f"--token={AWKWARD}"]))
    assert source == """['job', '--token=' + os.environ["SMS_TOKEN"]]"""


@pytest.mark.parametrize(
    "word",
    [
        *("REDIS_PASSWORD=null", "DB_PASSWORD=root", "DB_PASSWORD=bookings", "MAIL_PASSWORD=1234"),
        *("JWT_SECRET=/run/secrets/jwt", "PRIVATE_KEY=storage/oauth.key", "TOKEN_TTL=86400000"),
        *("CACHE_KEY=products", "SORT_KEY=updated_at"),
        *("STOCK_KEY=stock:widget:7", "LOCK_KEY=nightly-report", "SESSION_COOKIE=shop_session"),
        *("Idempotency-Key:order-17-pay", "Authorization:{access_token}", "card_token=tok_visa_1"),
        "token:17000000",
    ],
)
def test_other_values_stay_readable(word):
    name, value = re.split("[:=]", word, maxsplit=1)
    if name.isupper():
        collect_for_program([], {name: value, "DB_DATABASE": "bookings"})
    else:
        collect_for_program([f"POST /pay {word}"], {})
    assert without_known_secrets(value) == value


@pytest.mark.parametrize(
    ("table", "column", "is_masked"),
    [
        *(("users", name, True) for name in ("password", "api_token", "apiKey", "client_secret")),
        *(("jobs", name, False) for name in ("lock_token", "fencing_token", "idempotency_key")),
        ("locks", "token", False),
        ("cache", "key", False),
        ("orders", "client_id", False),
        ("users", "password_changed_at", False),
    ],
)
def test_a_columns_name_decides(table, column, is_masked):
    remember_secrets(table, column, [KEY, 170_000_000, None])
    assert (without_known_secrets(KEY) != KEY) == is_masked
    assert without_known_secrets("170000000") == "170000000"


def test_a_suggested_acceptance_covers_only_the_key_with_the_secret():
    remember("SMS_TOKEN", KEY)
    offer = without_secrets(str(Acceptance.for_key(Risk.KEPT_LOCK, f"lock:{KEY}")))
    assert offer == "kept-lock:lock:masked-SMS_TOKEN"
    assert Acceptance.parse(offer).covers(Risk.KEPT_LOCK, f"lock:{KEY}")
    assert not Acceptance.parse(offer).covers(Risk.KEPT_LOCK, "lock:report")


def test_a_check_of_python_functions_does_not_depend_on_the_environment(monkeypatch):
    def count(me):
        me.redis.set("visits-today", int(me.redis.get("visits-today") or 0) + 1)

    monkeypatch.setenv("API_TOKEN", "visits-today")
    assert "GET visits-today" in str(explore(count, check=serializable, pauses=0))


@pytest.mark.parametrize("as_json", [[], ["--json"]])
def test_a_usage_error_shows_no_secret(run, as_json):
    code, output = run("job", "--header", f"X-Api-Key:{KEY}", *as_json)
    assert code == 3 and "X-Api-Key:masked-X_API_KEY" in output and not leaks(output, KEY)


@pytest.mark.needs("php", "mariadb")
def test_no_output_shows_a_secret_and_the_saved_test_runs(run, monkeypatch):
    """The token is only read, from a large table. Neither worker's insert leaves a row."""
    token, rejected = "Nw5e-Ko1a-Ps6d", "Ei8u-Rl2y"
    rows = ", ".join(f"({n}, '{token if n == 150 else f'Ab-{n}-unused'}')" for n in range(200))
    Path("schema.sql").write_text(
        "CREATE TABLE users (id INT PRIMARY KEY, password TEXT, note TEXT);"
        "INSERT INTO users VALUES (1, 'walrus', '');"
        f"CREATE TABLE apps (id INT PRIMARY KEY, api_token TEXT); INSERT INTO apps VALUES {rows};"
    )
    Path(".env").write_text(f"CRM_SECRET={json.dumps(AWKWARD, ensure_ascii=False)}\n")
    Path("ok.json").write_text("{}")
    Path("job.php").write_text(
        f"""{PHP}{PDO}
        $secret = json_decode(explode("=", file_get_contents(".env"), 2)[1]);
        $token = $db->query("SELECT * FROM apps WHERE id = 150")->fetch()[1];
        $old = $db->query("SELECT password FROM users")->fetchColumn();
        $redis->set("seen:$token", json_encode([$argv[1], $secret]));
        file_get_contents(getenv("CRM_URL") . "/?" . str_repeat("x", 120) . urlencode($secret));
        $db->prepare("INSERT IGNORE INTO users (id, password) VALUES (1, ?)")
            ->execute([strrev("{rejected[::-1]}")]);
        $db->prepare("UPDATE users SET password = ?, note = ?")
            ->execute([$old . $name, json_encode([$secret])]);"""
    )
    check = f"php job.php --api-key={KEY}", "--sql=schema.sql", "--http=CRM_URL=ok.json"
    files = [Path(f"report.{suffix}") for suffix in ("md", "html", "svg", "sh")]
    code, report = run(*check, "--pauses=0", *(f"--save={file}" for file in files))
    assert code == 1
    assert re.search(r"FAILED: .* contains password masked-PASSWORD\w* at the end", report)
    data = run(*check, "--pauses=0", "--first", "--json")[1]
    assert "masked-CRM_SECRET" in json.dumps(json.loads(data)["counterexample"]["steps"])
    dry_runs = run(*check, "--dry-run")[1], run(*check, "--dry-run", "--json")[1]
    for text in (report, data, *dry_runs, *(file.read_text() for file in files)):
        assert "masked-" in text and not leaks(text, AWKWARD, KEY, token, rejected, "walrus")

    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    unset = subprocess.run(["sh", "report.sh"], capture_output=True, text=True)
    assert unset.returncode == 3 and unset.stderr.startswith("Set API_KEY")
    monkeypatch.setenv("API_KEY", KEY)
    assert subprocess.run(["sh", "report.sh"], capture_output=True).returncode == 1


@pytest.mark.needs("php")
def test_a_suggested_option_works_although_its_key_is_masked(run, monkeypatch):
    monkeypatch.setenv("SMS_TOKEN", KEY)
    code = "$redis->rPush('log:' . getenv('SMS_TOKEN'), $redis->get('n') ?: 0);"
    Path("job.php").write_text(f"{PHP}{code} $redis->incr('n');")
    data = json.loads(run("php job.php", "--pauses=0", "--json")[1])
    assert data["reason"]["retry_with"] == {"ignore": ["log:masked-SMS_TOKEN"]}
    assert run("php job.php", "--pauses=0", "--ignore", "log:masked-SMS_TOKEN")[0] == 0


@pytest.mark.needs("php")
def test_the_python_api_shows_no_secret():
    code = "$key = $_SERVER['HTTP_X_API_KEY'] ?? getenv('SMS_TOKEN');"
    Path("job.php").write_text(f"{PHP}{code} $redis->set($key, $redis->get($key) + 1);")
    other = "Nw5e-Ko1a-Ps6d"
    workers = process("php job.php", SMS_TOKEN=other), request("job.php", f"GET / X-Api-Key:{KEY}")
    for worker in workers:
        found = explore(worker, check=serializable, pauses=0)
        for text in (str(found), found._repr_html_(), str(found.counterexample)):
            assert "masked-" in text and not leaks(text, KEY, other)
    assert not leaks(replay(request("job.php", f"GET / X-Api-Key:{KEY}"), "A A B B").call, KEY)
    with pytest.raises(LabkitError, match="masked-AUTHORIZATION") as error:
        assert_holds("GET / 'Authorization:Bearer Ei8u-Rl2y-Od7i' oops", app="job.php")
    assert "Ei8u" not in str(error.value)
