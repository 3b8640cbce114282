<?php

namespace App\Jobs;

use App\Models\Order;
use App\Models\Product;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Foundation\Bus\Dispatchable;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Support\Facades\DB;

class PlaceOrder implements ShouldQueue
{
    use Dispatchable, InteractsWithQueue;

    public function __construct(private int $productId, private string $customer)
    {
    }

    public function handle(): void
    {
        $product = Product::findOrFail($this->productId);
        DB::transaction(function () use ($product) {
            if ($product->stock > 0) {
                $product->decrement('stock');
                Order::create(['product_id' => $this->productId, 'customer' => $this->customer]);
            }
        });
    }
}
