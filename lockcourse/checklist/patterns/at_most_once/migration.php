<?php

Schema::create('deliveries', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('id')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('id')->primary();
    // endif
    $table->longText('payload');
    $table->string('status', 10)->default('pending');
    $table->bigInteger('changed_at');
    $table->index(['status', 'changed_at']);
});
