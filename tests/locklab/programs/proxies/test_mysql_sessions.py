"""What drivers and ORMs send to the MySQL proxy. The server is restored before every step."""

import struct
import uuid

import pytest
from pymysql.constants import CLIENT, SERVER_STATUS

from locklab import NotModelled
from locklab.engine.model import resp
from locklab.engine.model.commands import Waiting
from locklab.programs.proxies.mysql_proxy import COM_RESET_CONNECTION, Proxy
from locklab.stores.mysql import protocol, resource

SCHEMA = (
    "CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, stock INT NOT NULL)",
    "INSERT INTO item VALUES (1, 10), (2, 10), (3, 10)",
    "CREATE TABLE upload (id CHAR(36) PRIMARY KEY DEFAULT (UUID()), size INT)",
)
READ, SELL = "SELECT stock FROM item WHERE id = 1", "UPDATE item SET stock = 9 WHERE id = 1"
FRAMEWORKS = {
    "WordPress": [
        "SET NAMES 'utf8mb4' COLLATE 'utf8mb4_unicode_520_ci'",
        "SELECT @@SESSION.sql_mode",
        "SHOW FULL COLUMNS FROM `item`",
        "SELECT SQL_CALC_FOUND_ROWS item.id FROM item WHERE 1=1 ORDER BY id DESC LIMIT 0, 10",
        "SELECT FOUND_ROWS()",
    ],
    "MediaWiki": [
        "SET NAMES binary",
        "SET group_concat_max_len = 262144, `sql_mode` = ''",
        "SELECT /* caller */ IF(GET_LOCK('job',5),UNIX_TIMESTAMP(SYSDATE(6)),NULL) AS acquired",
        "INSERT /* caller */ IGNORE INTO `item` (stock) VALUES (1)",
        "SELECT /* caller */ RELEASE_LOCK('job') AS released",
    ],
    "Laravel": [
        "use `shop`;",
        "SET NAMES 'utf8mb4', time_zone='+00:00', SESSION sql_mode='STRICT_TRANS_TABLES';",
        "START TRANSACTION",
        "SAVEPOINT trans2",
        "select * from `item` where `id` = 1 limit 1 lock in share mode",
        "ROLLBACK TO SAVEPOINT trans2",
    ],
    "Doctrine": [
        "SELECT DATABASE()",
        "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
        "SELECT UUID()",
        "SELECT t0.id AS id_1 FROM item t0 WHERE t0.id = 1 FOR UPDATE",
    ],
}


class Client:
    """A connection to the proxy. A statement that blocks waits until it times out."""

    def __init__(self, store, session):
        self.store = store
        self.proxy = Proxy(self.ask, session, "db", store.reference, [])
        self.send(struct.pack("<IIB", CLIENT.MULTI_STATEMENTS, 0, 45))

    def ask(self, command):
        assert not (command.statement and command.statement.access.problem)
        self.store._server_state = None
        reply = self.store.execute(command, 0)
        if isinstance(reply, Waiting):
            self.waited_ms = reply.ms
            self.store.expire(reply.ms)
            assert not self.store.unblocked_replies
            return reply.timeout_reply
        return reply

    def send(self, payload):
        data, self.packets = self.proxy.respond(protocol.frame_packets([payload], 0)), ()
        while data:
            end = 4 + int.from_bytes(data[:3], "little")
            self.packets, data = (*self.packets, data[4:end]), data[end:]

    def __call__(self, *statements):
        for sql in statements:
            assert self.packets[-1][0] != protocol.ERROR or sql == statements[0], self.packets
            self.send(b"\3" + sql.encode())
        reply = resp.decode(protocol.Reply.of(self.packets, 0, prepared=False))
        return str(reply) if isinstance(reply, resp.ErrorReply) else reply


@pytest.fixture(params=[pytest.param(n, marks=pytest.mark.needs(n)) for n in ("mariadb", "mysql")])
def store(request):
    store = getattr(resource, request.param)(*SCHEMA).store()
    yield store
    store.close()


@pytest.fixture
def a(store):
    return Client(store, "A1")


@pytest.fixture
def b(store):
    return Client(store, "B1")


@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_framework_statements_are_accepted(a, framework):
    assert a(*FRAMEWORKS[framework], READ) == [[10]]


def test_session_functions_survive_restores(a, b):
    a("INSERT INTO item (stock) VALUES (1)", "SELECT SQL_CALC_FOUND_ROWS id FROM item LIMIT 1")
    b("UPDATE item SET stock = LAST_INSERT_ID(stock + 1) WHERE id < 3")
    assert a("SELECT LAST_INSERT_ID(), FOUND_ROWS(), ROW_COUNT()") == [[4, 4, -1]]
    assert b"LAST_INSERT_ID()" in a.packets[1] and b"FOUND_ROWS()" in a.packets[2]
    assert b("SELECT LAST_INSERT_ID(), ROW_COUNT()") == [[11, 2]]
    assert a("INSERT INTO item VALUES (50, 1)", "SELECT LAST_INSERT_ID()") == [[4]]
    assert a("SELECT LAST_INSERT_ID(0)", "SELECT LAST_INSERT_ID()") == [[0]]
    with pytest.raises(NotModelled, match="last_insert_id"):
        a("SELECT LAST_INSERT_ID(7), LAST_INSERT_ID()")


@pytest.mark.parametrize(
    "begin",
    [
        ["START TRANSACTION WITH CONSISTENT SNAPSHOT"],
        ["SET TRANSACTION ISOLATION LEVEL REPEATABLE READ", "BEGIN", READ],
        ["BEGIN", "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", READ],
    ],
)
def test_read_view_survives_restores(a, b, begin):
    a(*begin)
    b(SELL)
    assert a(READ) == [[10]]


def test_transaction_characteristics(a):
    level = "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"
    assert "1792" in a(level, "START TRANSACTION READ ONLY", SELL)
    assert "1568" in a(level)
    assert "1792" in a("ROLLBACK", "SET autocommit = 0", "SET TRANSACTION READ ONLY", level, SELL)
    assert a("ROLLBACK", SELL) == 1


def test_reset_restores_autocommit_and_releases_named_locks(a, b):
    a("SELECT GET_LOCK('job', 0)", "SET autocommit = 0")
    a.send(bytes([COM_RESET_CONNECTION]))
    assert b("SELECT GET_LOCK('job', 0)") == [[1]]
    a(SELL)
    assert b(READ) == [[9]]


def test_computed_lock_name_survives_restores(a, b):
    name = "SHA2(CONCAT(DATABASE(), ':', ?), 256)"
    a.send(b"\x16" + f"SELECT GET_LOCK({name}, 0)".encode())  # COM_STMT_PREPARE
    a.send(struct.pack("<BIBIBBH", 0x17, 1, 0, 1, 0, 1, 253) + b"\7App\\Job")  # COM_STMT_EXECUTE
    acquire = f"SELECT GET_LOCK({name}, 5)".replace("?", r"'App\\Job'")
    assert b(acquire) == [[0]] and b.waited_ms == 5000
    with pytest.raises(NotModelled, match="literals or parameters"):
        b("SELECT GET_LOCK(CONCAT('item', id), 0) FROM item")


def test_several_settings_in_one_query(a):
    a("SET time_zone = '+02:00'; SET NAMES binary")
    more = SERVER_STATUS.SERVER_MORE_RESULTS_EXISTS
    assert [protocol.status([packet]) & more for packet in a.packets] == [more, 0]
    assert a("SELECT @@time_zone = '+02:00'") == [[1]]
    assert a.store.reference.collation(63) == "SET NAMES binary COLLATE binary"


def test_sysdate_is_virtual_even_if_the_lock_times_out(a, b):
    [[now]] = a("SELECT NOW(6)")
    assert a("SELECT GET_LOCK('job', 5), SYSDATE(6)") == [[1, now]]
    assert b("SELECT GET_LOCK('job', 5), SYSDATE(6)") == [[0, now]]


def test_statement_timeout_ends_a_lock_wait(a, b):
    is_mariadb = "MariaDB" in a.store.server_version
    a("BEGIN", SELL)
    b("SET max_statement_time = 20.5" if is_mariadb else "SET max_execution_time = 20500")
    error = b("SET innodb_lock_wait_timeout = 50", f"{READ} FOR UPDATE")
    assert ("1969" if is_mariadb else "3024") in error and b.waited_ms == 20_500


def test_uuids_are_distinct_and_reproducible(a, b):
    b("INSERT INTO upload (size) VALUES (1)", "INSERT INTO upload (size) VALUES (1)")
    a("BEGIN", "INSERT INTO upload (size) VALUES (1), (2)", "INSERT INTO upload VALUES (UUID(), 3)")
    rows = a("SELECT id FROM upload")
    assert len({uuid.UUID(value.decode()) for (value,) in rows}) == 5
    assert a("SELECT id FROM upload") == rows


@pytest.mark.needs("mariadb")
@pytest.mark.mariadb_only
@pytest.mark.usefixtures("every_statement_runs")
def test_idle_timeout_rolls_back_but_keeps_sequence_values():
    store = resource.mariadb(*SCHEMA, "CREATE SEQUENCE numbers").store()
    initial, a, b = store.snapshot(), Client(store, "A1"), Client(store, "B1")
    a("SET idle_transaction_timeout = 30", "BEGIN", SELL, "SELECT NEXT VALUE FOR numbers")
    assert "1969" in b("SET max_statement_time = 30", SELL)  # both timeouts expire together
    with pytest.raises(ConnectionError):
        a("COMMIT")
    assert b(f"{READ} FOR UPDATE") == [[10]]
    assert b("SELECT NEXTVAL(numbers)") == [[2]]
    store.restore(initial)
    assert b("SELECT NEXTVAL(numbers)") == [[1]]
    store.close()
