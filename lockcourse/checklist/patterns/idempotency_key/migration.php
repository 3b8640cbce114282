<?php

// if charge
Schema::create('charge_attempts', function (Blueprint $table) {
    $table->string('id', 32)->primary(); // The idempotency key
    $table->foreignId('order_id')->index();
    $table->bigInteger('cents');
    $table->text('card_token'); // The provider's token, never a card number
    $table->string('status', 10)->index();
    $table->string('unseen_by')->nullable()->index(); // The customer, until they see it paid
    $table->bigInteger('created_at');
});
// else
Schema::create('api_calls', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('operation_id')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('operation_id')->primary();
    // endif
    $table->longText('request');
    $table->longText('result')->nullable();
    $table->bigInteger('created_at');
    // if mysql mariadb
    $table->rawIndex('result(1), created_at', 'api_calls_unfinished');
    // endif
});
// if postgresql sqlite
DB::statement('CREATE INDEX api_calls_unfinished ON api_calls (created_at) WHERE result IS NULL');
// endif
// endif
