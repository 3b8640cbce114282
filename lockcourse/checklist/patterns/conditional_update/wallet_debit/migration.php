<?php

Schema::create('ledger', function (Blueprint $table) {
    $table->unsignedBigInteger('wallet_id');
    // if mysql mariadb
    $table->string('operation_id')->charset('binary'); // Case-sensitive.
    // else
    $table->string('operation_id');
    // endif
    $table->bigInteger('amount');
    $table->primary(['wallet_id', 'operation_id']);
});
