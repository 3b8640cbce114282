<?php

namespace App\Http\Controllers;

use App\Models\Company;
use App\Models\Invoice;
use Illuminate\Http\Request;

class InvoiceController extends Controller
{
    public function store(Request $request, Company $company): Invoice
    {
        $data = $request->validate(['order_id' => 'required|integer|exists:orders,id']);

        $last = $company->invoices()->max('number') ?? 'INV-0000';
        $number = sprintf('INV-%04d', (int) substr($last, 4) + 1);

        return $company->invoices()->firstOrCreate($data, ['number' => $number]);
    }
}
