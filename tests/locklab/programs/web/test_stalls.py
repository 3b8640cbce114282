"""For how long a request stalls. The application keeps its sessions as Laravel does in Redis."""

import pytest

pytestmark = pytest.mark.needs("php", "virtual-time")

APPLICATION = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));

function refuse(int $status)
{
    http_response_code($status);
    exit;
}

if ($_SERVER['REQUEST_URI'] === '/login') {
    setcookie('id', $id = bin2hex(random_bytes(20)));
    $redis->setex("session:$id", 7200, 'user');
    $redis->set('offer', time() + 86400, ['nx']);
    $redis->set('seen', time(), ['nx']);
    exit;
}
$user = (string) $redis->get("session:$_COOKIE[id]");
register_shutdown_function(fn () => $redis->setex("session:$_COOKIE[id]", 7200, $user));
$user or refuse(401);
$started = time();
"""
#: A request that disagrees with itself after a stall needs no rival.
ALONE = "--workers=A"
OWN_TIMEOUT = "$redis->incr('tries'); time() - $started < 3600 and $redis->incr('paid');"
PRICE = "$end = $redis->get('offer'); $price = fn () => time() < $end + GRACE ? 80 : 100;"
EMAIL = 'error_log("To: ana@example.test\\nSubject: Hello\\nMIME-Version: 1.0\\n\\nHello");'


@pytest.fixture
def check(tmp_path, monkeypatch, locklab_explore):
    monkeypatch.chdir(tmp_path)

    def run(route, *options):
        (tmp_path / "app.php").write_text(APPLICATION + route, "utf-8")
        words = ["POST /", "--app=app.php", "--before=POST /login", "--first", *options]
        _, report, errors = locklab_explore(*words)
        assert report, errors
        return report

    return run


def test_a_request_does_not_stall_past_its_own_timeout_although_it_shows_the_date(check):
    report = check(f"{OWN_TIMEOUT} echo date('D, j M Y, g:i a');", ALONE)
    assert report.startswith("PASSED") and "stalls of over 15 min" in report, report


def test_a_deadline_option_raises_the_limit(check):
    assert check(OWN_TIMEOUT, ALONE, "--deadline=3601000").startswith(("FAILED", "UNDECIDED"))


def test_a_request_stalls_until_its_lock_of_a_day_expires(check):
    lock = "$redis->set('lock', 1, ['nx', 'ex' => 86400]) or refuse(409);"
    report = check(f"{lock} $redis->set('n', $redis->get('n') + 1); $redis->del('lock');")
    assert report.startswith("FAILED") and "1 day; lock expires" in report, report


def test_a_user_who_is_refused_after_a_deadline_may_still_be_logged_in(check):
    report = check("time() < $redis->get('offer') or refuse(410); $redis->incr('orders');", ALONE)
    assert report.startswith("PASSED") and "stalls of over" not in report, report


def test_a_deadline_that_changes_only_the_body_is_tried(check):
    route = "$shown = $price(); $redis->incr('orders'); echo $shown, ' and ', $price();"
    report = check(PRICE.replace("GRACE", "10800") + route, ALONE)
    assert report.startswith("UNDECIDED") and "80 and 100" in report, report


def test_a_price_that_ends_within_the_session_is_not_taken_for_the_time(check):
    route = "$shown = $price(); $redis->incr('orders'); echo $shown, ' and ', $price();"
    report = check(PRICE.replace("GRACE", "-86000") + route, ALONE, "--deadline=401000")
    assert report.startswith("UNDECIDED") and "80 and 100" in report, report


def test_a_login_that_expires_does_not_hide_a_later_deadline(check):
    token = "time() < $redis->get('seen') + 600 or refuse(401);"
    route = "$shown = $price(); $redis->incr('orders'); echo $shown, ' and ', $price();"
    report = check(token + PRICE.replace("GRACE", "0") + route, ALONE, "--pauses=3")
    assert report.startswith(("FAILED", "UNDECIDED")) and "1 day" in report, report


def test_work_that_is_due_after_the_sessions_end_is_tried(check):
    read = "$seen = $redis->get('seen'); $redis->incr('visits');"
    bonus = "$redis->set('seen', time()); $redis->incr('bonus');"
    report = check(f"{read} if (time() - $seen > 2 * 86400) {{ {bonus} }}")
    assert report.startswith(("FAILED", "UNDECIDED")) and "bonus" in report, report


def test_a_deadline_that_changes_only_an_email_is_tried(check):
    route = f"if (time() - $redis->get('seen') > 3600) {EMAIL} $redis->set('seen', time());"
    report = check(f"{route} $redis->incr('visits');")
    assert report.startswith(("FAILED", "UNDECIDED")) and "Hello" in report, report
