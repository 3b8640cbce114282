<?php

Schema::table('shipments', function (Blueprint $table) {
    // Fill in the existing rows' versions if you can, or they accept one outdated event.
    $table->bigInteger('version')->default(-1); // Never NULL, or no update would match.
});
