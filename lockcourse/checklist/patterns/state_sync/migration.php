<?php

Schema::create('desired_states', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('id')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('id')->primary();
    // endif
    $table->longText('state');
    $table->bigInteger('version');
});
