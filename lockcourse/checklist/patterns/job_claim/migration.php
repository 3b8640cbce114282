<?php

Schema::create('job_claims', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('job_key')->charset('binary')->primary(); // Case-sensitive.
    // else
    $table->text('job_key')->primary();
    // endif
    $table->char('token', 32)->nullable();
    $table->bigInteger('expires_at')->default(0);
    $table->integer('attempts')->default(0);
    $table->smallInteger('done')->default(0);
    $table->index(['done', 'expires_at']);
});
