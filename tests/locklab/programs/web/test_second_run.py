"""A double click or a second server must not repeat the work, even without an overlap."""

from pathlib import Path

import pytest

from locklab.__main__ import main

pytestmark = pytest.mark.needs("php", "virtual-time")

PRELUDE = """<?php
$r = new Redis();
$r->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
$say = fn ($line) => file_put_contents("php://stderr", "$line\\n");
if (($_SERVER["REQUEST_METHOD"] ?? "") === "GET") exit;
"""
DOUBLE_CLICK = "POST /pay", "--before", "AB=GET /"
ONCE = "$r->set('paid', 1);"
COUNT = "$r->incr('paid');"
REPEATED = "UNDECIDED: A double click repeats the change to paid. No lock prevents that"


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    """Return a function that checks some PHP, and gives its report as one line."""
    monkeypatch.chdir(tmp_path)

    def run(code, *arguments):
        Path("index.php").write_text(PRELUDE + code)
        app = ["--app", "index.php"] if "POST" in arguments[0] else []
        main(["explore", *arguments, *app, "--pauses", "0"])
        return " ".join(capsys.readouterr().out.split())

    return run


def test_a_double_click_that_charges_twice_is_undecided_until_it_is_accepted(check):
    code = f"{COUNT} $say('labkit: effect charge');"
    report = check(code, *DOUBLE_CLICK)
    assert report.startswith(
        'UNDECIDED: A double click repeats the effect "charge" and the change to paid. No lock'
    )
    assert "add --accept repeat:/pay." in report
    assert "--replay 'A B'" in report
    assert check(code, *DOUBLE_CLICK, "--accept", "repeat:/pay").startswith("PASSED")


def test_a_repeated_email_counts_although_its_number_differs(check):
    code = """
    $r->set('paid', 1);
    $number = $r->incr('number');
    $say("To: ana@example.test\\nSubject: Receipt $number\\n\\nPaid");
    """
    report = check(code, *DOUBLE_CLICK, "--ignore", "number")
    assert report.startswith('UNDECIDED: A double click repeats the email "Receipt 2" to ')


def test_what_is_no_repeated_work_passes(check):
    code = """
    if (!$r->setnx('paid', 1)) {
        $r->incr('refusals');
        $say('labkit: effect alert');
    }
    $r->multi()->incr('hits')->expire('hits', 60)->exec();
    $r->rPush('access_log', 'pay');
    $say('labkit: effect charge idempotency_key=order-7');
    """
    report = check(code, *DOUBLE_CLICK)
    assert report.startswith("PASSED")
    assert "access_log was taken for a log, so a second run may add to it again" in report


def test_only_the_same_put_is_idempotent(check):
    Path("reply.json").write_text("{}")
    code = """
    $call = fn ($method, $path) => file_get_contents(
        getenv('API_URL') . $path, false, stream_context_create(['http' => ['method' => $method]]));
    $call('PUT', '/index/7');
    $call('POST', '/charges');
    $call('PUT', '/files/' . $r->incr('files'));
    """
    assert check(code, *DOUBLE_CLICK, "--http=API_URL=reply.json").startswith(
        'UNDECIDED: A double click repeats the effect "POST API_URL/charges", the effect '
        '"PUT API_URL/files/2" and the change to files. '
    )


def test_a_history_may_be_a_ledger(check):
    report = check(f"{ONCE} $r->rPush('payment_history', 20);", *DOUBLE_CLICK)
    assert report.startswith("UNDECIDED: A double click repeats the change to payment_history.")


@pytest.mark.parametrize(
    ("arguments", "start"),
    [
        (["POST /pay Authorization:secret"], REPEATED),
        (["POST /pay?api_token=secret"], REPEATED),
        (["POST /pay Idempotency-Key:7"], REPEATED),
        (["A=POST /pay n=1", "B=POST /pay n=1", "--before", "AB=GET /"], REPEATED),
        ([*DOUBLE_CLICK, "--check", "serializable-outcome"], REPEATED),
        (["POST /pay", "--before", "GET /"], "PASSED"),
        (["POST /pay X-Tenant:7"], "PASSED"),
        (["A=POST /pay Authorization:a", "B=POST /pay Authorization:b"], "PASSED"),
        (["A=POST /pay n=1", "B=POST /pay n=2", "--before", "AB=GET /"], "PASSED"),
        ([*DOUBLE_CLICK, "--check", "final:paid=2"], "PASSED"),
    ],
)
def test_only_the_same_request_of_one_client_is_a_double_click(check, arguments, start):
    assert check(COUNT, *arguments).startswith(start)


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("sql", "start"),
    [
        (
            "INSERT INTO cart VALUES (7, 1, 0) ON DUPLICATE KEY UPDATE n = n + 1",
            "UNDECIDED: A double click repeats the change to cart.n. ",
        ),
        ("UPDATE cart SET tries = tries + n, n = 1", "PASSED"),
    ],
)
def test_a_column_counts_if_the_first_click_has_written_it(check, sql, start):
    Path("schema.sql").write_text(
        "CREATE TABLE cart (id INT PRIMARY KEY, n INT, tries INT) ENGINE=InnoDB;"
        "INSERT INTO cart VALUES (1, 0, 0);"
    )
    code = f"""
    $address = 'mysql:host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT');
    (new PDO("$address;dbname=" . getenv('DB_DATABASE'), 'root'))->exec('{sql}');
    """
    options = "--sql", "schema.sql", "--dialect", "mariadb"
    assert check(code, *DOUBLE_CLICK, *options).startswith(start)


def test_a_task_that_runs_on_both_servers_is_undecided(check):
    report = check(COUNT, "php index.php schedule:run")
    assert report.startswith("UNDECIDED: A second server's scheduler repeats the change to paid.")
    assert "Add onOneServer()" in report and "add --accept repeat:schedule:run." in report


@pytest.mark.parametrize(
    ("second", "start"),
    [
        ("sh -c 'sleep 5; php index.php schedule:run'", "UNDECIDED: A second server"),
        ("php index.php restock", "PASSED"),
    ],
)
def test_only_another_scheduler_is_a_second_server(check, second, start):
    assert check(COUNT, "A=php index.php schedule:run", f"B={second}").startswith(start)


def test_the_next_minute_is_another_occasion(check):
    code = f"if ($r->setnx('ran:' . date('H:i'), 1)) {{ {COUNT} }}"
    later = "B=sh -c 'sleep 60; php index.php schedule:run'"
    assert check(code, "A=php index.php schedule:run", later).startswith("PASSED")
