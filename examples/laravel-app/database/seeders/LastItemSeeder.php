<?php

namespace Database\Seeders;

use App\Jobs\PlaceOrder;
use App\Models\Product;
use Illuminate\Database\Seeder;

/** Two customers order the last item in stock. */
class LastItemSeeder extends Seeder
{
    public function run(): void
    {
        $product = Product::create(['stock' => 1]);
        PlaceOrder::dispatch($product->id, 'Ana');
        PlaceOrder::dispatch($product->id, 'Ben');
    }
}
