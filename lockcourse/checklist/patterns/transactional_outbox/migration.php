<?php

// if keyed
Schema::create('sent_keys', function (Blueprint $table) {
    $table->string('id', 36)->primary();
    $table->bigInteger('first_sent_at');
});
// endif
