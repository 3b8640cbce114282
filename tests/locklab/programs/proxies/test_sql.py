"""External programs on MariaDB: statements, schedules and replies."""

import json
import shlex
from contextlib import closing

import pytest
from pymysql.constants import CLIENT

from locklab import LabkitError, explore, replay
from locklab.stores import mariadb
from locklab.stores.mysql.server import mariadb_server
from locklab.stores.sql_script import extract_statements
from tests.locklab.programs.test_page import blocks_of, first_fix, starts_as_shown, typed  # noqa: F401 (a fixture)

pytestmark = pytest.mark.needs("mariadb")
TABLES = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
    "INSERT INTO account VALUES (1, 100)",
)
PDO = """<?php
$db = new PDO("mysql:host=" . getenv("DB_HOST") . ";port=" . getenv("DB_PORT") . ";dbname="
    . getenv("DB_DATABASE") . ";charset=utf8mb4", getenv("DB_USERNAME"), getenv("DB_PASSWORD"));
"""
REAL = PDO + "$db->setAttribute(PDO::ATTR_EMULATE_PREPARES, false);\n"
PAGE = blocks_of("docs/databases.md")
READ_THEN_WRITE = """
$read = $db->prepare("SELECT balance FROM account WHERE id = ?%s");
$read->execute([1]);
$left = $read->fetchColumn() - 30;
$db->prepare("UPDATE account SET balance = ? WHERE id = ?")->execute([$left, 1]);
"""
LOCKED = "$db->beginTransaction();" + READ_THEN_WRITE % " FOR UPDATE" + "$db->commit();"


def bank(lab):
    lab.shared.db = mariadb(*TABLES)


@pytest.fixture
def explored(typed, php, tmp_path):  # noqa: F811
    """Return a function that runs `locklab explore` on PHP code."""
    (tmp_path / "schema.sql").write_text("; -- the tables\n".join(TABLES))

    def run(code, *more, prelude=PDO):
        php(code, prelude)
        output, exit_code = typed(["explore", "php worker.php", "--sql", "schema.sql", *more])
        return output.out + output.err, exit_code

    return run


def test_the_database_guide_prints_the_documented_output(typed, tmp_path, php):  # noqa: F811
    (_, tables), (_, worker), (_, line), (_, broken), (_, repaired), (_, holds) = PAGE[:6]
    (tmp_path / "schema.sql").write_text(tables)
    (tmp_path / "worker.php").write_text(worker)
    words = shlex.split(line)[1:]
    output, code = typed(words)
    assert starts_as_shown(output.out, broken) and code == 1, output.out
    assert first_fix(output.out).startswith("Conditional update")  # which `repaired` is
    with_query = shlex.split(PAGE[6][1])[1:]
    output, code = typed([*with_query, "--first"])
    assert code == 1, output
    first, last = worker.index("$stock = "), worker.index("if ($redis->get")
    (tmp_path / "worker.php").write_text(worker[:first] + repaired + worker[last:])
    output, code = typed(words)
    assert output.out.startswith(holds) and code == 0, output.out
    output, code = typed([*with_query, "--pauses=0"])
    assert code == 0, output


@pytest.mark.parametrize("prelude", [PDO, REAL], ids=["emulated", "prepared"])
def test_read_modify_write_loses_an_update_without_a_lock(explored, prelude):
    output, code = explored(READ_THEN_WRITE % "", "--trace", prelude=prelude)
    assert "violated in 4 of 6 schedules" in output and code == 1
    assert (
        "row 1 of db.account contains balance 70 at the end, but would contain balance 40" in output
    )
    assert "UPDATE account SET balance = 70 WHERE id = 1" in output.replace("'", "")


def test_a_statement_that_reads_the_clock_can_block_on_a_row_lock(explored):
    """The server acknowledges the clock setting at once, but the statement waits for the row."""
    code = """$db->beginTransaction();
    $db->exec("UPDATE account SET balance = balance - 1 + 0 * UNIX_TIMESTAMP() WHERE id = 1");
    $db->commit();"""
    output, code = explored(code, "--pauses", "0", "--seconds", "300")
    assert "no failing schedule among " in output and code == 0, output


def test_a_command_needs_no_quotation_marks(explored, typed, php):  # noqa: F811
    php(LOCKED, REAL)
    output, code = typed(["explore", "php", "worker.php", "--sql", "schema.sql"])
    assert "no failing schedule among 24 " in output.out and code == 0, output
    output, code = typed(["explore", "php worker.php", "php worker.php"])
    assert "With several programs, assign each to a worker" in output.err and code == 3


def test_using_another_database_is_undecided(explored):
    code = '$redis = new Redis(); $redis->connect("127.0.0.1", getenv("REDIS_PORT"));'
    output, code = explored(f"{code} $redis->incr('n');", prelude="<?php ")
    assert "has never sent a statement to the database of --sql" in output and code == 2


def test_an_invariant_can_be_a_sql_query(explored):
    rule = "SELECT * FROM account WHERE balance > 40"
    output, code = explored(READ_THEN_WRITE % "", "--check", rule, "--trace")
    assert output.startswith("FAILED: the query returns the row (1, 70) at the end.\nLost update:")
    found = "Shortest failing schedule: A B B A"
    assert (
        f"{found}\nInvariant: This query returns no rows at the end: {rule}" in output and code == 1
    )
    assert "Nothing expired" not in output  # there is no lock


def replies(php, code, *more, schedule="A", prelude=PDO):
    """What a program says with "labkit: returned ..."."""

    def setup(lab):
        lab.shared.db = mariadb(*TABLES, *more)

    worker = php(
        code + '\necho "labkit: returned ", json_encode($said), "\\n";', prelude, database="db"
    )
    found = replay(worker, schedule, workers="A", setup=setup).pending["A"]
    return json.loads(found.value)


VALUES = """CREATE TABLE kept (id INT AUTO_INCREMENT PRIMARY KEY, big BIGINT UNSIGNED,
price DECIMAL(10,2), ratio DOUBLE, name VARCHAR(300), raw BLOB, day DATE, at DATETIME(3), span TIME,
none INT, flag TINYINT(1), made TIMESTAMP DEFAULT CURRENT_TIMESTAMP, UNIQUE KEY `uuid` (id))"""


@pytest.mark.parametrize("prelude", [PDO, REAL], ids=["emulated", "prepared"])
def test_values_round_trip(php, prelude):
    code = r"""
    $db->prepare('INSERT INTO kept (big, price, ratio, name, raw, day, at, span, none, flag)
                  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)')
       ->execute(['18446744073709551615', '19.90', 1.5, "it's é \\ ?", "\x00\xff", '2026-02-03',
                  '2026-02-03 04:05:06.789', '-25:01:02', null, true]);
    $id = $db->lastInsertId();
    $found = $db->prepare('SELECT * FROM kept WHERE id = ?');
    $found->execute([$id]);
    $said = $found->fetch(PDO::FETCH_NUM);
    $said[5] = bin2hex($said[5]);
    """
    saved = "SET @saved_cs_client = @@character_set_client"  # as mysqldump writes
    assert list(map(str, replies(php, code, saved, VALUES, schedule="A A", prelude=prelude))) == [
        "1",
        "18446744073709551615",
        "19.90",
        "1.5",
        r"it's é \ ?",
        "00ff",
        "2026-02-03",
        "2026-02-03 04:05:06.789",
        "-25:01:02",
        "None",
        "1",
        "2026-01-01 00:00:00",
    ]


@pytest.mark.parametrize("prelude", [PDO, REAL], ids=["emulated", "prepared"])
def test_last_insert_id_returns_the_sessions_latest_generated_id(php, prelude):
    code = """
    $said = $db->query('SELECT LAST_INSERT_ID()')->fetchAll(PDO::FETCH_ASSOC);
    $db->exec('INSERT INTO sale (of) VALUES (7), (8)');
    $db->exec('UPDATE account SET balance = 1');
    $db->prepare('INSERT INTO sale (of) VALUES (last_insert_id() + ?)')->execute([10]);
    $said[] = $db->query('SELECT of, LAST_INSERT_ID() AS id FROM sale ORDER BY id')->fetchAll();
    """
    table = "CREATE TABLE sale (id INT AUTO_INCREMENT PRIMARY KEY, of INT)"
    first, rows = replies(php, code, table, schedule="A A A A", prelude=prelude)
    assert first == {"LAST_INSERT_ID()": 0}
    assert [(int(row["of"]), int(row["id"])) for row in rows] == [(7, 3), (8, 3), (11, 3)]


def test_server_errors_are_relayed_and_metadata_queries_take_no_step(php):
    code = """
    $db->exec("SET SESSION sql_mode = 'ANSI_QUOTES', time_zone = '+02:00'");
    $said[] = $db->query('SELECT @@sql_mode, 1 + 1')->fetch(PDO::FETCH_NUM);
    $said[] = count($db->query('SHOW COLUMNS FROM account')->fetchAll());
    foreach (['SET nothing = 1', 'INSERT INTO "account" VALUES (1, 5)', 'SELECT * FROM x'] as $sql)
        try { $db->query($sql); } catch (PDOException $e) { $said[] = $e->errorInfo[1]; }
    $db->commit();
    """.replace("$db->commit();", "$db->exec('COMMIT');")
    assert replies(php, code, schedule="A A") == [["ANSI_QUOTES", 2], 2, 1193, 1062, 1146]


MYSQLI = """<?php
$db = new mysqli(getenv("DB_HOST"), "me", "any", getenv("DB_DATABASE"), (int) getenv("DB_PORT"));
"""
#: VIEW reads the balance, locks the row with a no-op update, and reads the balance again.
LOOK = "SELECT balance FROM account WHERE id = 1"
VIEW = f"""
$db->query("SET SESSION TRANSACTION ISOLATION LEVEL %s");
$db->autocommit(false);
$db->query("{LOOK}");
$db->query("UPDATE account SET balance = balance WHERE id = 1");
$left = $db->query("{LOOK}")->fetch_row()[0] - 30;
"""


@pytest.mark.parametrize(("level", "exit_code"), [("REPEATABLE READ", 1), ("READ COMMITTED", 0)])
def test_a_session_honours_its_isolation_level_with_autocommit_off(explored, level, exit_code):
    """Only at READ COMMITTED does the second SELECT see what was committed since the first."""
    code = VIEW % level + '$db->query("UPDATE account SET balance = $left"); $db->commit();'
    output, code = explored(code, "--pauses=0", prelude=MYSQLI)
    assert code == exit_code, output


def test_closing_a_connection_rolls_back_its_transaction(php):
    code = """
    $db->autocommit(false);
    $db->query("UPDATE account SET balance = 0");
    $db->close();
    $db = new mysqli(getenv("DB_HOST"), "me", "any", "bank", (int) getenv("DB_PORT"));
    $said = $db->query("SELECT balance FROM account")->fetch_row();
    """
    assert replies(php, code, schedule="A A A", prelude=MYSQLI) == ["100"]


NAMED = """
$lock = $db->prepare("SELECT GET_LOCK(?, ?)");
$lock->execute(["stock", 5]);
if ($lock->fetchColumn() != 1) exit(0);
$left = $db->query("SELECT balance FROM account")->fetchColumn() - 30;
$db->exec("UPDATE account SET balance = $left");
$db->query("SELECT RELEASE_LOCK('stock')");
"""


@pytest.mark.parametrize("prelude", [PDO, REAL], ids=["emulated", "prepared"])
def test_a_named_lock_wait_times_out(explored, prelude):
    output, code = explored(NAMED, prelude=prelude)
    assert "no failing schedule among" in output and code == 0, output


REDIS = """
$redis = new Redis();
$redis->connect(getenv("REDIS_HOST"), (int) getenv("REDIS_PORT"));
$token = bin2hex(random_bytes(16));
if (!$redis->set("lock", $token, ["nx", "px" => 10000])) exit(0);
$db->prepare("INSERT INTO run (token) VALUES (?)")->execute([$token]);
$left = $db->query("SELECT balance FROM account")->fetchColumn() - 30;
$db->exec("UPDATE account SET balance = $left");
$mine = $db->query("SELECT token FROM run ORDER BY id DESC")->fetchColumn() === $token;
if ($mine && $redis->get("lock") === $token) $redis->del("lock");
"""


def test_one_schedule_combines_redis_sql_and_time(explored, tmp_path):
    """The token differs in each run, both in Redis and in the rows that the worker reads back."""
    with (tmp_path / "schema.sql").open("a") as schema:
        schema.write("; CREATE TABLE run (id INT AUTO_INCREMENT PRIMARY KEY, token VARCHAR(40));")
    output, code = explored(REDIS, "--trace", "--first", prelude=REAL)
    assert "lock expires" in output and "VALUES ('token-A-1')" in output, output
    assert (
        "row 1 of db.account contains balance 70 at the end, but would contain balance 40" in output
        and code == 1
    )


LEASE = """
$mine = "UPDATE lease SET until = NOW() + INTERVAL %s SECOND WHERE until < NOW()";
if (!$db->exec(sprintf($mine, 10))) exit(0);
$left = $db->query("SELECT balance FROM account")->fetchColumn() - 30;
$db->exec("UPDATE account SET balance = $left");
$db->exec("UPDATE lease SET until = NOW() - INTERVAL 1 SECOND");
"""


def test_a_lease_on_the_database_clock_expires_during_a_pause(explored, tmp_path):
    with (tmp_path / "schema.sql").open("a") as schema:
        schema.write(
            "; CREATE TABLE lease (id INT PRIMARY KEY, until DATETIME); "
            "INSERT INTO lease VALUES (1, '2000-01-01')"
        )
    output, code = explored(LEASE)
    assert "time passes to 11000 ms" in output and "db.lease 1 has passed" in output, output
    assert (
        "row 1 of db.account contains balance 70 at the end, but would contain balance 40" in output
        and code == 1
    )
    output, code = explored(LEASE, "--pauses", "0")
    assert "no failing schedule among" in output and code == 0, output


@pytest.mark.parametrize(("move", "left"), [("A?", 70), ("A~", 100), ("A!", 100)])
def test_a_commit_without_a_reply_has_an_unknown_outcome(php, move, left):
    worker = php(LOCKED, PDO, database="db")
    trace = replay(
        worker,
        f"A A A {move}",
        workers="A",
        setup=bank,
        check=lambda lab: str(lab.shared.db.execute(LOOK).value),
    )
    assert trace.broken == str(left)
    assert ("gone away" in str(trace.pending["A"])) == (move != "A!")


@pytest.mark.parametrize(
    ("code", "why"),
    [
        ('$db->query("SELECT 1; SELECT 2");', "multi-statement queries are not modelled"),
        ('$db->query("SELECT SLEEP(1)");', "sleep is nondeterministic"),
        ('$db->query("SET GLOBAL max_connections = 5");', "changes more than this session"),
        ('$db->query("SET @a = 1");', "user-defined variables are not modelled"),
        ('$db->query("CALL work()");', "CALL is not modelled"),
        ('new PDO("pgsql:host=127.0.0.1;port=" . getenv("DB_PORT"));', "PostgreSQL protocol"),
        ('$db->query("ALTER TABLE account ADD a INT");', "schema changes are not modelled"),
    ],
)
def test_unmodelled_sql_is_undecided_with_a_reason(explored, code, why):
    output, exit_code = explored(code)
    assert "UNDECIDED" in output and why in output and exit_code == 2, output
    assert "the search gave up" not in output


@pytest.fixture
def own():
    """Yield the URL of a user's test database, and a function that queries it."""
    server = mariadb_server()
    name, path = "shop_test", server.address["unix_socket"]
    with closing(server.connect(client_flag=CLIENT.MULTI_STATEMENTS)) as connection:

        def ask(sql):
            with connection.cursor() as cursor:
                cursor.execute(sql)
                return cursor.fetchall()

        ask(f"DROP DATABASE IF EXISTS {name}; CREATE DATABASE {name}; USE {name}")
        yield f"mysql://root:geheim@localhost/{name}?unix_socket={path}", ask
        ask(f"DROP DATABASE {name}")


def test_a_source_database_is_copied_and_left_unchanged(explored, own):
    address, ask = own
    ask(
        r"CREATE TABLE account (id INT PRIMARY KEY, balance INT, note VARCHAR(50), raw BLOB, "
        r"twice INT AS (2 * balance)); "
        r"INSERT INTO account (id, balance, note, raw) VALUES (1, 100, 'it''s; \\ é', x'00ff')"
    )
    before = ask("SELECT * FROM account")
    rule = "SELECT note, hex(raw), twice FROM account WHERE balance > 40"
    output, code = explored(READ_THEN_WRITE % "", "--sql", address, "--check", rule, "--trace")
    assert "violated in 4 of 6 schedules" in output and code == 1
    assert r"(it's; \ é, 00FF, 140)" in output
    assert "geheim" not in output and "${URL_PASSWORD:?}" in output
    assert ask("SELECT * FROM account") == before


@pytest.mark.parametrize(
    ("make", "address", "why"),
    [
        ("DO 0", "{}", "this database has no table. Run your migrations"),
        ("CREATE TABLE t AS SELECT seq FROM seq_1_to_10001", "{}", "has 10,001 rows, but at most"),
        ("DO 0", "mysql://me@localhost", "the URL has no database name"),
        ("DO 0", "http://me@localhost/x", "is not a valid URL. Use the form mysql://"),
    ],
)
def test_a_database_that_cannot_be_copied_is_explained(explored, own, make, address, why):
    own[1](make)
    output, code = explored("", "--sql", address.format(own[0]))
    assert (why in output, code) == (True, 3), output


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("-- a; b\nUSE shop;\nCREATE TABLE `a;b` (a INT) # c;\n;;", ["CREATE TABLE `a;b` (a INT)"]),
        ('SELECT \'/* ; */\', "--\\";"', ['SELECT \'/* ; */\', "--\\";"']),
        (
            "/*!40014 SET foreign_key_checks=0 */; /* no; */ DROP TABLE t",
            ["/*!40014 SET foreign_key_checks=0 */", "DROP TABLE t"],
        ),
        ("CREATE TABLE event (event INT)", ["CREATE TABLE event (event INT)"]),
        ("SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ '3e:1-5'; SELECT 1", ["SELECT 1"]),
    ],
)
def test_a_script_is_split_into_statements(text, found):
    assert extract_statements(text, "schema.sql") == tuple(found)


@pytest.mark.parametrize(
    ("text", "why"),
    [
        ("-- nothing", "contains no SQL statements"),
        ("DO 0;\nINSERT INTO t VALUES ('a", "line 2: .* unclosed '"),
    ],
)
def test_an_empty_or_malformed_script_is_rejected(text, why):
    with pytest.raises(LabkitError, match=why):
        extract_statements(text, "schema.sql")


#: Runs its arguments as SQL; {} stands for the last value that was read.
STATEMENTS = """
$got = "";
foreach (%s as $sql) {
    $done = $db->query(str_replace("{}", (string) $got, $sql));
    if ($done->columnCount()) { $got = $done->fetchColumn(); $done->closeCursor(); }
}
"""
WRITE = "UPDATE account SET balance = {} - 30 WHERE id = 1"
OTHER_ROW = "UPDATE account SET balance = balance WHERE id = 2"
MISSING = (
    "INSERT INTO account SELECT 3, 0 FROM DUAL "
    "WHERE NOT EXISTS (SELECT 1 FROM account WHERE id = 3)"
)


@pytest.mark.parametrize(
    ("statements", "level", "prelude"),
    [
        (
            ["BEGIN", "SELECT balance FROM account WHERE id = 2", OTHER_ROW, LOOK, WRITE, "COMMIT"],
            "REPEATABLE READ",
            REAL,
        ),
        (["BEGIN", MISSING, LOOK, WRITE, "COMMIT"], "READ COMMITTED", PDO),
    ],
    ids=["old view", "reads first"],
)
def test_a_program_and_a_python_worker_get_the_same_results(php, statements, level, prelude):
    def function(me):
        got = None
        for sql in statements:
            found = me.shared.db.execute(sql.replace("{}", str(got)))
            got = found.value if found.rows else got

    def lost(lab):
        return "lost" if lab.shared.db.execute(LOOK).value == 70 else None

    def counts(worker, **options):
        def setup(lab):
            lab.shared.db = mariadb(*TABLES, "INSERT INTO account VALUES (2, 100)", **options)

        found = explore(worker, check=lost, setup=setup, pauses=0)
        return found.violating, found.schedules, found.verdict

    all_ = [f"SET SESSION TRANSACTION ISOLATION LEVEL {level}", *statements]
    program = php(STATEMENTS % json.dumps(all_), prelude, database="db")
    assert counts(program) == counts(function, isolation=level)
