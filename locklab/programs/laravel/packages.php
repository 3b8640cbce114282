<?php
// Takes the place of bootstrap/cache/packages.php, which Laravel loads after its configuration and
// before any provider; see hooks.py. It adds no provider to that list, because Laravel would then
// write ours into the application's services.php.
namespace LockLab;

use Illuminate\Container\Container;
use Illuminate\Foundation\PackageManifest;

return (static function ($app): array {
    require __DIR__ . '/file_cache.php';
    require __DIR__ . '/lotteries.php';
    require __DIR__ . '/mail.php';
    require_once __DIR__ . '/hashing.php';
    require __DIR__ . '/scheduler.php';
    require __DIR__ . '/vite.php';
    require __DIR__ . '/servers.php';
    if (getenv('LABKIT_EXCEPTION_FILE')) {
        require __DIR__ . '/setup_failure.php';
    }

    // Commands such as optimize:clear must find the real file. Child processes still get this one,
    // because they inherit getenv().
    $packages = $app->make(PackageManifest::class);
    $packages->manifestPath = $app->bootstrapPath('cache/packages.php');
    $_SERVER['APP_PACKAGES_CACHE'] = $packages->manifestPath;
    if (!is_file($packages->manifestPath)) {
        $packages->build();
    }
    return require $packages->manifestPath;
})(Container::getInstance());
