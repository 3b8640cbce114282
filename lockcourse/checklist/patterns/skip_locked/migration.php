<?php

Schema::table('tasks', function (Blueprint $table) {
    $table->integer('failures')->default(0);
    $table->bigInteger('retry_at')->default(0); // Unix time
    $table->index(['done', 'failures', 'id']);
});
