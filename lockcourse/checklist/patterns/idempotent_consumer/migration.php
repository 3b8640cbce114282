<?php

Schema::create('processed_events', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('event_id')->charset('binary')->primary(); // IDs are case-sensitive.
    // else
    $table->text('event_id')->primary();
    // endif
    $table->dateTimeTz('created_at')->useCurrent()->index();
});
