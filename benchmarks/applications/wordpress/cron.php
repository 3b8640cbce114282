<?php
require __DIR__ . '/config.php';
add_action('send_newsletter', function () {
    echo "labkit: effect email newsletter\n";
});
require ABSPATH . 'wp-cron.php';
