<?php

Schema::table('tasks', function (Blueprint $table) {
    $table->integer('attempts')->default(0);
    $table->bigInteger('claimed_until')->default(0); // Unix time
    $table->bigInteger('claim_token')->default(0); // Never reset it.
    $table->index(['done', 'claimed_until', 'id']);
});
