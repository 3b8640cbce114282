<?php

Schema::table('tasks', function (Blueprint $table) {
    $table->integer('attempts')->default(0);
    $table->bigInteger('claimed_until')->default(0); // Unix time
    $table->index(['done', 'claimed_until', 'id']);
});
