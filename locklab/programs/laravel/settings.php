<?php
// Prints the settings that a check depends on, as one line of JSON. No service provider is started,
// because some query the database, which does not exist yet.
use Illuminate\Foundation\Bootstrap\LoadConfiguration;
use Illuminate\Foundation\Bootstrap\LoadEnvironmentVariables;
use Illuminate\Support\ConfigurationUrlParser;

$app = require __DIR__ . '/application.php';
$app->bootstrapWith([LoadEnvironmentVariables::class, LoadConfiguration::class]);

$connection = config('database.connections.' . config('database.default'), []);
$database = (new ConfigurationUrlParser())->parseConfiguration($connection);
echo "\n", json_encode([
    'database' => $database['driver'] ?? config('database.default') ?? '',
    'cache' => config('cache.stores.' . config('cache.default') . '.driver') ?? 'null',
    'sessions' => config('session.driver') ?? 'null',
    'has_seeder' => class_exists('Database\Seeders\DatabaseSeeder') || class_exists('DatabaseSeeder'),
]), "\n";
