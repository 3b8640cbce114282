<?php

Schema::table('likes', function (Blueprint $table) {
    $table->unique(['post_id', 'user_id']);
});
