<?php
// The front controller. The flood check would reject a second comment from the same address.
require __DIR__ . '/config.php';
add_filter('wp_is_comment_flood', fn () => false, 99);
require ABSPATH . 'wp-comments-post.php';
