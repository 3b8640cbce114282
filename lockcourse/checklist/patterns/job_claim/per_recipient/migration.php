<?php

Schema::create('mailings', function (Blueprint $table) {
    // if mysql mariadb
    $table->string('occasion')->charset('binary'); // Case-sensitive.
    // else
    $table->text('occasion');
    // endif
    $table->bigInteger('recipient_id');
    $table->primary(['occasion', 'recipient_id']);
});
