<?php

Schema::create('job_schedules', function (Blueprint $table) {
    $table->string('name')->primary();
    $table->bigInteger('next_slot'); // The Unix time of the task's next run.
    $table->integer('failures')->default(0);
    $table->bigInteger('failed_at')->default(0);
});
