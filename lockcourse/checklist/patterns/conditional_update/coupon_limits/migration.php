<?php

Schema::create('redemptions', function (Blueprint $table) {
    $table->foreignId('coupon_id');
    $table->foreignId('customer_id');
    $table->foreignId('order_id');
    $table->primary(['coupon_id', 'customer_id', 'order_id']);
});
