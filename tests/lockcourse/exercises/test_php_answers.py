"""The PHP starters and solutions of chapters 02, 06, 06b and 07, and variations on them."""

import re
from pathlib import Path

import pytest

from lockcourse.exercises import ch02, ch06, ch06b, ch07

pytestmark = pytest.mark.needs("php")

STARTERS = Path(__file__).parents[3] / "notebooks" / "php"
GRADERS = {
    "02-export": ch02.export_lock,
    "06-restock": ch06.restock,
    "06b-summary": ch06b.hourly_summary,
    "07-refund": ch07.refund,
}
MYSQL = pytest.param("mysql", marks=pytest.mark.needs("mysql"))
MARIADB = pytest.param("mariadb", marks=pytest.mark.needs("mariadb"))


def variation(exercise, *replacements):
    """Return the solution in a namespace, after replacing each old text with its new one."""
    source = (STARTERS / "solutions" / f"{exercise}.php").read_text()
    for old, new in replacements:
        assert old in source
        source = source.replace(old, new, 1)
    return source.replace("<?php", "<?php declare(strict_types=1); namespace App;")


def assert_graded(mark, feedback):
    """An empty `feedback` means that the answer is correct."""
    assert mark.solved == (not feedback), mark
    assert feedback in mark.sentence


@pytest.mark.parametrize(
    ("exercise", "feedback"),
    [
        ("02-export", "no TTL"),
        ("06-restock", "lock is busy"),
        ("06b-summary", "sent twice"),
        ("07-refund", "customer got 0"),
    ],
)
def test_the_starter_fails(exercise, feedback):
    assert_graded(GRADERS[exercise](STARTERS / f"{exercise}.php"), feedback)


@pytest.mark.parametrize("exercise", GRADERS)
def test_the_solution_passes(exercise):
    """The solutions with SQL run on PostgreSQL here."""
    assert_graded(GRADERS[exercise](variation(exercise)), "")


@pytest.mark.parametrize("database", [MYSQL, MARIADB])
@pytest.mark.parametrize("exercise", ["06-restock", "07-refund"])
def test_the_solution_passes_on_the_other_databases(exercise, database):
    assert_graded(GRADERS[exercise](variation(exercise), database=database), "")


ACQUIRE = "$token = acquireLock($redis, $key, 10_000);"
RETRY = """for ($i = 0; !($token = acquireLock($redis, $key, 10_000)) && $i < 2; $i++) {
    usleep(random_int(50_000, 100_000));
}"""
READ_STOCK = "$select = $db->prepare('SELECT stock"
RESTOCKS = {
    "retries with jitter": ("", (ACQUIRE, RETRY)),
    "lets Redis errors escape": ("", ("return 'requeue'; // Unavailable", "throw $e; //")),
    "row lock as well": ("", (READ_STOCK, f"$db->beginTransaction(); {READ_STOCK}"),
                         ("id = ?');", "id = ? FOR UPDATE');"),
                         ("return 'ack';", "$db->commit(); return 'ack';")),
    "retries forever": ("waits too long", (ACQUIRE, RETRY.replace(" && $i < 2", ""))),
    "own key": ("slow checkout", ("lock:stock:", "lock:restock:")),
    "key in single quotes": ("must not block", ('"lock:stock:$productId"', "'lock:$productId'")),
    "fails open": ("Redis is unavailable", ("return 'requeue'; // Unav", "$token = 'none'; //")),
    "TTL in seconds": ("needs a TTL", ("10_000", "10")),
    "plain DEL": ("deleted a lock", ("releaseLock($redis, $key, $token)", "$redis->del($key)")),
    "commits after the release": ("wrong stock",
                                  (READ_STOCK, f"$db->beginTransaction(); {READ_STOCK}"),
                                  ("return 'ack';", ""),
                                  ("    }\n}\n", "    }\n$db->commit(); return 'ack'; }")),
    "requeues in a transaction": ("transaction open", ("$key =", "$db->beginTransaction(); $key ="),
                                  ("return 'ack';", "$db->commit(); return 'ack';")),
    "hides database errors": ("did not reach the database",
                              ("} finally {", "} catch (\\Exception) { return 'ack'; } finally {")),
}  # fmt: skip


def on_databases(variations):
    """Every variation on MySQL, and those that change the answer's SQL on PostgreSQL too."""
    for name, (_, *replacements) in variations.items():
        yield pytest.param(name, "mysql", marks=MYSQL.marks)
        if any(re.search(r"\$db|Exception", new) for _, new in replacements):
            yield name, "postgresql"


@pytest.mark.parametrize(("name", "database"), [*on_databases(RESTOCKS)])
def test_a_restock_is_graded(name, database):
    feedback, *replacements = RESTOCKS[name]
    assert_graded(ch06.restock(variation("06-restock", *replacements), database), feedback)


KEY, REQUEUE = '"refund-$refundId"', "return 'requeue'; // The key"
IS_DONE = "$state === 'done'"
IS_MISSING, NO_ROW = "$state === false", "return 'requeue'; // The row"
EXISTS = f"refundExists($providerUrl, {KEY})"
ROW_LOCK = [
    ("$select =", "$db->beginTransaction(); $select ="),
    ("id = ?');", "id = ? FOR UPDATE');"),
    ("return 'ack'; //", "$db->commit(); return 'ack'; //"),
    ("return 'ack';\n}", "$db->commit(); return 'ack';\n}"),
    (NO_ROW, f"$db->rollBack(); {NO_ROW}"),
]
ROLL_BACK = (REQUEUE, f"$db->rollBack(); {REQUEUE}")
REFUNDS = {
    "row lock and key": ("", *ROW_LOCK, ROLL_BACK),
    "lookup instead of state": ("", (IS_DONE, "false"),
                                ("sendRefund(", f"{EXISTS} || sendRefund(")),
    "hashed key, form body": ("", (KEY, 'hash("sha256", "$orderId/$refundId")'),
                              ("json_encode(", "http_build_query(")),
    "row lock without a key": ("received 20", *ROW_LOCK, ROLL_BACK, (KEY, "null")),
    "requeues in a transaction": ("transaction open", *ROW_LOCK),
    "random key": ("received 20", (KEY, "bin2hex(random_bytes(16))")),
    "key with the time": ("received 20", (KEY, f"{KEY} . time()")),
    "key with the date": ("received 20", (KEY, f"{KEY} . date('Y-m-d')")),
    "key of the order": ("different refunds", (KEY, '"refund-$orderId"')),
    "key in single quotes": ("different refunds", (KEY, "'refund-$refundId'")),
    "ignores a timeout": ("got 0", (REQUEUE, "//")),
    "never checks the state": ("three days later", (IS_DONE, "false")),
    "pays without a row": ("no committed row", (IS_MISSING, "false")),
    "warns and pays without a row": ("no committed row", ("fetchColumn()", "fetch()['state']")),
    "wrong endpoint": ("only has POST /refunds", ('/refunds"', '/refund"')),
}  # fmt: skip


@pytest.mark.parametrize(("name", "database"), [*on_databases(REFUNDS)])
def test_a_refund_is_graded(name, database):
    feedback, *replacements = REFUNDS[name]
    assert_graded(ch07.refund(variation("07-refund", *replacements), database), feedback)
