<?php
// Moves the file stores of $app into a private folder; see file_cache.py.
namespace LockLab;

use Illuminate\Support\Str;

foreach ($app['config']->get('cache.stores', []) as $name => $store) {
    foreach (['path', 'lock_path'] as $setting) {
        if (($store['driver'] ?? null) === 'file' && isset($store[$setting])) {
            $relative = ltrim(Str::after($store[$setting], $app->basePath() . '/'), '/');
            $app['config']->set("cache.stores.$name.$setting", getenv('LABKIT_PRIVATE_FOLDER') . "/$relative");
        }
    }
}
