<?php

use Illuminate\Database\Migrations\Migration;
use Illuminate\Database\Schema\Blueprint;
use Illuminate\Support\Facades\Schema;

return new class extends Migration {
    public function up(): void
    {
        Schema::create('users', function (Blueprint $users) {
            $users->id();
            $users->string('email')->unique();
            $users->string('password');
            $users->integer('credit')->default(0);
            $users->timestamps();
        });
        Schema::create('vouchers', function (Blueprint $vouchers) {
            $vouchers->id();
            $vouchers->string('code')->unique();
            $vouchers->integer('amount');
            $vouchers->boolean('redeemed')->default(false);
            $vouchers->timestamps();
        });
        Schema::create('products', function (Blueprint $products) {
            $products->id();
            $products->integer('stock');
            $products->decimal('price', 10, 2)->default(0);
            $products->timestamps();
        });
        Schema::create('orders', function (Blueprint $orders) {
            $orders->id();
            $orders->foreignId('product_id')->constrained();
            $orders->string('customer')->nullable();
            $orders->integer('quantity')->default(1);
            $orders->decimal('total', 10, 2)->default(0);
            $orders->timestamp('paid_at')->nullable();
            $orders->boolean('receipt_sent')->default(false);
            $orders->timestamps();
        });
        Schema::create('shipments', function (Blueprint $shipments) {
            $shipments->id();
            $shipments->foreignId('order_id')->constrained();
            $shipments->timestamps();
        });
        Schema::create('customers', function (Blueprint $customers) {
            $customers->id();
            $customers->string('email');
            $customers->string('name');
            $customers->timestamps();
            $customers->softDeletes();
        });
        Schema::create('rooms', function (Blueprint $rooms) {
            $rooms->id();
            $rooms->string('name');
            $rooms->timestamps();
        });
        Schema::create('bookings', function (Blueprint $bookings) {
            $bookings->id();
            $bookings->foreignId('room_id')->constrained();
            $bookings->string('guest');
            $bookings->date('check_in');
            $bookings->date('check_out');
            $bookings->string('status')->default('confirmed'); // Or cancelled.
            $bookings->timestamps();
            $bookings->softDeletes();
        });
        Schema::create('companies', function (Blueprint $companies) {
            $companies->id();
            $companies->string('name');
            $companies->timestamps();
        });
        Schema::create('invoices', function (Blueprint $invoices) {
            $invoices->id();
            $invoices->foreignId('company_id')->index()->constrained();
            $invoices->foreignId('order_id')->unique()->constrained();
            $invoices->string('number'); // Such as INV-0041.
            $invoices->timestamps();
        });
    }
};
