<?php

Schema::create('refreshes', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('name')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('name')->primary();
    // endif
    $table->bigInteger('requested')->default(1);
    $table->bigInteger('completed')->default(0);
    $table->integer('attempts')->default(0);
    $table->bigInteger('attempted_at')->default(0); // Unix time
});
