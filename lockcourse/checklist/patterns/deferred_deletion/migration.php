<?php

Schema::table('assets', function (Blueprint $table) {
    $table->string('status', 10)->default('active');
    $table->bigInteger('delete_after')->nullable(); // Unix time
    $table->index(['status', 'delete_after']);
});
Schema::create('asset_uses', function (Blueprint $table) {
    $table->bigInteger('asset_id');
    // if mysql mariadb
    $table->string('used_by')->charset('binary'); // Case-sensitive.
    // else
    $table->text('used_by');
    // endif
    $table->primary(['asset_id', 'used_by']);
});
