<?php
// Places an order under row locks, in 40 statements. Usage: php job.php install|ITEMS
$address = getenv('DB_SOCKET')
    ? 'unix_socket=' . getenv('DB_SOCKET')
    : 'host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT');
$db = new PDO("mysql:$address;dbname=" . getenv('DB_DATABASE'), 'root', getenv('DB_PASSWORD'));

if ($argv[1] === 'install') {
    $db->exec('CREATE TABLE setting (id INT PRIMARY KEY) SELECT seq id, 1 value FROM seq_1_to_40');
    $db->exec('CREATE TABLE item (id INT PRIMARY KEY) SELECT seq id, 5 stock FROM seq_1_to_10');
    $db->exec('CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, created_at DATETIME)');
    $db->exec('CREATE TABLE order_line (order_id INT, item_id INT, PRIMARY KEY (order_id, item_id))');
    exit;
}

$items = (int) $argv[1];
foreach (range(1, 40 - 3 - 3 * $items) as $id) {
    $db->query("SELECT value FROM setting WHERE id = $id")->fetchColumn();
}
$db->beginTransaction();
$db->prepare('INSERT INTO orders (created_at) VALUES (?)')->execute([date('Y-m-d H:i:s')]);
$order = $db->lastInsertId();
foreach (range(1, $items) as $id) {
    $stock = $db->query("SELECT stock FROM item WHERE id = $id FOR UPDATE")->fetchColumn();
    $db->prepare('UPDATE item SET stock = ? WHERE id = ?')->execute([$stock - 1, $id]);
    $db->prepare('INSERT INTO order_line VALUES (?, ?)')->execute([$order, $id]);
}
$db->commit();
