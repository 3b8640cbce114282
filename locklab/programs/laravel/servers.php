<?php
// Adapts the connections of $app to the check's own servers, which have no TLS and are no cluster.
// A connection to any other server keeps its settings.
namespace LockLab;

use Illuminate\Support\Arr;
use Illuminate\Support\ConfigurationUrlParser;

$isOwn = static function (array $connection, string $prefix): bool {
    $port = (new ConfigurationUrlParser())->parseConfiguration($connection)['port'] ?? null;
    return getenv("{$prefix}_HOST") === '127.0.0.1' && (string) $port === getenv("{$prefix}_PORT");
};

$tlsOptions = [];
foreach (['CA', 'CAPATH', 'CERT', 'CIPHER', 'KEY', 'VERIFY_SERVER_CERT'] as $name) {
    $constant = class_exists('Pdo\Mysql', false) ? "Pdo\Mysql::ATTR_SSL_$name" : "PDO::MYSQL_ATTR_SSL_$name";
    if (defined($constant)) {
        $tlsOptions[] = constant($constant);
    }
}

foreach (array_filter($app['config']->get('database.connections', []), 'is_array') as $name => $connection) {
    if (!$isOwn($connection, 'DB')) {
        continue;
    }
    if (isset($connection['sslmode'])) {
        $app['config']->set("database.connections.$name.sslmode", 'disable');
    }
    // Other drivers use the same numbers for other options.
    if (isset($connection['options']) && in_array($connection['driver'] ?? null, ['mysql', 'mariadb'])) {
        $app['config']->set("database.connections.$name.options", Arr::except($connection['options'], $tlsOptions));
    }
}

// Laravel prefers a single connection to a cluster of the same name.
$clusters = $app['config']->get('database.redis.clusters') ?? [];
foreach (Arr::except($clusters, 'options') as $name => $nodes) {
    $node = $nodes[0] ?? null;
    if (is_array($node) && $isOwn($node, 'REDIS') && !$app['config']->has("database.redis.$name")) {
        $app['config']->set("database.redis.$name", $node + ['options' => $clusters['options'] ?? []]);
    }
}
