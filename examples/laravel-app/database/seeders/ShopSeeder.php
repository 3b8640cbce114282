<?php

namespace Database\Seeders;

use App\Models\Company;
use App\Models\Product;
use App\Models\Room;
use Illuminate\Database\Seeder;

/** One item is in stock, two rooms are free, and only order 1 has an invoice, INV-0041. */
class ShopSeeder extends Seeder
{
    public function run(): void
    {
        $product = Product::create(['stock' => 1, 'price' => '19.99']);
        $product->orders()->createMany(array_fill(0, 3, ['total' => '19.99']));
        Room::create(['name' => 'Garden']);
        Room::create(['name' => 'Attic']);
        Company::create(['name' => 'Acme'])
            ->invoices()->create(['order_id' => 1, 'number' => 'INV-0041']);
    }
}
