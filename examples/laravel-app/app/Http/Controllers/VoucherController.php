<?php

namespace App\Http\Controllers;

use App\Models\Voucher;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\DB;

class VoucherController
{
    public function redeem(Request $request): array
    {
        $voucher = Voucher::where('code', $request->input('code'))->firstOrFail();
        return DB::transaction(function () use ($request, $voucher) {
            abort_if($voucher->redeemed, 403, 'This voucher has been used.');
            $voucher->update(['redeemed' => true]);
            $request->user()->increment('credit', $voucher->amount);
            return ['credited' => $voucher->amount];
        });
    }
}
