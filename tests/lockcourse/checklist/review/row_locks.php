<?php

// Prints, as JSON, what the mistakes and remedies in the results on row locks do on a real server.
// The argument is a JSON list of the arguments for PDO.

use Doctrine\DBAL\LockMode;
use Doctrine\ORM\Mapping as ORM;
use Illuminate\Database\Capsule\Manager as DB;
use Illuminate\Database\Eloquent\Model;

require_once 'Illuminate/autoload.php';
require_once 'Symfony/Component/Cache/autoload.php';
require_once __DIR__ . '/../patterns/harness/doctrine.php';

class Order extends Model
{
}

class Item extends Model
{
}

#[ORM\Entity, ORM\Table('orders')]
class OrderEntity
{
    #[ORM\Id, ORM\Column]
    public int $id;
    #[ORM\Column]
    public int $total;
}

#[ORM\Entity, ORM\Table('items')]
class EagerItem
{
    #[ORM\Id, ORM\Column]
    public int $id;
    #[ORM\ManyToOne(fetch: 'EAGER')]
    public ?OrderEntity $order;
}

$connect = fn () => new PDO(...json_decode($argv[1]));
$client = $connect();
$driver = $client->getAttribute(PDO::ATTR_DRIVER_NAME);

// The test that the result recommends, with NOWAIT in place of a person who sees it wait.
$probe = function () use ($client): string {
    try {
        $client->query('SELECT * FROM orders WHERE id = 1 FOR UPDATE NOWAIT');
        return 'free';
    } catch (PDOException $error) {
        return in_array($error->errorInfo[1], [1205, 3572]) || $error->getCode() === '55P03' ? 'locked' : throw $error;
    }
};

function attempt(callable $work): mixed
{
    try {
        return $work();
    } catch (Throwable $error) {
        return $error->getMessage();
    }
}

$capsule = new DB();
$capsule->setAsGlobal();
$capsule->bootEloquent();
foreach (['default', 'second'] as $name) {
    $capsule->addConnection(['driver' => $driver, 'database' => ''], $name);
    DB::connection($name)->setPdo($connect());
}
$inLaravel = fn (callable $work) => attempt(fn () => DB::transaction(function () use ($work, $probe) {
    $work();
    return $probe();
}));
$seen = [
    'laravel: lock' => $inLaravel(fn () => Order::lockForUpdate()->findOrFail(1)),
    'laravel: loaded model' => $inLaravel(fn () => Order::find(1)->lockForUpdate()),
    'laravel: second connection' => $inLaravel(fn () => Order::on('second')->lockForUpdate()->findOrFail(1)),
    'laravel: join' => $inLaravel(fn () => Item::join('orders', 'orders.id', 'order_id')->lockForUpdate()->get()),
    'laravel: outer join' => $inLaravel(fn () => Item::leftJoin('orders', 'orders.id', 'order_id')->lockForUpdate()->get()),
    'laravel: max' => $inLaravel(fn () => Order::lockForUpdate()->max('total')),
    'laravel: count' => $inLaravel(fn () => Order::lockForUpdate()->count()),
    'laravel: group' => $inLaravel(fn () => Order::select('total')->groupBy('total')->lockForUpdate()->get()),
    'laravel: parent, then count' => $inLaravel(fn () => [Order::lockForUpdate()->findOrFail(1), Item::where('order_id', 1)->count()]),
];
DB::statement($driver === 'pgsql' ? 'SET default_transaction_read_only = on' : 'SET SESSION TRANSACTION READ ONLY');
$seen['laravel: read-only'] = $inLaravel(fn () => Order::lockForUpdate()->findOrFail(1));

$inDoctrine = fn (callable $work) => attempt(fn () => Harness\entityManager($connect())->wrapInTransaction(function ($em) use ($work, $probe) {
    $work($em);
    return $probe();
}));
$find = fn ($em, $class = OrderEntity::class) => $em->find($class, 1, LockMode::PESSIMISTIC_WRITE);
$query = fn ($em, $columns) => $em->createQuery("SELECT $columns FROM OrderEntity o")->setLockMode(LockMode::PESSIMISTIC_WRITE);
$cache = new Symfony\Component\Cache\Adapter\ArrayAdapter();
$cached = function ($em) use ($query, $cache) {
    // The cache key includes the connection's parameters, and the harness's PDO cannot be serialized.
    (fn () => $this->params = [])->call($em->getConnection());
    $query($em, 'o')->setResultCache($cache)->enableResultCache(60)->getResult();
};
$seen += [
    'doctrine: lock' => $inDoctrine($find),
    'doctrine: no transaction' => attempt(fn () => $find(Harness\entityManager($connect()))),
    'doctrine: cache miss' => $inDoctrine($cached),
    'doctrine: cache hit' => $inDoctrine($cached),
    'doctrine: count' => $inDoctrine(fn ($em) => $query($em, 'COUNT(o.id)')->getResult()),
    'doctrine: eager' => $inDoctrine(fn ($em) => $find($em, EagerItem::class)),
    'doctrine: eager, by DQL' => $inDoctrine(fn ($em) => $em->createQuery('SELECT i FROM EagerItem i WHERE i.id = 1')
        ->setLockMode(LockMode::PESSIMISTIC_WRITE)->setHint(Doctrine\ORM\Query::HINT_REFRESH, true)->getResult()),
];
echo json_encode($seen);
