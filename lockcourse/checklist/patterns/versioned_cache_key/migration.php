<?php

Schema::table('articles', function (Blueprint $table) {
    $table->string('cache_version', 32)->default('initial');
});
