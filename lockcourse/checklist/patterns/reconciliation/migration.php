<?php

Schema::create('external_requests', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('reference')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('reference')->primary();
    // endif
    $table->longText('payload');
    $table->string('status', 10)->default('pending')->index();
    $table->integer('attempts')->default(0);
    $table->bigInteger('retry_at')->default(0);
});
