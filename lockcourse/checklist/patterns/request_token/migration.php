<?php

Schema::create('request_tokens', function (Blueprint $table) {
    $table->bigInteger('user_id');
    // if mysql mariadb
    $table->string('token', 64)->charset('binary'); // Tokens are case-sensitive.
    // else
    $table->string('token', 64);
    // endif
    $table->char('payload_hash', 64);
    $table->text('result')->nullable();
    $table->dateTimeTz('created_at')->useCurrent()->index();
    $table->primary(['user_id', 'token']);
});
