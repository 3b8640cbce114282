<?php

Schema::table('bookings', function (Blueprint $table) {
    $table->string('token')->nullable()->unique(); // Copy a booking with replicate(['token']).
});
