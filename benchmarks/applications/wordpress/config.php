<?php
// Takes the place of wp-config.php, because Debian's version reads /etc/wordpress.
define('ABSPATH', __DIR__ . '/usr/share/wordpress/');
define('DB_NAME', getenv('DB_DATABASE'));
define('DB_USER', 'root');
define('DB_PASSWORD', getenv('DB_PASSWORD'));
define('DB_HOST', getenv('DB_SOCKET')
    ? 'localhost:' . getenv('DB_SOCKET')
    : getenv('DB_HOST') . ':' . getenv('DB_PORT'));
define('DB_CHARSET', 'utf8mb4');
define('WP_SITEURL', 'http://blog.invalid');
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
$_SERVER['HTTP_HOST'] = 'blog.invalid';

require ABSPATH . 'wp-includes/plugin.php';
add_filter('pre_http_request', fn () => new WP_Error('offline', 'HTTP is off.'));
add_filter('pre_wp_mail', fn () => true);
require ABSPATH . 'wp-settings.php';
