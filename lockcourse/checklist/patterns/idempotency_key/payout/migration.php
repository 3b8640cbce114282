<?php

Schema::create('payouts', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('id')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('id')->primary();
    // endif
    $table->foreignId('wallet_id');
    $table->bigInteger('cents');
    $table->string('status', 10)->default('new')->index();
    $table->bigInteger('created_at');
});
