"""Follow a first screen to the outbox, in an application whose default queue is Redis."""

import re
from urllib.parse import urlsplit

import pytest

from lockcourse.checklist.code.rendering import render
from locklab.servers import running
from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.pull_requests.application import Application, needs
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view
from tests.project.source import ROOT

pytestmark = [needs("mysql", "redis"), pytest.mark.slow]

DISPATCH = r"\App\Outbox\SendReceipt::dispatch('ana@example.test');"
#: The mailer fails once. `$request` is the reader's request.
SCRIPT = r"""
    require 'outbox.php';
    class_alias(Illuminate\Mail\Mailable::class, App\Mail\Receipt::class);
    Mail::swap($mailer = new class {
        public int $attempts = 0;
        public function to() { return $this; }
        public function send() { throw_if(++$this->attempts === 1, 'The mailer is down.'); }
    });
    config(['queue.connections.database.after_commit' => true]);
    $work = fn ($command) => same(0, Artisan::call("$command --stop-when-empty --sleep=0"));

    $request();
    $request();
    same(['redis', 0, 1], [Queue::getDefaultDriver(), Queue::size(), DB::table('jobs')->count()]);
    $work('queue:work');
    same(0, $mailer->attempts, 'The Redis worker does not run the job.');
    foreach ([1, 2, 2] as $attempts) {
        $work($outboxWorker);
        same($attempts, $mailer->attempts);
        Illuminate\Support\Carbon::setTestNow(now()->addMinutes(10));
    }
    same([0, 0], [DB::table('jobs')->count(), DB::table('failed_jobs')->count()]);
"""
#: For each pull request: its recipe, the file and the place that its step names, and a request.
PULL_REQUESTS = {
    "charged-twice": (
        "charged_twice",
        "Services/PaymentService.php",
        "// Fulfil the order here",
        """config(['services.payments.url' => 'http://provider.test']);
        Http::fake(fn () => Http::response(['id' => 'ch_1', 'status' => 'succeeded']));
        same(204, status('POST', '/api/orders/1/pay', ['card_token' => 'tok_1']));""",
    ),
    "overlapping-bookings": (
        "bookings_overlap",
        "Http/Controllers/BookingController.php",
        "// A repeat succeeds too, but skips this",
        """$isFirst = DB::table('bookings')->doesntExist();
        same($isFirst, send('POST', '/api/rooms/1/bookings', [
            'guest' => 'ana@example.test', 'check_in' => '2026-03-01', 'check_out' => '2026-03-05',
        ])->original->wasRecentlyCreated);""",
    ),
    "double-submit": (
        "form_submitted_twice",
        "Http/Controllers/TicketController.php",
        "$submission->update(",
        """send('GET', '/tickets/create');
        same(302, status('POST', '/tickets', [
            '_token' => csrf_token(), 'submission' => '6f1c2a9e-3b7d-4c58-9e21-0a5d8f4b7c13',
            'email' => 'ana@example.test', 'message' => 'Hello',
        ]));""",
    ),
    "invoice-numbers": (
        "invoice_number_repeated",
        "Http/Controllers/InvoiceController.php",
        "$company->save();",
        """$response = send('POST', '/api/companies/1/invoices', ['order_id' => 2]);
        same(true, $response->isSuccessful());""",
    ),
}


def worker_command(view):
    """The command in the section of the library notes to which the first screen links."""
    assert "library-notes.md#send-an-email-once" in " ".join(view["lead"]["steps"])
    notes = (ROOT / "docs/library-notes.md").read_text("utf-8")
    section = notes.split("### Send an email once")[1].split("\n#")[0]
    return re.search("`php artisan (queue:work.*?)`", section)[1]


def send_twice(application, view, request, setup=""):
    job = render("transactional_outbox", "laravel", "mysql").source
    job = job.replace("<?php", r"<?php namespace App\Outbox;")
    (application.folder / "outbox.php").write_text(job, "utf-8")
    code = f"$outboxWorker = '{worker_command(view)}'; $request = function () {{ {request} }};"
    with running("started") as server:
        url = urlsplit(server.url)
        with FaultyProxy((url.hostname, url.port) if url.port else url.path) as proxy:
            env = {"QUEUE_CONNECTION": "redis", "REDIS_URL": f"redis://127.0.0.1:{proxy.port}"}
            application.run(setup + code + SCRIPT, env=env)


@pytest.mark.parametrize("name", PULL_REQUESTS)
def test_a_repeated_request_sends_one_email(name, tmp_path):
    recipe, file, place, request = PULL_REQUESTS[name]
    view = next(view for view in map(result_view, paths(recipe)) if view["pull_request"])
    application = Application(tmp_path, name)
    application.replace(f"app/{file}", place, DISPATCH + place)
    send_twice(application, view, request)


def test_a_repeated_refund_is_recorded_and_emailed_once(tmp_path):
    view = result_view(next(one for one in paths("refunded_twice") if "key" in one.values()))
    code = view["parts"][0]["code"]
    place = "// Once: record that it was paid"
    record = "DB::table('refunds')->insert(['cents' => $refund_request->cents]);"
    application = Application(tmp_path)
    (application.folder / "migration.php").write_text(code["migration"], "utf-8")
    setup = f"class Refunds {{ {code['source'].replace(place, DISPATCH + record + place)} }}"
    setup += """
        DB::unprepared('CREATE TABLE payments AS SELECT 1 AS id, 100 AS refundable');
        (require 'migration.php')->up();
        function refund() { return (new Refunds)->issueRefund('refund-1', 1, 30, fn () => 'paid'); }
        same(true, thrown(refund(...)) !== null, 'Without its table, the record fails.');
        DB::unprepared('CREATE TABLE refunds (cents INT)');"""
    request = "same(['paid', [30]], [refund(), DB::table('refunds')->pluck('cents')->all()]);"
    send_twice(application, view, request, setup)
