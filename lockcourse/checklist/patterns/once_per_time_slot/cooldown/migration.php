<?php

Schema::create('task_times', function (Blueprint $table) {
    $table->string('name', 100)->primary();
    $table->bigInteger('next_run_at'); // Unix time
});
