<?php
// The first request after the installation. It leaves one event due, and postpones the update checks.
require __DIR__ . '/config.php';
foreach (wp_get_ready_cron_jobs() as $time => $events) {
    foreach (array_keys($events) as $hook) {
        wp_reschedule_event($time, wp_get_schedule($hook), $hook);
        wp_unschedule_event($time, $hook);
    }
}
wp_schedule_single_event(time() - 60, 'send_newsletter');
