<?php

// if with_record
// So that a retry issues no second invoice. It comes first, because duplicates make it fail.
Schema::table('invoices', fn (Blueprint $table) => $table->unique('order_id'));
// endif
Schema::create('number_series', function (Blueprint $table) {
    $table->string('name', 100)->primary(); // For example, a tenant and year.
    $table->bigInteger('last_number');
});
Schema::table('invoices', function (Blueprint $table) {
    $table->string('series', 100)->nullable();
    $table->unique(['series', 'number']);
});
