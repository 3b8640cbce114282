<?php
require __DIR__ . '/config.php';
wp_insert_post(['post_title' => 'Summer sale', 'post_status' => 'publish', 'post_author' => 1]);
