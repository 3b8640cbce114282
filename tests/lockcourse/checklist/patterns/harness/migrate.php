<?php

// Runs one method of the migration on standard input, and prints the tables before and after it.

use Illuminate\Database\Capsule\Manager;
use Illuminate\Foundation\Application;
use Illuminate\Support\Facades\{Facade, Schema};

require 'Illuminate/autoload.php';

[$method, $environment, $pdoArguments, $name] = json_decode($argv[1]);
$pdo = new PDO(...$pdoArguments);
$driver = $pdo->getAttribute(PDO::ATTR_DRIVER_NAME);
$capsule = new Manager($app = new Application());
$capsule->addConnection(['driver' => $driver, 'database' => $name, 'search_path' => $name]);
$app->instance('env', $environment);
$app->instance('db', $capsule->getDatabaseManager());
$app->instance('db.schema', $capsule->getConnection()->setPdo($pdo)->getSchemaBuilder());
Facade::setFacadeApplication($app);

$tables = fn () => (object) collect(Schema::getTables($driver === 'sqlite' ? null : $name))
    ->pluck('name', 'name')
    ->map(fn (string $table) => [
        'columns' => Schema::getColumns($table),
        // Once down() has restored a foreign key's index, MySQL no longer drops it by itself.
        'indexes' => collect(Schema::getIndexes($table))->keyBy('name')
            ->except(array_filter(array_column(Schema::getForeignKeys($table), 'name'))),
        'foreign_keys' => Schema::getForeignKeys($table),
    ])->all();

$before = $tables();
try {
    (eval('?>' . stream_get_contents(STDIN)))->$method();
} catch (RuntimeException $exception) {
    $error = $exception->getMessage();
}
echo json_encode(['before' => $before, 'after' => $tables(), 'error' => $error ?? '']);
