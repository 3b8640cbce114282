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
            $unused = Voucher::whereKey($voucher->id)->where('redeemed', false);
            abort_if($unused->update(['redeemed' => true]) === 0, 403, 'This voucher has been used.');
            $request->user()->increment('credit', $voucher->amount);
            return ['credited' => $voucher->amount];
        });
    }
}
