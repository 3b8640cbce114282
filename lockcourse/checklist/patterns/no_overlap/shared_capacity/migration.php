<?php

Schema::table('bookings', function (Blueprint $table) {
    $table->string('token')->nullable()->unique();
});
