<?php
// Lets $app render its pages although `npm run build` has not run. No browser loads their assets.
namespace LockLab;

use Illuminate\Foundation\Vite;

$app->extend(Vite::class, static function ($vite) {
    if (get_class($vite) !== Vite::class || is_file(public_path('build/manifest.json'))) {
        return $vite;
    }
    return new class extends Vite {
        protected function manifest($buildDirectory): array
        {
            return is_file($this->manifestPath($buildDirectory)) ? parent::manifest($buildDirectory) : [];
        }

        protected function chunk($manifest, $file): array
        {
            return $manifest ? parent::chunk($manifest, $file) : ['src' => $file, 'file' => $file];
        }
    };
});
