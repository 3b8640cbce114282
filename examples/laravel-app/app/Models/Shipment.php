<?php

namespace App\Models;

use Illuminate\Database\Eloquent\Model;

/** The warehouse sends one parcel for each row. */
class Shipment extends Model
{
    protected $guarded = ['id'];
}
