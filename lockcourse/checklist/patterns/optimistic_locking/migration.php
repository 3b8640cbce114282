<?php

Schema::table('documents', function (Blueprint $table) {
    $table->bigInteger('version')->default(1);
});
