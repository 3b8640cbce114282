"""Correct Laravel and Django requests hold, although their responses vary between schedules.

The whole body, the cookies, the session file and the log are compared. Frameworks fill them with
tokens, times and generated IDs, often signed or encrypted, and none of those is a race.
"""

import shlex
import shutil

import pytest

from tests.project.source import ROOT

SCHEMA = """
CREATE TABLE users (id INT PRIMARY KEY, email VARCHAR(40), password TEXT, remember_token TEXT);
INSERT INTO users VALUES (1, 'ana', 'unused', NULL), (2, 'ben', 'unused', NULL);
CREATE TABLE tickets (
    id INT AUTO_INCREMENT PRIMARY KEY, email VARCHAR(40) UNIQUE,
    created_at DATETIME(6), updated_at DATETIME
);
"""
LARAVEL_ROUTES = r"""<?php
use App\Models\Ticket;
use Illuminate\Support\Facades\{Auth, Cache, Log, Route, URL};
use Illuminate\Support\Str;

function ticket(): Ticket {
    $ticket = Ticket::create(['email' => session('email')]);
    Log::info("Created ticket $ticket->id", ['request' => Str::uuid()]);
    session()->flash('status', "Ticket $ticket->id was created.");
    cookie()->queue('last_ticket', $ticket->id, 60);
    return $ticket;
}
Route::view('/login', 'login');
Route::post('/login', fn () => session(request()->only('email')));
Route::get('/tickets/{id}', fn () => '')->name('ticket');

Route::post('/page', function () {
    $ticket = ticket();
    $link = URL::temporarySignedRoute('ticket', now()->addHour(), $ticket->id);
    return view('ticket', compact('ticket', 'link'));
});
Route::post('/retry', function () {
    // Each attempt draws an owner token, so the random values after it depend on the schedule.
    $attempt = fn () => Cache::store('redis')->lock('tickets', 10)->get(fn () => ticket());
    $ticket = retry(2, fn () => $attempt() ?: abort(503), 100);
    Auth::loginUsingId(request('user'), remember: true);
    session()->regenerate();
    return to_route('ticket', $ticket->id);
});
"""
BLADE_PAGE = """<meta name="csrf-token" content="{{ csrf_token() }}">
<a id="ticket-{{ $ticket->id }}" href="{{ $link }}">{{ $ticket->created_at->format('H:i') }}</a>
<form method="post">@csrf</form>
"""
DJANGO = """
import logging, os, sys
import django
from django import conf, http, template, urls
from django.contrib import messages
from django.core.servers.basehttp import run
from django.core.wsgi import get_wsgi_application
from django.db import models

database = {key: os.environ[f"DB_{key}"] for key in ("HOST", "PORT", "NAME", "USER", "PASSWORD")}
conf.settings.configure(
    ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__, SECRET_KEY="secret", USE_I18N=False, USE_TZ=True,
    DATABASES={"default": {"ENGINE": "django.db.backends.mysql", **database}},
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    SESSION_ENGINE="django.contrib.sessions.backends.signed_cookies",
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates"}],
)
django.setup()
logging.basicConfig(filename="app.log", format="%(asctime)s %(process)d %(message)s")

class Ticket(models.Model):
    email = models.CharField(max_length=40)
    created_at = models.DateTimeField(auto_now_add=True)
    class Meta:
        app_label, db_table = "shop", "tickets"

def render(request, **context):
    form = '<form id="ticket-{{ ticket.id }}">{% csrf_token %}{{ ticket.created_at|date:"H:i" }}'
    context = template.RequestContext(request, context)
    return http.HttpResponse(template.Template(form).render(context))

def login(request):
    request.session["email"] = request.POST.get("email")
    return render(request)

def page(request):
    # The second worker's insert is ignored, but uses up an ID.
    Ticket.objects.bulk_create([Ticket(email="support")], ignore_conflicts=True)
    ticket = Ticket.objects.create(email=request.session["email"])
    logging.warning("Created ticket %s", ticket.id)
    messages.success(request, f"Ticket {ticket.id} was created.")
    request.session["last_ticket"] = ticket.id
    return render(request, ticket=ticket)

urlpatterns = [urls.path(view.__name__, view) for view in (login, page)]
run("127.0.0.1", int(sys.argv[1]), get_wsgi_application())
"""
LOGINS = "--before 'A=POST /login --form email=ana' --before 'B=POST /login --form email=ben'"


@pytest.fixture
def assert_search_passes(monkeypatch, locklab_explore):
    def search(folder, app, arguments):
        monkeypatch.chdir(folder)
        (folder / "schema.sql").write_text(SCHEMA)
        words = "--app", app, "--sql", "schema.sql", *shlex.split(f"{arguments} {LOGINS}")
        exit_code, report, errors = locklab_explore(*words)
        assert exit_code == 0, report + errors

    return search


@pytest.mark.needs("current-php", "mariadb", "virtual-time")
@pytest.mark.parametrize(
    ("sessions", "arguments"),
    [
        # A pause until this deadline changes the minute that the page shows.
        pytest.param("file", "'POST /page' --deadline 90000", id="page-after-a-pause"),
        pytest.param(
            "cookie",
            "'A=POST /retry user=1' 'B=POST /retry user=2' --pauses 0",
            id="login-after-a-retry",
        ),
    ],
)
def test_a_correct_laravel_request_holds(
    sessions, arguments, tmp_path, current_php_on_path, assert_search_passes
):
    folder = shutil.copytree(ROOT / "examples/laravel-app", tmp_path / "application")
    (folder / "routes/web.php").write_text(LARAVEL_ROUTES)
    (folder / "resources/views/ticket.blade.php").write_text(BLADE_PAGE)
    (folder / "storage/sessions").mkdir()
    config = folder / "config/session.php"
    overrides = f"'driver' => '{sessions}', 'files' => storage_path('sessions')];"
    config.write_text(config.read_text().replace("];", overrides))
    assert_search_passes(folder, "public/index.php", arguments)


@pytest.mark.needs("django", "mariadb", "virtual-time")
def test_a_correct_django_request_holds_with_a_gap_in_the_ids(tmp_path, assert_search_passes):
    (tmp_path / "app.py").write_text(DJANGO)
    assert_search_passes(tmp_path, "/usr/bin/python3 app.py {PORT}", "'POST /page' --pauses 0")
