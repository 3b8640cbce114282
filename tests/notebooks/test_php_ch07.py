"""Run the PHP and SQL blocks of chapter 07 and its library notes against real servers."""

import pytest

from tests.notebooks.contents import block
from tests.notebooks.listings import listing
from tests.project.source import ROOT

pytestmark = pytest.mark.needs("current-php")


def schema(table):
    return block("notes", f"CREATE TABLE {table}", "sql").split(";")[:-1]


def outbox():
    return listing("notes", "function relay")


@pytest.mark.parametrize(
    ("replies", "expected"),
    [
        (["paid"], "paid"),
        (["declined"], "declined"),
        (["timeout", "timeout", "paid"], "paid"),
        (["timeout"] * 3, "unknown"),
        (["unknown"], "unknown"),  # the provider says "processing"
    ],
)
def test_pay_with_key_retries_only_errors_with_one_key_per_order(php, replies, expected):
    code = f"""
        $sleeps = 0;
        function usleep() {{ $GLOBALS['sleeps']++; }}
        $provider = new class implements PaymentProvider {{
            public array $keys = [];
            public function charge(int $orderId, int $amount, string $key): Outcome {{
                $this->keys[$orderId][] = $key;
                $reply = {replies}[count($this->keys[$orderId]) - 1];
                return Outcome::tryFrom($reply) ?? throw new RuntimeException($reply);
            }}
        }};
        $outcomes = [payWithKey($provider, 42, 30), payWithKey($provider, 43, 30)];
        echo json_encode([$outcomes, $sleeps, ...$provider->keys]);
    """
    keys = [[f"charge-{order}-0"] * len(replies) for order in (42, 43)]
    sleeps = 2 * (len(replies) - 1)  # only between an order's attempts
    assert php(listing("07", "function payWithKey"), code) == [[expected] * 2, sleeps, *keys]


@pytest.mark.needs("php", "mariadb")
def test_relay_retries_only_recent_unconfirmed_requests_with_the_same_key(php, real):
    code = """
        $warehouse = new class implements Warehouse {
            public array $calls = [];
            public function ship(int $orderId, int $amount, string $key): bool {
                $this->calls[$key][] = $amount;
                if ($orderId === 1 && count($this->calls[$key]) === 1) {
                    throw new RuntimeException('timeout');
                }
                return $orderId !== 2; // false, as from successful() after an HTTP 500
            }
        };
        foreach ([1, 2, 3] as $id) placeOrder($db, $id, 30);
        // The warehouse is about to forget this key.
        $db->exec('UPDATE outbox SET created_at = NOW() - INTERVAL 170 MINUTE WHERE order_id = 3');
        for ($run = 0; $run < 3; $run++) relay($db, $warehouse);
        $states = $db->query('SELECT state FROM outbox ORDER BY id')->fetchAll(PDO::FETCH_COLUMN);
        echo json_encode([$warehouse->calls, $states]);
    """
    database = real("MariaDB", *schema("outbox"))
    calls, states = php(outbox(), code, dsn=database.dsn)
    assert calls == {"ship-1": [30, 30], "ship-2": [30, 30, 30]}
    assert states == ["done", "pending", "pending"]


@pytest.mark.needs("php", "mariadb")
def test_a_slow_relay_run_skips_keys_that_have_become_too_old(php, real):
    code = """
        $now = \\time();
        foreach ([1, 2] as $id) placeOrder($db, $id, 30);
        relay($db, new class implements Warehouse {
            public function ship(int $orderId, int $amount, string $key): bool {
                $GLOBALS['now'] += 86_400;
                return true;
            }
        });
        echo $db->query("SELECT COUNT(*) FROM outbox WHERE state = 'done'")->fetchColumn();
    """
    relay = "function time() { return $GLOBALS['now']; }" + outbox()
    assert php(relay, code, dsn=real("MariaDB", *schema("outbox")).dsn) == 1


@pytest.mark.needs("php", "mariadb")
def test_an_order_is_saved_once_and_only_with_its_outbox_row(php, real):
    code = """
        foreach ([[1, 30], [1, 30], [2, PHP_INT_MAX]] as [$id, $amount]) {
            try {
                placeOrder($db, $id, $amount);
            } catch (PDOException $e) {
                $errors[] = $e->errorInfo[1];
            }
        }
        echo json_encode([$errors, $db->query('SELECT COUNT(*) FROM orders')->fetchColumn()]);
    """
    database = real("MariaDB", *schema("outbox"))
    assert php(outbox(), code, dsn=database.dsn) == [[1062, 1264], 1]


@pytest.mark.parametrize("busy", [False, True])
def test_lost_acquire_reply_is_recovered_only_by_the_owner(php, redis_server, proxy, busy):
    code = """
        $client = new Redis();
        $client->connect('127.0.0.1', $port, 60, null, 0, 1);
        $client->setOption(Redis::OPT_SERIALIZER, Redis::SERIALIZER_PHP);
        try {
            $first = acquireOrRecover($client, 'lock', 600_000) === $client->get('lock');
        } catch (RedisException) {
            $first = 'unknown';
        }
        echo json_encode([$first, acquireOrRecover($client, 'lock', 600_000)]);
    """
    if busy:
        redis_server.client().set("lock", "other")
    proxy.arm("delay", 0)
    result = php(listing("notes", "function acquireOrRecover"), f"$port = {proxy.port};", code)
    assert proxy.fired
    assert result == ["unknown" if busy else True, None]


def test_the_refund_solution_pays_nothing_without_a_committed_row(php):
    """A job that is dispatched inside a transaction can run first, or survive a rollback."""
    solution = (ROOT / "notebooks/php/solutions/07-refund.php").read_text("utf-8")
    code = """
        function fopen() { exit('"paid"'); }
        $db->exec('CREATE TABLE refunds (id INT, state TEXT)');
        echo json_encode(refund($db, '', 42, 1));
    """
    assert php(solution.removeprefix("<?php"), code) == "requeue"
