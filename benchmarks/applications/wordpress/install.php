<?php
define('WP_INSTALLING', true);
require __DIR__ . '/config.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';
wp_install('Blog', 'admin', 'admin@blog.invalid', false);
wp_insert_post(['import_id' => 10, 'post_title' => 'Second', 'post_status' => 'publish']);
