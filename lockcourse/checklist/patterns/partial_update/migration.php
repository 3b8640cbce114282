<?php

// if rows
Schema::create('answers', function (Blueprint $table) {
    $table->bigInteger('form_id');
    // if mysql mariadb
    $table->string('field')->charset('binary'); // Names can differ only in case.
    // else
    $table->string('field');
    // endif
    $table->longText('answer');
    $table->primary(['form_id', 'field']);
});
// endif
