<?php

Schema::create('job_queues', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('queue_key')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('queue_key')->primary();
    // endif
    $table->bigInteger('last_sequence')->default(0);
});
Schema::create('queued_jobs', function (Blueprint $table) {
    $table->id();
    // if mysql mariadb
    $table->string('operation_id')->charset('binary')->unique();
    $table->string('queue_key')->charset('binary');
    // else
    $table->text('operation_id')->unique();
    $table->text('queue_key');
    // endif
    $table->bigInteger('sequence_number'); // 0 if the jobs of this key run in order of arrival.
    $table->text('payload');
    $table->smallInteger('done')->default(0);
    $table->integer('failures')->default(0);
    $table->bigInteger('retry_at')->default(0); // Unix time
    $table->index(['done', 'queue_key', 'sequence_number', 'id']);
});
