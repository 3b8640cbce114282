<?php

Schema::table('users', function (Blueprint $table) {
    // Add a new column here, and drop it in down(): $table->string('email')->nullable();
    // Index exactly the columns that you look up. A row with NULL in one never conflicts.
    // if composite
    $table->unique(['account_id', 'email']);
    // else
    $table->unique('email');
    // endif
});
