<?php

// if quota
Schema::table('usage_counts', function (Blueprint $table) {
    $table->unique(['user_id', 'period_key']);
});
// endif
