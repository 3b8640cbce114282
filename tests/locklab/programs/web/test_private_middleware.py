"""A route behind Laravel's own defaults: its key prefix, its sessions and a `throttle`."""

import json

import pytest

from locklab import explore, replay, request, serializable_outcome
from locklab.engine.report import HOLDS, VIOLATED

pytestmark = [
    pytest.mark.needs("current-php", "virtual-time"),
    pytest.mark.usefixtures("current_php_on_path"),
]

APPLICATION = """<?php
use Illuminate\\Foundation\\Application;
use Illuminate\\Support\\Facades\\{Cache, RateLimiter, Redis, Route};

require 'Illuminate/autoload.php';

function locked(callable $work)
{
    return Cache::lock('total-lock', 60)->get($work);
}

function add()
{
    Redis::set('total', Redis::get('total') + 10);
    return back()->with('status', 'Added.');
}

function sessionKey()
{
    return config('cache.prefix') . session()->getId();
}

BOOT
$middleware = array_filter(['web', 'THROTTLE']);
$app = Application::configure(basePath: __DIR__)
    ->withRouting(using: fn () => Route::middleware($middleware)->group(function () {
        Route::get('/form', function () {
            session(['coupon' => 'XMAS']);
            return 'form';
        })->withoutMiddleware('UNCOUNTED');
        Route::any('/add', function () { ROUTE });
    }))
    ->withMiddleware(MIDDLEWARE)->withExceptions()->create();
$app->booting(fn () => config([
    'app.key' => 'this-example-key-is-not-a-secret',
    'logging.default' => 'stderr',
    'view.compiled' => __DIR__,
    'cache.default' => 'STORE',
    'session.driver' => 'STORE',
    SETTINGS
]));
$app->handleRequest(Illuminate\\Http\\Request::capture());
"""
SCHEMA = """
CREATE TABLE sessions (id VARCHAR(255) PRIMARY KEY, user_id BIGINT, ip_address VARCHAR(45),
    user_agent TEXT, payload TEXT NOT NULL, last_activity INT NOT NULL);
CREATE TABLE cache (`key` VARCHAR(255) PRIMARY KEY, value TEXT NOT NULL, expiration INT NOT NULL);
INSERT INTO cache VALUES ('laravel-cache-settings', 'i:1;', 2000000000);
CREATE TABLE cache_locks (`key` VARCHAR(255) PRIMARY KEY, owner VARCHAR(255), expiration INT);
"""
SYMFONY = """<?php
use Symfony\\Component\\HttpFoundation\\Session\\{Session, Storage};

require 'Symfony/Component/HttpFoundation/autoload.php';

$handler = new Storage\\Handler\\PdoSessionHandler(getenv('DATABASE_URL'));
$session = new Session(new Storage\\NativeSessionStorage([], $handler));
$session->set('user', 1);
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$redis->set('total', $redis->get('total') + 10);
$session->save();
"""
SYMFONY_FLASH = """<?php
use Symfony\\Component\\HttpFoundation\\Session\\{Session, Storage};

require 'Symfony/Component/HttpFoundation/autoload.php';

$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$handler = new Storage\\Handler\\RedisSessionHandler($redis);
$session = new Session(new Storage\\NativeSessionStorage([], $handler));
$session->set('user', 1);
$redis->incr($path = $_SERVER['REQUEST_URI']);
$path === '/form' or $session->getFlashBag()->add('notice', "Done: $path");
$session->save();
"""
SYMFONY_SCHEMA = """CREATE TABLE sessions (sess_id VARBINARY(128) PRIMARY KEY, sess_data BLOB,
    sess_lifetime INT UNSIGNED, sess_time INT UNSIGNED);"""
DATABASE = "--sql=schema.sql", "--dialect=mariadb"
OPTION = "--private-middleware"
BOTH = "PASSED within bounds. Not checked: the session, and whether `throttle` enforces its limit."
SESSION = "PASSED within bounds. Not checked: the session."
THROTTLE = "PASSED within bounds. Not checked: whether `throttle` enforces its limit."
PASSED = "PASSED: the invariant holds"
DOUBLE_CLICK = "AB=GET /form"
EACH_CLICK_COUNTS = "--accept=repeat:/add"
LOCKED = "return locked(add(...)) ?: back()->with('error', 'Please wait.');"
ATOMIC = "Redis::incrby('total', 10); return 'Added';"
NO_SESSION = "'session.driver' => 'array',"
#: Arguments of `check` for an application without a session, which has no form to fetch.
NO_FORM = {"before": "", "requests": ("GET /add",)}
#: What stays shared is decided before the search.
NO_SEARCH = "--moves=1"


@pytest.fixture
def laravel(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "bootstrap/cache").mkdir(parents=True)

    def write(
        route, limit="", store="redis", settings="", boot="", middleware="", counts_the_form=False
    ):
        values = {
            "ROUTE": route,
            "UNCOUNTED": "none" if counts_the_form else "THROTTLE",
            "THROTTLE": limit and f"throttle:{limit}",
            "STORE": store,
            "SETTINGS": settings,
            "BOOT": boot,
            "MIDDLEWARE": middleware,
        }
        source = APPLICATION
        for name, value in values.items():
            source = source.replace(name, value)
        (tmp_path / "app.php").write_text(source, "utf-8")
        (tmp_path / "schema.sql").write_text(SCHEMA, "utf-8")

    return write


@pytest.fixture
def check(locklab_explore):
    def run(*options, before="GET /form", pauses=0, requests=("POST /add --form x=1",)):
        words = [*requests, "--app=app.php", "--first", f"--pauses={pauses}", *options]
        _, report, errors = locklab_explore(*words, *[f"--before={before}"] if before else [])
        assert report, errors
        return report

    return run


def test_a_refusal_passes_although_it_overwrites_the_flash_message(laravel, check):
    laravel("return locked(add(...)) ?: back()->withErrors('Please wait.');", limit="60,1")
    report = check(EACH_CLICK_COUNTS, before=DOUBLE_CLICK)
    assert report.startswith(THROTTLE) and "which flash message stays" in report, report


LOG_IN = "session()->migrate(true); session(['user' => %s]); return redirect('/account');"


def test_a_login_may_replace_the_winners_session(laravel, check):
    laravel(f"if (!locked(add(...))) return back()->withErrors('Please wait.'); {LOG_IN % 1}")
    report = check()
    assert report.startswith(PASSED), report


def test_the_session_that_a_login_starts_is_compared(laravel, check):
    laravel("Redis::incr('users');" + LOG_IN % "Redis::get('users')")
    report = check()
    assert report.startswith("FAILED"), report


@pytest.mark.needs("mariadb")
def test_a_session_that_is_saved_unchanged_does_not_expire_during_a_pause(laravel, check):
    laravel("Redis::set('coupon', session('coupon', 'none')); return 'Saved';", store="database")
    report = check(*DATABASE, "--deadline=7300000", "--replay=A t B B", pauses=1)
    assert report.count("coupon XMAS") == 2, report  # B has stored it, and A is about to.


@pytest.mark.needs("mariadb")
def test_no_request_wins_the_lottery_for_a_cleanup(laravel, tmp_path, check):
    laravel("return locked(add(...));", store="database")
    (tmp_path / "config").mkdir()
    (tmp_path / "config/session.php").write_text("<?php return ['lottery' => [1, 1]];")
    store = "'database' => ['driver' => 'database', 'table' => 'cache', 'lock_lottery' => [1, 1]]"
    (tmp_path / "config/cache.php").write_text(f"<?php return ['stores' => [{store}]];")
    report = check(*DATABASE, "--dry-run", "--trace", before="")
    assert "insert into `sessions`" in report and "insert into `cache_locks`" in report, report
    assert "delete from `sessions`" not in report and "where `expiration`" not in report, report


def test_a_flash_message_that_may_claim_success_needs_an_option(laravel, check):
    laravel(LOCKED)
    doubt = check(before=DOUBLE_CLICK)
    assert doubt.startswith("UNDECIDED") and 'add --output "compare"' in doubt, doubt
    report = check(OPTION, EACH_CLICK_COUNTS, before=DOUBLE_CLICK)
    assert report.startswith(SESSION) and "Please wait." in report, report


def test_an_encrypted_session_is_undecided_and_the_option_is_suggested(laravel, check):
    route = "return locked(add(...)) ?: abort(409);"
    laravel(route, settings="'session.encrypt' => true,")
    doubt = check()
    assert "stores: the session." in doubt and "may have a bug" not in doubt, doubt
    assert "total" in doubt.partition("Data that agrees:")[2].partition("Servers")[0]
    assert f"Next: To check the rest, add {OPTION}." in doubt and "--ignore" not in doubt


def test_one_serial_run_must_explain_the_data_and_the_flash_messages(laravel, check):
    opens = "$first = Redis::setnx('open', 1); Redis::set('owner', session()->getId());"
    laravel(f"{opens} return back()->with('status', $first ? 'Opened.' : 'Taken over.');")
    assert "with 'status: Opened.' in its session, but would have got 'status: Taken" in check()


@pytest.mark.parametrize("options", [(), (OPTION,)])
def test_an_outdated_flash_message_may_not_survive(laravel, options, check):
    laravel("return back()->with('status', Redis::incr('clicks') % 2 ? 'On.' : 'Off.');")
    report = check(*options, before=DOUBLE_CLICK)
    assert report.startswith("FAILED") and '"On.";}"; at the end' in report, report


def test_another_page_may_not_erase_a_message_that_symfony_would_keep(tmp_path, monkeypatch, check):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "app.php").write_text(SYMFONY_FLASH, "utf-8")
    report = check(before=DOUBLE_CLICK, requests=("A=GET /pay", "B=GET /ping"))
    assert report.startswith(("FAILED", "UNDECIDED")) and "Done: /ping" in report, report


@pytest.mark.needs("mariadb")
def test_a_user_with_a_database_session_is_still_logged_in_on_the_next_day(laravel, check):
    route = "abort_unless(session('coupon'), 401); $isDue = time() > START + 86400;"
    add = "$isDue ? add() : Redis::incrby('total', 10); return 'Added';"
    laravel(f"{route} {add}", store="database", boot="const START = 1767225600;")
    report = check(*DATABASE, "--deadline=90000000", "--start=1767225600", pauses=1)
    assert report.startswith("FAILED: laravel-database-total is 10"), report


@pytest.mark.needs("mariadb")
def test_a_token_in_an_encoded_session_must_be_the_stored_one(laravel, check):
    route = "Redis::set('key', $key = Str::random(40)); session(['key' => $key]); return 'Done';"
    laravel(route, store="database")
    report = check(*DATABASE, before=DOUBLE_CLICK)
    assert report.startswith(("FAILED", "UNDECIDED")) and '"key"' in report, report


def test_the_headline_names_the_data_although_the_session_differs_too(laravel, check):
    spend = "Redis::incrby('total', session()->pull('coupon') ? 10 : 0);"
    laravel(f"{spend} return back()->with('total', Redis::get('total'));")
    assert check(before=DOUBLE_CLICK).startswith("FAILED: laravel-database-total is 20")


def test_a_read_and_a_write_under_a_lease_fail_with_a_pause(laravel, check):
    laravel(LOCKED, limit="60,1")
    report = check(OPTION, pauses=1)
    assert report.startswith("FAILED") and "Expired lease" in report, report
    assert "Left out: the session and the count of `throttle`." in report


@pytest.mark.parametrize(
    "loser",
    ["back()", "redirect('/elsewhere')->with('status', 'Added.')"],
)
def test_a_loser_that_does_not_say_so_is_not_excused(laravel, loser, check):
    laravel(f"return locked(add(...)) ?: {loser};")
    assert "Reason: work_missing" in check(OPTION)


def test_without_the_option_missing_work_is_not_blamed_on_the_middleware_alone(laravel, check):
    laravel("return locked(add(...)) ?: back()->with('status', 'Added.');")
    report = check()
    assert "Reason: work_missing" in report, report
    assert "total" in report.partition("Data that differs:")[2].partition("Data that agrees")[0]


def test_a_loser_may_not_spend_what_is_in_its_session(laravel, check):
    laravel(f"session()->pull('coupon'); {LOCKED}")
    assert "still wrote to coupon in its session" in check(OPTION)
    assert "still wrote to coupon in its session" in check("--output=compare", before=DOUBLE_CLICK)


def test_a_wrong_value_in_a_private_session_is_shown(laravel, check):
    laravel("Redis::incr('orders'); session(['order' => Redis::get('orders')]); return 'Done';")
    assert "with 'order=2' in its session, but would have got 'order=1'" in check(OPTION)


@pytest.mark.parametrize("settings", ["", "'session.encrypt' => true,"])
def test_a_cart_stays_in_the_search_although_the_page_resets_it(laravel, settings, check):
    laravel(f"session(['coupon' => session('coupon') . '+']); {ATOMIC}", settings=settings)
    report = check(OPTION, before="AB=GET /form")
    assert not report.startswith("PASSED within bounds. Not checked: the session"), report
    assert "Still shared: the session, because A stores" in report
    assert settings or report.startswith("FAILED")


def test_without_the_option_a_cart_is_not_excused_by_the_throttle(laravel, check):
    laravel(f"session(['coupon' => session('coupon') . '+']); {ATOMIC}", limit="60,1")
    assert check(before="AB=GET /form").startswith("FAILED")


def test_a_lost_cart_fails_although_the_response_shows_it_too(laravel, check):
    laravel("session()->push('cart', 'tea'); return ['items' => count(session('cart'))];")
    assert check(before=DOUBLE_CLICK).startswith("FAILED")


def test_a_flash_that_the_other_request_reads_stays_in_the_search(laravel, check):
    route = "session('paid') || Redis::incr('total'); return back()->with('paid', true);"
    laravel(route, limit="60,1")
    report = check(OPTION, before="AB=GET /form")
    assert report.startswith("FAILED") and "because what B does depends on" in report, report
    assert "Left out: the count of `throttle`." in report


def test_a_limit_that_is_reached_stays_in_the_search(laravel, check):
    laravel(ATOMIC, limit="1,1", settings=NO_SESSION)
    assert check(**NO_FORM).startswith("FAILED")


def test_the_option_says_why_a_limit_stays(laravel, check):
    laravel(ATOMIC, limit="1,1", settings=NO_SESSION)
    report = check(OPTION, **NO_FORM)
    assert report.startswith("FAILED") and "because B reaches its limit" in report, report


@pytest.mark.parametrize(
    "store", ["redis", pytest.param("database", marks=pytest.mark.needs("mariadb"))]
)
def test_the_applications_own_limiter_still_fails(laravel, store, check):
    route = "abort_if(RateLimiter::tooManyAttempts('texts', 1), 429); RateLimiter::hit('texts');"
    laravel(f"{route} {ATOMIC}", limit="60,1", store=store, settings=NO_SESSION)
    database = DATABASE if store == "database" else ()
    report = check(OPTION, *database, **NO_FORM)
    assert report.startswith("FAILED") and "Still shared" not in report, report


@pytest.mark.needs("mariadb")
def test_state_in_the_database_may_expire_during_a_pause(laravel, check):
    laravel(ATOMIC, limit="60,1", store="database", counts_the_form=True)
    assert check(OPTION, *DATABASE, "--deadline=61000", pauses=1).startswith(BOTH)


@pytest.mark.needs("mariadb")
def test_a_throttle_with_short_keys_in_the_database_stays(laravel, check):
    unhashed = "Illuminate\\Routing\\Middleware\\ThrottleRequests::shouldHashKeys(false);"
    laravel(ATOMIC, "60,1", "database", settings="'cache.prefix' => '',", boot=unhashed)
    assert "because its keys are too short" in check(OPTION, NO_SEARCH, *DATABASE)


@pytest.mark.needs("mariadb")
def test_a_session_that_is_also_a_lock_stays(tmp_path, monkeypatch, check):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "app.php").write_text(SYMFONY, "utf-8")
    (tmp_path / "schema.sql").write_text(SYMFONY_SCHEMA, "utf-8")
    report = check(OPTION, *DATABASE, before="AB=GET /form")
    assert not report.startswith("FAILED") and "because A locks its row" in report, report


def test_a_request_without_middleware_costs_no_extra_runs(laravel):
    laravel("return add();", settings=NO_SESSION)
    worker = request("app.php", "GET /add")
    middleware_steps = []
    worker.middleware_steps = lambda *arguments: middleware_steps.append(arguments) or {}
    assert explore(worker, check=serializable_outcome, pauses=0, first=True).verdict == VIOLATED
    assert not middleware_steps


@pytest.mark.parametrize(
    ("route", "obstacle"),
    [
        ("session()->regenerate();", "A starts a new one"),
        ("session()->getHandler()->destroy(session()->getId()); exit;", "A deletes it"),
        ("Redis::ttl(sessionKey());", "A also uses it in another way, with TTL"),
        ("Redis::get(sessionKey());", "A also sends the same commands from other code"),
    ],
)
def test_a_session_that_is_not_only_loaded_and_saved_stays(laravel, route, obstacle, check):
    laravel(f"{route} {ATOMIC}")
    assert f"Still shared: the session, because {obstacle}" in check(OPTION, NO_SEARCH)


def test_a_use_of_the_session_that_only_a_race_reaches_is_a_doubt(laravel, check):
    laravel("return locked(add(...)) ?: abort(409, (string) Redis::del(sessionKey()));")
    assert "in a way that no serial run does" in check(OPTION)


def test_a_search_that_gives_up_prints_the_option(laravel, check):
    laravel(ATOMIC, limit="60,1", middleware="fn ($each) => $each->throttleWithRedis()")
    report = check("--moves=3")
    assert f"Quicker check: {OPTION} leaves out the session, unless" in report, report


def test_the_json_of_a_lock_check_names_what_was_left_out(laravel, check):
    laravel(LOCKED, limit="60,1")
    report = json.loads(check(OPTION, "--check=correct-lock", "--json"))
    assert report["verdict"] == HOLDS and report["private_middleware"] == ["session", "throttle"]


def test_python_has_the_same_option_and_replays_with_it(laravel):
    laravel("return add();", limit="60,60", settings=NO_SESSION)
    worker = request("app.php", "GET /add")
    options = {"check": serializable_outcome, "private_middleware": True}
    failure = explore(worker, pauses=0, first=True, **options)
    assert failure.verdict == VIOLATED and "private_middleware=True" in str(failure)
    schedule = failure.counterexample.schedule
    assert len(schedule) == 4 and replay(worker, schedule, **options).broken
    # Without the option, the same worker's first step is the throttle's again.
    assert "total" not in replay(worker, "A", partial=True).steps[0].command
