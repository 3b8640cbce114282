<?php

Schema::table('remote_objects', function (Blueprint $table) {
    $table->bigInteger('started_fetch')->default(1);
    $table->bigInteger('saved_fetch')->default(0);
});
