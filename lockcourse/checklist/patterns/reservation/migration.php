<?php

// if order
Schema::create('order_holds', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('id')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->string('id')->primary();
    // endif
    $table->text('quantities');
    $table->string('status', 10); // held, expired, confirmed or refund
    $table->bigInteger('expires_at');
    $table->index(['status', 'expires_at']);
});
// else
Schema::create('reservations', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('id')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->string('id')->primary();
    // endif
    $table->unsignedBigInteger('product_id');
    $table->integer('quantity');
    $table->string('status', 10); // held, expired, confirmed or refund
    $table->bigInteger('expires_at');
    $table->index(['status', 'product_id', 'expires_at']);
});
// endif
