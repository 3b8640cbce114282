<?php

namespace App\Http\Controllers;

use App\Models\Booking;
use App\Models\Room;
use Illuminate\Http\Request;

class BookingController extends Controller
{
    public function store(Request $request, Room $room): Booking
    {
        $stay = $request->validate([
            'guest' => 'required|email|max:255',
            'check_in' => 'required|date',
            'check_out' => 'required|date|after:check_in',
        ]);

        $taken = $room->bookings()
            ->where('status', '!=', 'cancelled')
            ->where('check_in', '<', $stay['check_out'])
            ->where('check_out', '>', $stay['check_in'])
            ->exists();
        abort_if($taken, 409, 'The room is taken.');

        return $room->bookings()->create($stay);
    }
}
