<?php

Schema::table('products', function (Blueprint $table) {
    $table->unique('sku');
});
