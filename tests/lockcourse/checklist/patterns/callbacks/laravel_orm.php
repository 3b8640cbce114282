<?php

// A callback that uses Eloquent.

class Credit extends \Illuminate\Database\Eloquent\Model
{
    public $timestamps = false;
}

function addCredit(): void
{
    $credit = Credit::lockForUpdate()->findOrFail(1);
    $credit->amount += 30;
    $credit->saveOrFail(); // Opens a transaction of its own.
}
