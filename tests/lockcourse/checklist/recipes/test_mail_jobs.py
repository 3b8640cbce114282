"""Laravel's outbox and mailing jobs in a whole application, set up only as their screens say."""

import re
import subprocess

import pytest

from lockcourse.checklist.decision import Decision
from tests.lockcourse.checklist.pull_requests.application import Application, on_each
from tests.requirements import php_of

pytestmark = pytest.mark.slow

#: Each screen's recipe and answers, and the code that uses its listing.
SCREENS = {
    "outbox": (
        "message_lost_after_commit",
        {"receiver": "tolerable"},
        "DB::transaction(fn () => App\\Jobs\\SendReceipt::dispatch('ana@example.test'));",
    ),
    "mailing": (
        "email_sent_twice",
        {"doubt": "repeat", "sender": "several"},
        "foreach ([1, 2] as $run) { (new Mails)->queueReminders('reminder:2026-03-01', [1]); }",
    ),
}
#: The mailable handles a 404 from an optional lookup, which must not count as a failure.
APPLICATION = r"""
    eval('namespace App\Mail; class Receipt extends \Illuminate\Mail\Mailable {
        function build() {
            return $this->html(\Http::get("http://carrier.test")->json("url") ?? "Not yet known");
        }
    }
    class Reminder extends Receipt {}');
    app()->register(Illuminate\Mail\MailServiceProvider::class);
    Http::fake(fn () => Http::response('', 404));
    config([
        'mail' => ['default' => 'array', 'mailers' => ['array' => ['transport' => 'array']],
            'from' => ['address' => 'shop@example.test', 'name' => 'Shop']],
        'queue.connections.database.after_commit' => true,
    ]);
    [$attempts, $isDown] = [0, true];
    Event::listen('Illuminate\Mail\Events\MessageSending', function () use (&$attempts, &$isDown) {
        $attempts++;
        throw_if($isDown, 'The mail server is down.');
    });
"""
OUTAGE = """
    $work = function (int $hours) {
        foreach (range(1, $hours) as $hour) {
            Artisan::call('WORK --stop-when-empty --sleep=0');
            Date::setTestNow(now()->addHour());
        }
    };
    $count = fn ($table) => DB::table($table)->count();
    $work(24);
    same([1, 0], [$count('jobs'), $count('failed_jobs')], 'It must outlast a day.');
    $work(24);
    same([8, 0, 1], [$attempts, $count('jobs'), $count('failed_jobs')]);

    $isDown = false;
    Artisan::call('RETRY all');
    $work(3);
    same([9, 0, 0], [$attempts, $count('jobs'), $count('failed_jobs')]);
"""


@on_each("mysql", "postgresql")
@pytest.mark.parametrize("screen", SCREENS)
def test_a_failing_email_ends_in_failed_jobs_and_can_be_sent(tmp_path, screen, database):
    recipe, answers, example = SCREENS[screen]
    stack = {"stack_framework": "laravel", "stack_database": database, "stack_redis": "yes"}
    choices = {f"{recipe}.{key}": value for key, value in answers.items()}
    view = Decision(stack | choices | {"recipe": recipe}).view
    code = view["parts"][0]["code"]
    advice = " ".join([*view["lead"]["steps"], view["lead"]["watch"]])
    work, retry = re.findall(r"`php artisan (.*?)`", advice)

    app = Application(tmp_path)
    job, methods = (code["classes"], code["source"]) if code["classes"] else (code["source"], "")
    (app.folder / "job.php").write_text(job, "utf-8")
    source = f"<?php {code['imports']} require 'job.php'; class Mails {{ {methods} }}"
    (app.folder / "listing.php").write_text(source, "utf-8")
    if code["migration"]:
        path = app.folder / "database/migrations/2026_01_01_000000_create_mailings.php"
        path.write_text(code["migration"], "utf-8")
    outage = OUTAGE.replace("WORK", work).replace("RETRY", retry)
    app.run(f"require 'listing.php'; {APPLICATION} {example} {outage}", database)


@pytest.mark.needs("laravel-10", "current-php")
@pytest.mark.parametrize("suite, has_send_now", [("trixie", False), ("testing", True)])
def test_laravel_10_lacks_send_now(suite: str, has_send_now: bool) -> None:
    code = r"""require 'Illuminate/autoload.php';
        echo (int) method_exists(Illuminate\Mail\PendingMail::class, 'sendNow');"""
    assert int(subprocess.check_output([php_of(suite), "-r", code])) == has_send_now
