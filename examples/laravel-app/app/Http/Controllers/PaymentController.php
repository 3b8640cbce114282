<?php

namespace App\Http\Controllers;

use App\Models\Order;
use Illuminate\Http\Request;
use Illuminate\Http\Response;
use Illuminate\Support\Facades\Http;

class PaymentController extends Controller
{
    public function store(Request $request, Order $order): Response
    {
        $card = $request->validate(['card_token' => 'required|string|max:255']);

        if (! $order->paid_at) {
            $response = Http::post(config('services.payments.url').'/charges', [
                'order' => $order->id,
                'amount' => (int) round($order->total * 100),
                'card_token' => $card['card_token'],
            ]);
            abort_if($response->paymentRequired(), 402, 'The payment failed.');
            $response->throw();
            $order->update(['paid_at' => now()]);
            $order->shipments()->create();
        }

        return response()->noContent();
    }
}
