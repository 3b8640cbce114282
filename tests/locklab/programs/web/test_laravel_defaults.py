"""`locklab explore` in a Laravel folder, without --app, and its --as option.

test_laravel_guide.py has the searches. Most tests here need only each request's serial response.
"""

import re
import shutil

import pytest

from locklab.command import laravel
from locklab.command.explore_options import Options
from locklab.command.replay_line import command_line
from locklab.engine.model.errors import LabkitError
from locklab.programs.web.application import parse_application
from locklab.programs.web.preparation import plan_preparation
from locklab.programs.web.request_worker import request
from tests.locklab.programs.web.test_private_middleware import SCHEMA
from tests.project.source import ROOT

pytestmark = pytest.mark.needs("current-php", "mariadb", "virtual-time")

REDEEM = "POST /vouchers/redeem code=XMAS"
#: Sanctum is not in Debian, so this has the parts of it that a login meets.
SANCTUM = r"""
namespace Laravel\Sanctum\Http\Middleware {
    class EnsureFrontendRequestsAreStateful {
        function handle($request, $next) {
            $isFrontend = $request->header('Origin') === 'http://' . config('sanctum.stateful')[0];
            $web = $isFrontend ? app('router')->getMiddlewareGroups()['web'] : [];
            return app(\Illuminate\Pipeline\Pipeline::class)
                ->send($request)->through($web)->then($next);
        }
    }
}
namespace {
    config(['auth.guards.sanctum.driver' => 'sanctum', 'auth.guards.api.driver' => 'passport']);
    config(['sanctum.stateful' => ['spa.test']]);
    Auth::viaRequest('passport', fn () => null);
    Auth::viaRequest('sanctum', fn ($request) => auth('web')->user()
        ?? App\Models\User::find(substr($request->bearerToken() ?? '', strlen('key-'))));
    $auth = Illuminate\Auth\Middleware\Authenticate::class;
    $frontend = Laravel\Sanctum\Http\Middleware\EnsureFrontendRequestsAreStateful::class;
    $who = function () {
        request()->user()->increment('credit');
        return (request()->bearerToken() ? 'token' : 'session') . ' of ' . auth()->id();
    };
    Route::get('/{any}', fn () => 'a page')->where('any', '.*');
    Route::post('/web', $who)->middleware(['web', $auth]);
    Route::post('/web-sanctum', $who)->middleware(['web', "$auth:sanctum"]);
    Route::post('/token', $who)->middleware(['api', "$auth:api,sanctum"]);
    Route::post('/frontend', $who)->middleware([$frontend, 'api', "$auth:sanctum"]);
    Route::post('/passport', $who)->middleware(['api', "$auth:api"]);
    Route::post('/lock', fn () => Cache::lock('a', 5)->get(fn () => DB::select('SELECT 1')));
    Route::post('/debug', fn () => 'debug: ' . json_encode(config('app.debug')))
        ->middleware('web');
    Route::post('/join', function () {
        throw_if(DB::table('users')->where('id', 7)->exists(), new Exception('Already joined.'));
        DB::table('users')->insert(['id' => 7, 'email' => 'cy@example.test', 'password' => '']);
    });
    Route::post('/closed', fn () => back()->with('problem', 'We are closed.'))->middleware('web');
    class Installer {
        function handle($request, $next) { return redirect('/install'); }
    }
    if (getenv('UNINSTALLED')) {
        app('router')->pushMiddlewareToGroup('web', Installer::class);
    }
    Route::post('/busy', fn () => throw new Illuminate\Contracts\Cache\LockTimeoutException);
    Route::post('/broken', fn () => throw new Exception('No doctor is in.'));
    Route::post('/settings', function () {
        Cache::forever('shop', 'Tea');
        array_map(fn () => DB::table('users')->increment('credit'), range(1, 4));
    });
}
"""
#: This replaces the migrations, which take longer than most of these checks.
SMALL_SCHEMA = "--sql=small.sql"
SMALL_TABLES = f"""{SCHEMA}
CREATE TABLE users (id INT PRIMARY KEY, email TEXT, password TEXT, credit INT DEFAULT 0);
INSERT INTO users VALUES (1, 'ana@example.test', '', 0);
"""
FACADES = [
    f"class_alias('Illuminate\\Support\\Facades\\{n}', '{n}');"
    for n in ["Auth", "Route", "Cache", "DB"]
]
CREATE_TOKEN = "function createToken() { return (object) ['plainTextToken' => \"key-$this->id\"]; }"


def edit(file, old, new):
    assert old in (text := file.read_text("utf-8"))
    file.write_text(text.replace(old, new, 1), "utf-8")


@pytest.fixture
def shop(tmp_path, monkeypatch, current_php_on_path):
    folder = shutil.copytree(ROOT / "examples/laravel-app", tmp_path / "my shop")
    routes = SANCTUM.replace("namespace {", "namespace {" + "".join(FACADES))
    (folder / "routes/more.php").write_text(f"<?php {routes}", "utf-8")
    first = "Route::middleware('web')"
    edit(
        folder / "app/Providers/RouteServiceProvider.php",
        first,
        f"require base_path('routes/more.php'); {first}",
    )
    edit(folder / "app/Models/User.php", "protected $guarded", f"{CREATE_TOKEN} protected $guarded")
    # Laravel 10 has no default settings for these drivers.
    stores = "'array' => ['driver' => 'array'], 'file' => ['driver' => 'file', 'path' => %s],"
    stores %= "storage_path('framework/cache/data')"
    edit(folder / "config/cache.php", "'stores' => [", f"'stores' => [{stores}")
    sessions = "'files' => storage_path('framework/sessions'),"
    edit(folder / "config/session.php", "'table'", f"{sessions} 'table'")
    (folder / "storage/framework/sessions").mkdir()
    (folder / "small.sql").write_text(SMALL_TABLES, "utf-8")
    monkeypatch.chdir(folder)
    return folder


@pytest.fixture
def explore(locklab_explore, monkeypatch):
    def run(*words, **variables):
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        exit_code, output, errors = locklab_explore(*words, "--dialect=mariadb")
        return exit_code, f"{output} {errors}".strip()

    return run


def chosen(**options):
    result = laravel.with_defaults(Options(program=[REDEEM], **options))
    return result.app, result.dialect, list(result.setup)


MIGRATE = "php artisan migrate --force"


def test_the_defaults_follow_the_options_that_are_given(shop, capsys):
    assert chosen() == ("public/index.php", "mysql", [f"{MIGRATE} --seed"])
    assert capsys.readouterr().err == (
        f'Laravel: --app public/index.php --dialect mysql --setup "{MIGRATE} --seed" '
        "(cache: database, sessions: database)\n"
    )
    assert chosen(setup=["seed"], dialect="mariadb")[1:] == ("mariadb", [MIGRATE, "seed"])
    assert chosen(setup=[own := "env NEW=1 php artisan migrate:fresh --seed"])[2] == [own]
    assert chosen(setup=[more := "php artisan migrate --path=tenant"])[2] == [MIGRATE, more]
    assert chosen(sql=["a.sql"])[1:] == ("mysql", [])
    assert chosen(sql=["a.sql"], setup=["seed"])[2] == ["seed"]
    assert chosen(app="public") == ("public", None, [])
    assert laravel.with_defaults(program := Options(program=["php artisan list"])) is program
    (shop / "database/seeders/DatabaseSeeder.php").unlink()
    assert chosen()[2] == [MIGRATE]


def test_the_front_controller_may_be_in_the_project_folder(shop):
    (shop / "index.php").touch()
    assert chosen()[0] == "public/index.php"
    shutil.rmtree(shop / "public")
    assert chosen()[0] == "index.php"
    assert parse_application("index.php").environment["APP_DEBUG"] == "false"
    (shop / "index.php").unlink()
    with pytest.raises(LabkitError, match=r"neither public/index\.php nor index\.php"):
        chosen()


def test_the_kind_of_database_comes_from_the_settings(shop):
    (shop / ".env").write_text("DB_CONNECTION=pgsql\n", "utf-8")
    assert chosen()[1] == "postgresql"
    edit(shop / "config/database.php", "'driver' => 'pgsql',", "'url' => env('DB_URL'),")
    (shop / ".env").write_text("DB_CONNECTION=pgsql\nDB_URL=sqlite:///app.sqlite\n", "utf-8")
    assert chosen()[1] in ("mariadb", "mysql")
    assert chosen(sql=["a.sql"])[1] is None
    (shop / ".env").write_text("DB_CONNECTION=sqlsrv\n", "utf-8")
    with pytest.raises(LabkitError, match=r'database is "sqlsrv".*add --dialect'):
        chosen()


def test_sessions_in_a_cookie_are_refused(shop, monkeypatch):
    monkeypatch.setenv("SESSION_DRIVER", "cookie")
    with pytest.raises(LabkitError, match="SESSION_DRIVER is cookie"):
        chosen()


def test_error_pages_are_those_of_production_unless_debugging_is_requested(
    shop, monkeypatch, explore
):
    (shop / ".env").write_text("APP_DEBUG=true\n", "utf-8")
    edit(shop / "config/app.php", "return [", "return ['debug' => env('APP_DEBUG'),")
    assert "debug: false" in explore("POST /debug", SMALL_SCHEMA, "--dry-run")[1]
    monkeypatch.setenv("APP_DEBUG", "true")
    assert parse_application("public").environment["APP_DEBUG"] == "true"
    (shop / "artisan").unlink()
    assert "APP_DEBUG" not in parse_application("public").environment


def test_a_crash_is_told_from_another_exception_with_the_same_error_page(shop, explore):
    exit_code, report = explore("POST /join x=1", SMALL_SCHEMA, "--pauses=0")
    assert exit_code == 1 and "duplicate key" in report and "Already joined." in report, report


def test_a_replay_keeps_the_settings_that_were_typed_before_the_command(monkeypatch):
    assert not command_line().startswith("env ")
    monkeypatch.setenv("CACHE_STORE", "redis")
    assert command_line().startswith("env CACHE_STORE=redis ")


def test_the_settings_are_read_in_the_sandbox(shop):
    edit(shop / "config/app.php", "return", "file_put_contents('composer.json', ''); return")
    with pytest.raises(LabkitError, match=r"could not be read.*composer\.json"):
        chosen()
    assert (shop / "composer.json").read_text("utf-8")


def test_nothing_is_migrated_without_protection(shop, monkeypatch):
    monkeypatch.setattr(laravel.seccomp, "unavailable", lambda: "no seccomp")
    with pytest.raises(LabkitError, match="could reach your real database"):
        chosen(unprotected=True)


def test_an_application_without_its_packages_is_named(shop):
    (shop / "bootstrap/autoload.php").unlink()
    with pytest.raises(LabkitError, match="composer install"):
        chosen()


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        (["1"], [("AB", "1")]),
        (["B=7", "A=x-1"], [("B", "7"), ("A", "x-1")]),
        (["1", "2"], "logs worker A in twice"),
        (["C=1"], "must be the ID of a user"),
        (["A="], "must be the ID of a user"),
        (["a=1"], "must be the ID of a user"),
    ],
)
def test_as_names_workers_and_a_user(values, expected, shop):
    options = Options(as_=values)
    if isinstance(expected, str):
        with pytest.raises(LabkitError, match=expected):
            laravel.logins(options, "AB")
    else:
        assert [(each.names, each.user) for each in laravel.logins(options, "AB")] == expected


def test_as_finds_the_application_of_app(shop, monkeypatch):
    monkeypatch.chdir(shop.parent)
    for app in "my shop/public/index.php", "my shop/public":
        assert laravel.logins(Options(app=app, as_=["1"]), "AB")[0].root == shop
    with pytest.raises(LabkitError, match="only with Laravel"):
        laravel.logins(Options(app="index.php", as_=["1"]), "AB")


def test_each_route_gets_the_login_that_its_guard_accepts(shop, explore):
    files = {path: path.read_bytes() for path in shop.rglob("*") if path.is_file()}
    routes = "A=POST /web", "B=POST /web-sanctum", "C=POST /token", "D=POST /frontend"
    _, report = explore(*routes, "--as=A=1", "--as=B=2", "--as=C=2", "--as=D=1", "--dry-run")
    expected = "session of 1", "session of 2", "token of 2", "session of 1"
    assert re.findall(r"(?:session|token) of \d", report) == list(expected), report
    assert {path: path.read_bytes() for path in files} == files


@pytest.mark.parametrize(
    ("words", "variables", "message"),
    [
        ([REDEEM], {}, "got 401 .* --as A=1 --as B=2 for two users, or with --as 1"),
        ([REDEEM, "--as=9"], {}, '--as 9: the guard "web" has no user with the ID 9'),
        (["POST /passport", "--as=1"], {}, 'guard "api" is neither a session guard nor'),
        ([REDEEM, "--as=1"], {"SESSION_DRIVER": "array"}, "SESSION_DRIVER is array"),
        ([REDEEM, "--as=1"], {"SESSION_DRIVER": "file"}, "stored in a file.*SESSION_DRIVER"),
        (["POST /api/customers"], {}, "got 422 .* date is 2026-01-01, and --start"),
        (["POST /closed"], {"SESSION_DRIVER": "file"}, 'got 302 to / ."problem: We are closed."'),
        (["POST /broken"], {}, r"got 500 .* exception at routes/\w+\.php:\d+\. .* No doctor is in"),
        ([REDEEM, "--as=1"], {"UNINSTALLED": "1"}, "login got 302 to /install. A middleware"),
        (["POST /busy"], {}, 'got 500 ."LockTimeoutException".'),
        (["POST /lock"], {"CACHE_STORE": "file"}, "uses a lock in .* CACHE_STORE=redis"),
        (["POST /lock"], {"CACHE_STORE": "array"}, "uses a lock in .* CACHE_STORE=redis"),
    ],
)
def test_a_check_that_cannot_work_says_what_to_change(words, variables, message, shop, explore):
    exit_code, report = explore(*words, SMALL_SCHEMA, **variables)
    assert exit_code == 3 and re.search(message, report), report


def test_a_cache_in_files_is_named_after_the_serial_runs(shop, explore):
    exit_code, report = explore("POST /settings", "--json", SMALL_SCHEMA, CACHE_STORE="file")
    assert int(re.findall(r'"program_runs": (\d+)', report)[0]) < 12, report
    assert exit_code == 2 and "CACHE_STORE=redis" in report and "--ignore-file" not in report, (
        report
    )


def test_file_sessions_work_with_separate_logins(shop, explore):
    exit_code, report = explore(
        REDEEM, "--as=A=1", "--as=B=2", "--pauses=0", SESSION_DRIVER="file", CACHE_STORE="file"
    )
    assert exit_code == 1 and "Check-then-act" in report, report


#: Each worker reports what its session held before the request's own middleware could add to it.
HOSTED_ROUTES = r"""
use Illuminate\Session\Middleware\AuthenticateSession;
use Illuminate\Support\Facades\{Cache, DB};
$visit = function () {
    Cache::increment('visits');
    DB::table('users')->increment('credit');
    $cookie = request()->hasCookie(config('session.cookie')) ? 'known' : 'new';
    $loaded = base64_decode(DB::table('sessions')->find(session()->getId())->payload ?? '');
    $hash = str_contains($loaded, 'password_hash_web') ? 'with' : 'without';
    return "$cookie visitor $hash hash";
};
Route::domain('localhost')->get('/{any}', fn () => 'a page')->where('any', '.*');
Route::post('/member', $visit)->middleware([Authenticate::class, AuthenticateSession::class]);
Route::post('/guest', $visit);
Route::post('/hook', $visit);
$csrf = Illuminate\Foundation\Http\Middleware\PreventRequestForgery::class;
$csrf::except('hook');
$csrf::useOriginOnly();
"""
CLUSTER = """'options' => ['cluster' => 'redis'], 'clusters' => [
    'default' => [$node = ['host' => env('REDIS_HOST'), 'port' => env('REDIS_PORT')]],
    'cache' => [$node],
], 'unused' =>"""


def test_the_settings_of_a_hosted_application_need_no_option(shop, explore):
    """It is in production, with TLS, a Redis Cluster, a domain and origin-only CSRF protection."""
    with (shop / "routes/web.php").open("a") as routes:
        routes.write(HOSTED_ROUTES)
    database = shop / "config/database.php"
    edit(database, "'strict' => true,", "'options' => [Pdo\\Mysql::ATTR_SSL_CA => __FILE__],")
    edit(database, "'default' => ['url'", f"{CLUSTER} ['url'")
    edit(database, "'cache' => ['url'", "'spare' => ['url'")
    (shop / ".env").write_text("APP_ENV=production\nCACHE_STORE=redis\n", "utf-8")
    workers = "A=POST /member", "B=POST /guest", "C=POST /hook"
    _, report = explore(*workers, "--as=A=1", "--setup=php artisan db:seed", "--dry-run")
    expected = ["known visitor with", "known visitor without", "new visitor without"]
    assert re.findall(r"\w+ visitor \w+", report)[:3] == expected, report


def test_only_a_guest_whose_first_request_may_need_a_token_asks_for_one(shop):
    def prepares(text):
        return plan_preparation({"A": request("public", text)}, guest=laravel.guest(Options()))

    assert prepares("POST /cart")
    assert not any(map(prepares, ["GET /cart", "POST /api/cart", "POST /cart Authorization:x"]))


def test_artisan_is_forced_only_if_it_can_reach_no_real_database():
    def commands(**options):
        return laravel.setup_commands(Options(setup=["php artisan migrate"], **options))

    assert commands(dialect="mysql") == [MIGRATE]
    for options in {"allow_connect": ["db.test:3306"]}, {"unprotected": True}:
        assert commands(dialect="mysql", **options) == commands() == ["php artisan migrate"]


@pytest.mark.parametrize(
    ("file", "code", "advice"),
    [
        ("app/Providers/AppServiceProvider.php", "User::first();", "started. If it needs its"),
        ("database/seeders/DatabaseSeeder.php", "User::findOrFail(9);", "Correct the seeder"),
        ("database/seeders/DatabaseSeeder.php", "User::whereRaw('(')->first();", "--dialect mysql"),
    ],
)
def test_a_failed_setup_names_the_applications_line_and_a_way_out(
    file, code, advice, shop, explore
):
    edit(shop / file, "void\n    {", f"void\n    {{ \\App\\Models\\{code}")
    exit_code, report = explore(REDEEM)
    assert exit_code == 3 and re.search(rf"threw \w+ at {file}:\d+: .*{advice}", report), report
    assert "does not simulate" not in report
