"""A check uses a Laravel application's own connection, and sees its emails and scheduled tasks."""

import shutil
import socket
import subprocess

import pytest

from locklab.programs.laravel.connection import Connection, find_connection
from locklab.programs.laravel.task_log import TaskLog
from locklab.programs.setup_commands import output_of
from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)
from tests.locklab.programs.web.test_laravel_defaults import edit
from tests.project.source import ROOT

pytestmark = pytest.mark.needs("current-php", "virtual-time")

FACADES = r"""<?php
use Illuminate\Console\Scheduling\Schedule;
use Illuminate\Mail\Events\{MessageSending, MessageSent};
use Illuminate\Support\Facades\{Artisan, Cache, DB, Event, Mail, Notification, Route};
"""
MAIL_SETTINGS = """<?php return [
    'default' => env('MAIL_MAILER', 'smtp'),
    'from' => ['address' => 'shop@example.test', 'name' => 'Shop'],
    'mailers' => [
        'smtp' => ['transport' => 'smtp', 'host' => '127.0.0.1', 'port' => env('MAIL_PORT')],
        'log' => ['transport' => 'log'],
        'array' => ['transport' => 'array'],
    ],
];"""
MAIN = """'main' => [
    'driver' => 'mysql', 'host' => env('DB_HOST'), 'port' => env('DB_PORT'), 'username' => 'shop',
    'database' => env('DB_DATABASE'), 'isolation_level' => 'READ COMMITTED',
], 'ledger' => [
    'driver' => 'mysql', 'host' => env('DB_HOST'), 'port' => env('DB_PORT'), 'username' => 'shop',
    'database' => 'ledger',
], 'sqlite' => ['driver' => 'sqlite', 'url' => env('DATABASE_URL')],"""
SEND = "Mail::raw('More, please.', fn ($mail) => $mail->to('a@example.test')->subject('Sold out'))"
#: Both workers can read 2.
RACE = "Cache::increment('sold'); if (Cache::get('sold') == 2) { %s; }"
TWICE = 'FAILED: the email "(no subject)" to masked-email-3ebd was sent twice'
SENDS = 'sends the email "Sold out"'
SCHEDULER = "php artisan schedule:run"
ONE_RUN = "--dry-run", "--trace", "--workers=A"


@pytest.fixture(autouse=True)
def shop(tmp_path, monkeypatch, current_php_on_path):
    folder = shutil.copytree(ROOT / "examples/laravel-app", tmp_path / "my shop")
    providers = r"Illuminate\Mail\MailServiceProvider::class,"
    providers += r"Illuminate\Notifications\NotificationServiceProvider::class,"
    edit(folder / "config/app.php", "'providers' => [", f"'providers' => [{providers}")
    edit(folder / "config/database.php", "'connections' => [", f"'connections' => [{MAIN}")
    edit(folder / "app/Console/Kernel.php", "->daily()", "->when(false)")
    (folder / "config/mail.php").write_text(MAIL_SETTINGS)
    (folder / ".env").write_text("CACHE_STORE=redis\n")
    monkeypatch.chdir(folder)
    with socket.create_server(("127.0.0.1", 0)) as smtp:  # The sandbox would report a connection.
        monkeypatch.setenv("MAIL_PORT", str(smtp.getsockname()[1]))
        yield folder


def define(shop, work, schedule=""):
    """Define the command `work`, and what `$schedule` runs."""
    (shop / "routes/console.php").write_text(
        f"{FACADES} Artisan::command('work', function () {{ {work} }});"
        f"$schedule = app(Schedule::class); {schedule}"
    )


@pytest.fixture
def explore(typed, shop, monkeypatch):  # noqa: F811
    monkeypatch.chdir(shop)

    def run(*words, **variables):
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        output, _ = typed(["explore", *words, "--pauses=0"])
        return " ".join((output.out + output.err).split())

    return run


def run_in_sandbox(command):
    return output_of(command, allow_connect=(), ignore_files=())


@pytest.mark.parametrize(
    ("default", "protocol", "expected"),
    [("main", "mysql", "main"), ("main", "postgresql", "pgsql"), ("sqlite", "mysql", "mysql")],
)
def test_the_default_connection_is_kept_if_it_speaks_the_protocol(
    default, protocol, expected, shop, monkeypatch
):
    edit(shop / "config/database.php", "'DB_CONNECTION', 'mysql'", f"'DB_CONNECTION', '{default}'")
    monkeypatch.chdir(shop.parent)
    connection = find_connection(["php", "my shop/artisan"], {}, protocol, run_in_sandbox)
    assert connection == Connection(expected, "$DB_DATABASE")
    assert find_connection(["php", "job.php"], {}, protocol, run_in_sandbox) == Connection()


@pytest.mark.needs("mariadb")
def test_the_setup_and_the_workers_use_that_connection(shop, explore):
    (shop / ".env").write_text("DB_CONNECTION=main\n")
    (shop / "schema.sql").write_text("CREATE TABLE seats (id SERIAL PRIMARY KEY, seat INT);")
    options = "php artisan work", "--sql=schema.sql", "--dialect=mariadb"
    define(shop, "DB::getName() === 'main' or exit(9); DB::table('seats')->insert(['seat' => 7]);")
    report = explore(*options, "--setup=php artisan work", "--workers=A")
    assert "PASSED" in report and "READ COMMITTED" in report, report


@pytest.mark.needs("mariadb")
def test_a_request_that_uses_only_another_database_is_undecided(shop, explore):
    (shop / "schema.sql").write_text("CREATE TABLE seats (id SERIAL PRIMARY KEY, seat INT);")
    route = "Route::post('/credit', fn () => DB::connection('ledger')->table('entries')->count());"
    (shop / "routes/api.php").write_text(FACADES + route)
    report = explore(
        "POST /api/credit", "--app=public/index.php", "--sql=schema.sql", "--dialect=mariadb"
    )
    assert report.startswith(
        'UNDECIDED: The program uses two databases, "$DB_DATABASE" and "ledger"'
    ), report


def test_an_email_of_a_scheduled_command_is_captured_and_no_cache_file_changes(shop, explore):
    define(shop, f"Cache::increment('sold'); {SEND};", "$schedule->command('work');")
    subprocess.run(["php", "artisan", "--version"], check=True, capture_output=True)
    caches = {path: path.read_bytes() for path in shop.glob("bootstrap/cache/*.php")}
    report = explore(SCHEDULER, *ONE_RUN)
    assert report.count(SENDS) == 1, report
    assert caches and caches == {path: path.read_bytes() for path in caches}


def test_a_logged_email_counts_once_and_listeners_work_as_usual(shop, explore):
    listeners = """
        Event::listen(fn (MessageSending $sending) => $sending->message->getTo() ? null : false);
        Event::listen(fn (MessageSent $sent) => Cache::increment('sent'));"""
    cancelled = "Mail::raw('', fn ($mail) => $mail->cc('b@example.test')->subject('No'));"
    define(shop, f"{listeners} {cancelled} Cache::add('once', 1, 60) && {SEND};")
    report = explore("php artisan work", *ONE_RUN, MAIL_MAILER="log")
    assert report.count(SENDS) == 1, report
    assert '"No"' not in report and "sent" in report, report
    assert not list(shop.glob("storage/logs/*.log"))


def test_an_email_of_a_request_is_captured_from_any_mailer_and_with_only_a_bcc(shop, explore):
    send = "Mail::mailer('array')->raw('More, please.', fn ($mail) => $mail->bcc('a@example.test'))"
    route = f"Route::post('/buy', function () {{ {RACE % send} }});"
    (shop / "routes/api.php").write_text(FACADES + route)
    report = explore("POST /api/buy", "--app=public/index.php")
    assert report.startswith(TWICE), report


def test_an_email_of_a_queued_job_is_captured(shop, explore):
    job = f"class Sell {{ function handle() {{ {SEND}; }} }}"
    define(shop, "app('queue')->push(new Sell);", job)
    words = "php artisan queue:work --once", "--setup=php artisan work", *ONE_RUN
    report = explore(*words, QUEUE_CONNECTION="redis")
    assert report.count(SENDS) == 1, report


@pytest.mark.needs("mariadb")
def test_a_notification_still_writes_its_row(shop, explore):
    (shop / "schema.sql").write_text(
        "CREATE TABLE notifications (id CHAR(36) PRIMARY KEY, type TEXT, notifiable_type TEXT, "
        "notifiable_id INT, data TEXT, read_at DATETIME, created_at DATETIME, updated_at DATETIME);"
    )
    (shop / "resources/views/note.blade.php").write_text("Hello")
    classes = r"""
        class Buyer extends Illuminate\Database\Eloquent\Model {
            use Illuminate\Notifications\Notifiable;
            protected $attributes = ['id' => 1, 'email' => 'a@example.test'];
        }
        class SoldOut extends Illuminate\Notifications\Notification {
            function via() { return ['database', 'mail']; }
            function toArray() { return []; }
            function toMail() {
                return (new Illuminate\Notifications\Messages\MailMessage)->view('note');
            }
        }"""
    define(shop, "(new Buyer)->notify(new SoldOut);", classes)
    options = "--sql=schema.sql", "--dialect=mariadb", *ONE_RUN
    report = explore("php artisan work", *options)
    assert 'the email "Sold Out"' in report and "insert into `notifications`" in report, report


def test_a_page_renders_without_built_assets(shop):
    define(shop, r"""echo Illuminate\Support\Facades\Blade::render("@vite('app.js')");""")
    assert "/build/app.js" in run_in_sandbox("php artisan work")[-1]


def test_a_setup_can_clear_the_caches_and_then_use_its_smtp_transport(shop, explore):
    define(shop, f"Cache::increment('sold'); {SEND}; Mail::getSymfonyTransport()->stop();")
    setup = "sh -c 'php artisan clear-compiled; php artisan package:discover; php artisan work'"
    report = explore("php artisan work", "--setup", setup, "--workers=A")
    assert report.startswith("PASSED"), report


def test_a_scheduled_command_that_crashes_is_the_first_doubt(shop, explore):
    # The second server finds the lock that the first has left, and exits with 0.
    crash = "Cache::lock('rates', 60)->get() && throw new Exception('RATES_FILE is not set');"
    define(shop, crash, "$schedule->command('work');")
    assert explore(SCHEDULER).startswith(
        'UNDECIDED: Worker A starts "php artisan work", which fails even if the workers run one at '
        "a time: exit code 1, RATES_FILE is not set."
    )


def test_a_task_that_crashes_before_any_connection_is_named(shop, explore):
    define(shop, "", "$schedule->call(fn () => 1); $schedule->call(fn () => intdiv(1, 0));")
    assert "DivisionByZeroError: Division by zero" in explore(SCHEDULER, "--workers=A")


def test_a_scheduled_command_may_fail_because_the_work_is_done(shop, explore):
    define(
        shop,
        "return Cache::add('done', 1, 60) && app('redis')->incr('runs') ? 0 : 1;",
        "$schedule->command('work');",
    )
    report = explore(SCHEDULER)
    assert report.startswith("PASSED"), report


def test_the_error_of_a_task_is_found_in_collisions_output_across_steps():
    log = TaskLog()
    assert not list(log.read("Importing\n\n   RuntimeException \n\n  No file.\n\n  at a.php:6\n"))
    result = '"number": 0, "command": "a", "exit_code": 1, "exception": null, "output_file": null'
    (task,) = log.read(f"\nlabkit task: {{{result}}}\n")
    assert task.error == "exit code 1, No file"
