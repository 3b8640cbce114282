"""The doubts that only external programs raise, and the options that dismiss them."""

import json
import re
import shlex
from pathlib import Path

import pytest

from locklab import assert_holds, serializable_outcome
from locklab.__main__ import main

pytestmark = pytest.mark.needs("php")

REMIND = """if (!$redis->get('reminded')) {
    $redis->set('reminded', 'yes');
}"""
RISK = "repeated-write:reminded"
CHARGE = """
$db = new PDO('mysql:host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT') . ';dbname='
    . getenv('DB_DATABASE'), getenv('DB_USERNAME'), getenv('DB_PASSWORD'));
$post = fn ($key) => file_get_contents(getenv('API_URL'), false, stream_context_create(['http' => [
    'method' => 'POST', 'header' => "Content-Type: text/plain\\r\\nIdempotency-Key: $key",
    'content' => 'charge 7']]));
if (!$db->query('SELECT paid FROM orders WHERE id = 7')->fetchColumn()) {
    %s
    $db->exec('UPDATE orders SET paid = 1 WHERE id = 7');
}"""
ASK = "file_get_contents(getenv('API_URL'));"
ORDERS = "CREATE TABLE orders (id INT PRIMARY KEY, paid INT); INSERT INTO orders VALUES (7, 0);"


@pytest.fixture
def job(php, tmp_path, monkeypatch):
    """Return a function that writes `worker.php` into the current folder."""
    monkeypatch.chdir(tmp_path)
    return php


@pytest.fixture
def check(capsys):
    """Return a function that searches, and gives the exit code and the report or its JSON."""

    def run(*options):
        code = main(["explore", "php worker.php", "--pauses=0", *options])
        output = capsys.readouterr().out
        return code, json.loads(output) if "--json" in options else " ".join(output.split())

    return run


def offered(report):
    """The last option after "Next:", which is the one for a correct program."""
    return shlex.split(re.search(r"Next: .* add (--.*?)\. [A-Z]", report)[1])


def test_a_repeated_branch_is_undecided_until_its_risk_is_accepted(job, check):
    job(REMIND)
    code, report = check()
    assert code == 2 and report.startswith("UNDECIDED: A and B can both take the branch")
    assert "check it for a stampede with correct-lock" in report
    assert report.count("worker.php:6 $redis->set('reminded', 'yes');") == 2
    assert offered(report) == ["--accept", RISK]
    code, report = check(*offered(report))
    assert code == 0 and f"({RISK})" in report and "Warning" not in report


def test_a_misspelled_risk_leaves_the_repeated_write_and_its_schedule_in_the_json(job, check):
    job(REMIND)
    code, data = check("--accept", "repeated-write:remind", "--json")
    assert (code, data["reason"]["code"], data["accepted"]) == (2, "repeated_branch", [])
    assert '"repeated-write:remind" matches nothing' in data["warnings"][0]
    assert data["doubtful_schedule"]
    (write,) = data["repeated_writes"]
    assert write["source"][0]["code"] == "$redis->set('reminded', 'yes');"


def test_a_risk_that_matches_nothing_gets_a_warning(job, check):
    job(REMIND)
    options = "--accept", RISK, "--accept", "leftover:quota"
    warning = 'The accepted risk "leftover:quota" matches nothing'
    code, report = check(*options)
    assert code == 0 and report.count(f"Warning: {warning}") == 1
    _, data = check(*options, "--json")
    assert data["accepted"] == [RISK]
    assert [each.startswith(warning) for each in data["warnings"]] == [True]


@pytest.fixture
def charge(job, check, tmp_path):
    (tmp_path / "api.json").write_text("{}")
    (tmp_path / "schema.sql").write_text(ORDERS)

    def run(call, *options):
        job(CHARGE % call)
        return check("--dialect=mysql", "--sql=schema.sql", "--http=API_URL=api.json", *options)

    return run


@pytest.mark.needs("mysql")
def test_a_charge_with_an_idempotency_key_passes_with_a_warning(charge):
    code, report = charge("$post('order-7');")
    assert code == 0 and report.count("Warning: A and B can both take the branch") == 1
    assert "$db->exec('UPDATE orders SET paid = 1 WHERE id = 7');" in report


@pytest.mark.needs("mysql")
@pytest.mark.parametrize(
    ("call", "code", "phrase"),
    [('$post("order-7-$name");', 1, "happened twice"), (ASK, 2, "Reason: repeated_branch")],
    ids=["keys differ", "no visible effect"],
)
def test_a_charge_is_exempt_only_if_its_key_discards_the_repeat(charge, call, code, phrase):
    actual, report = charge(call)
    assert actual == code and phrase in report, report


def test_a_wrong_total_is_undecided_until_the_output_is_called_a_log_or_a_result(job, check):
    job("""if ($name === 'B') { exit('total ' . array_sum($redis->mGet(['a', 'b']))); }
        $redis->decrBy('a', 10); $redis->incrBy('b', 10);""")
    code, report = check("--set=a=100")
    assert code == 2 and 'prints "total 90" instead of "total 100"' in report
    assert check("--set=a=100", *offered(report))[0] == 0
    assert check("--set=a=100", "--output=compare")[0] == 1


def test_workers_that_divide_a_batch_may_print_other_counts(job, check):
    job("""$ship = fn ($order) => (int) ($redis->getSet($order, 'shipped') === 'paid');
        echo 'shipped ', $ship('order:1') + $ship('order:2'), ' orders';""")
    assert check("--set=order:1=paid", "--set=order:2=paid")[0] == 0


@pytest.mark.parametrize(
    ("as_text", "arguments", "accept"),
    [
        (True, {}, [RISK]),
        (False, {"setup": lambda lab: lab.redis.set("other", 1)}, RISK),
        (False, {"check": serializable_outcome.ignoring("reminded:log")}, [RISK]),
    ],
    ids=["text", "setup function", "Python invariant"],
)
def test_assert_holds_accepts_a_risk(job, as_text, arguments, accept):
    program = job(REMIND)
    worker = "php worker.php" if as_text else program
    result = assert_holds(worker, pauses=0, accept=accept, **arguments)
    assert list(map(str, result.accepted)) == [RISK]


def test_assert_holds_names_a_risk_that_was_not_accepted(job):
    with pytest.raises(AssertionError, match=RISK):
        assert_holds(job(REMIND), pauses=0)


def test_the_first_report_prints_a_command_that_passes(job, capsys):
    job(f"$redis->rPush('audit_log', 'begin'); {REMIND} $redis->rPush('audit_log', 'end');")
    assert main(["explore", "php worker.php", "--pauses=0"]) == 2
    command = capsys.readouterr().out.partition("harmless, run:\n")[2].splitlines()[0]
    options = shlex.split(command)[-4:]
    assert options == ["--ignore", "audit_log", "--accept", RISK]
    assert main(["explore", "php worker.php", "--pauses=0", *options]) == 0
    assert "harmless, run:" not in capsys.readouterr().out


SHOP = """CREATE TABLE carts (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT);
CREATE TABLE products (id INT PRIMARY KEY, stock INT); INSERT INTO products VALUES (1, 1);"""
BUY = (
    CHARGE.partition("$post")[0]
    + """
if ($db->query('SELECT stock FROM products')->fetchColumn() < 1) exit(1);
$db->exec("INSERT INTO carts (note) VALUES ('it''s new')");
%s
if (!$db->exec('UPDATE products SET stock = stock - 1 WHERE stock > 0')) exit(1);
%s"""
)
THANK = r'echo "To: a@example.org\nSubject: Order " . $db->lastInsertId() . "\n\nThanks\n";'


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("before, after, code", [("", THANK, 0), (THANK, "", 1)], ids=["ok", "bug"])
def test_accepting_a_refused_workers_row_does_not_accept_its_email(job, check, before, after, code):
    job(BUY % (before, after))
    Path("shop.sql").write_text(SHOP)
    assert check("--sql=shop.sql", "--dialect=mariadb", "--accept=leftover:carts")[0] == code


DATABASE = "--sql=shop.sql", "--dialect=mariadb"


ADD = """
$db->exec("INSERT INTO carts (note) VALUES ('new')");
if (!$redis->set('lock', 1, ['nx', 'ex' => 60])) { http_response_code(409); exit; }
$db->exec('UPDATE products SET stock = stock - 1');
$redis->del('lock');"""


@pytest.mark.needs("mariadb", "virtual-time")
def test_a_row_cannot_be_accepted_if_no_serial_run_refuses_its_request(job):
    job(CHARGE.partition("$post")[0] + ADD)
    Path("shop.sql").write_text(SHOP)
    words = "POST /add", "--app=worker.php", *DATABASE, "--pauses=0", "--accept=leftover:carts"
    assert main(["explore", *words]) == 1


UUID_SHOP = """CREATE TABLE carts (id CHAR(36) PRIMARY KEY, owner TEXT);
CREATE TABLE items (id CHAR(36) PRIMARY KEY, cart_id CHAR(36) REFERENCES carts (id));
CREATE TABLE products (id INT PRIMARY KEY, stock INT); INSERT INTO products VALUES (1, 1);"""
BUY_WITH_UUIDS = """
$uuid = fn () => vsprintf('%s%s-%s-%s-%s-%s%s%s', str_split(
    sprintf('%012x', microtime(true) * 1000) . bin2hex(random_bytes(10)), 4));
if ($db->query('SELECT stock FROM products')->fetchColumn() < 1) exit(1);
$cart = $db->query("SELECT id FROM carts WHERE owner = '$name'")->fetchColumn();
REUSE
if (!$cart) $db->prepare('INSERT INTO carts VALUES (?, ?)')->execute([$cart = $uuid(), $name]);
if (!$db->exec('UPDATE products SET stock = stock - 1 WHERE stock > 0')) exit(1);
$db->prepare('INSERT INTO items VALUES (?, ?)')->execute([$uuid(), $cart]);"""


@pytest.mark.needs("mariadb", "virtual-time")
@pytest.mark.parametrize(
    "reuse, code",
    [("", 0), ("if ($cart) exit(1);", 1)],
    ids=["adopted", "marker"],
)
def test_a_refused_workers_row_may_have_a_uuid(job, check, reuse, code):
    job(CHARGE.partition("$post")[0] + BUY_WITH_UUIDS.replace("REUSE", reuse))
    Path("shop.sql").write_text(UUID_SHOP)
    actual, report = check(*DATABASE, "--accept=leftover:carts")
    assert actual == code, report
