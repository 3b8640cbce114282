"""The payment's outcomes and failures, which its printed check does not cover."""

from pathlib import Path

import pytest

from tests.lockcourse.checklist.pull_requests.application import Application, needs, on_each

pytestmark = pytest.mark.slow

CASES = f"require '{Path(__file__).with_name('charged_twice.php')}';"
#: Stands for the scheduler, once the payment is old enough to be resumed.
RESUME = r"""<?php
require 'bootstrap/autoload.php';
(require 'bootstrap/app.php')->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();
Illuminate\Support\Carbon::setTestNow(now()->addMinutes(5));
(new App\Services\PaymentService)->resume();
"""


@on_each()
def test_every_outcome_is_recorded_and_none_is_charged_again(tmp_path, database):
    Application(tmp_path, "charged-twice").run(CASES, database)


@needs("mysql")
def test_the_scheduler_can_overtake_a_slow_request(tmp_path):
    application = Application(tmp_path, "charged-twice")
    (application.folder / "resume.php").write_text(RESUME, "utf-8")
    application.explore(
        *("A=POST /api/orders/1/pay card_token=tok_1", "B=php resume.php"),
        *("--app", "public/index.php", "--setup", "php artisan migrate --seed"),
        *("--http", "PAYMENT_URL=stubs/charge.json", "--after", "B=A:PAYMENT_URL"),
        *("--http", "PAYMENT_URL GET /charges/*=stubs/charge.json"),
        *("--check", "SELECT * FROM payments WHERE status <> 'paid'"),
        *("--check", "SELECT * FROM orders WHERE id = 1 AND paid_at IS NULL"),
        *("--check", "SELECT COUNT(*) FROM shipments HAVING COUNT(*) <> 1"),
        *("--check", "one-effect-per-key", "--pauses", "0", "--first"),
    ).expect("holds")
