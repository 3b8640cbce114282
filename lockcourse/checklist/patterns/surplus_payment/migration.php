<?php

Schema::create('provider_payments', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('id')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('id')->primary();
    // endif
    $table->foreignId('order_id');
    $table->bigInteger('cents');
    $table->string('status', 20); // applied, to_refund or refunded
});
