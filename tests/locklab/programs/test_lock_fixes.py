"""A report gives the fix in the terms of the user's library, with their line and a link."""

import hashlib
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest

from locklab import correct_lock, explore, serializable_outcome
from locklab.command.report import content, documents
from locklab.command.report.advice import Cause
from locklab.command.report.declarations import find_declaration
from locklab.command.report.libraries import fix_for
from locklab.command.report.locks import CAUSES, Misuse
from locklab.command.report.sources import select_frames
from locklab.command.report.terminal import Style, as_text, split_label
from locklab.command.result import render_exploration
from locklab.engine.invariants.locks.findings import FIXES, Flaw
from locklab.programs.call_stacks import Frame

LARAVEL = "/shop/vendor/laravel/framework/src/Illuminate"
LARAVEL_LOCK = f"{LARAVEL}/Cache/RedisLock.php"
PACKAGES = "/venv/lib/python3.13/site-packages"
REDIS_PY_LOCK = f"{PACKAGES}/redis/lock.py"
SCHEDULED = f"framework/schedule-{hashlib.sha1(b'reindex').hexdigest()}"


def stack(*files):
    return tuple(Frame(str(file), 1) for file in files)


def fix(flaw, key, files, expired_ttl_ms=86_400_000):
    misuse = Misuse.of(flaw, key, "")._replace(expired_ttl_ms=expired_ttl_ms)
    return fix_for(misuse, [stack(*files, "/shop/job")])


def test_every_flaw_links_to_a_section_that_exists():
    assert set(CAUSES) == set(FIXES) == set(Flaw)
    for cause in Cause:
        page, anchor = cause.link.split("#")
        assert f'<a id="{anchor}">' in (Path(__file__).parents[3] / page).read_text("utf-8")


@pytest.mark.parametrize(
    ("flaw", "key", "files", "expected"),
    [
        (Flaw.NO_TTL, "k", [LARAVEL_LOCK], "Cache::lock($name, $seconds)"),
        (Flaw.NO_TTL, "laravel-queue-overlap:Job:1", [LARAVEL_LOCK], "expireAfter("),
        (Flaw.NO_TTL, "laravel_unique_job:Job:", [], "$uniqueFor"),
        (Flaw.NO_TTL, "illuminate:cache:flexible:lock:k", [], "['seconds' =>"),
        (Flaw.FOREIGN_RELEASE, SCHEDULED, [LARAVEL_LOCK], "TTL of 24 hours"),
        (Flaw.FOREIGN_RELEASE, "framework/command-sync", [], "isolationLockExpiresAt"),
        (Flaw.FOREIGN_RELEASE, "k", [LARAVEL_LOCK], "not forceRelease()"),
        (Flaw.OUTLASTED, "k", ["/shop/vendor/symfony/lock/Lock.php"], "refresh()"),
        (Flaw.NO_TTL, "k", [REDIS_PY_LOCK], "lock(name, timeout="),
        (Flaw.NO_TTL, "k", [f"{PACKAGES}/django/core/cache/backends/redis.py"], "cache.add("),
        (Flaw.NO_TTL, "k", [REDIS_PY_LOCK, f"{PACKAGES}/dogpile/lock.py"], "library dogpile "),
        (Flaw.FOREIGN_RELEASE, "k", ["/shop/vendor/acme/mutex/Mutex.php"], "library acme/mutex "),
        (Flaw.NO_TTL, "k", [f"{PACKAGES}/redis/client.py"], "SET key token"),
        (Flaw.NO_TTL, "k", ["/shop/InnerLock.php", LARAVEL_LOCK], "SET key token"),
    ],
)
def test_the_fix_fits_the_library(flaw, key, files, expected):
    assert expected in fix(flaw, key, files)


@pytest.mark.parametrize("file", [REDIS_PY_LOCK, f"{PACKAGES}/dogpile/lock.py"])
def test_a_library_that_sets_the_ttl_later_is_not_told_to_pass_one(file):
    def worker(me):
        if me.redis.setnx("lock:digest", token := me.token()):
            me.redis.pexpire("lock:digest", 45_000)
            me.redis.incr("n")
            if me.redis.get("lock:digest") == token:
                me.redis.delete("lock:digest")

    trace = explore(worker, check=correct_lock).counterexample.trace
    with mock.patch.object(content, "stacks_of", return_value={1: stack(file, "/shop/job")}):
        advice = content.Failure.of(trace, {}).diagnosis.misuse.fix
    assert "Upgrade" in advice and "in one command" in advice and "Pass a TTL" not in advice


@pytest.mark.slow
def test_the_users_own_expire_is_not_blamed_on_the_library():
    def worker(me, timeout=None):
        if (lock := me.redis.lock("lock:digest", timeout)).acquire(blocking=False):
            if timeout is None:
                me.redis.expire("lock:digest", 45)
            me.redis.incr("n")
            lock.release()

    trace = explore(worker, check=correct_lock).counterexample.trace
    with mock.patch.object(content, "stacks_of", return_value={1: stack(REDIS_PY_LOCK, "/job")}):
        assert content.Failure.of(trace, {}).diagnosis.misuse.fix.startswith("Pass a TTL")
    assert explore(lambda me: worker(me, 45), check=correct_lock).verdict == "holds within bounds"


def test_a_release_without_an_expiry_is_not_blamed_on_the_ttl():
    assert "only if a run" not in fix(Flaw.FOREIGN_RELEASE, SCHEDULED, [], expired_ttl_ms=0)


def test_a_package_outside_site_packages_is_a_library(tmp_path):
    (tmp_path / "huey-3.6.0.dist-info").mkdir()
    assert "library huey sends" in fix(Flaw.NO_TTL, "k", [tmp_path / "huey/storage.py"])


def test_an_entry_script_is_shown_only_if_it_has_the_code():
    started = stack(LARAVEL_LOCK, f"{LARAVEL}/Foundation/Http/Kernel.php", "/shop/index.php")
    assert select_frames(started, (), ()) == [started[0]]
    assert select_frames(started[::2], (), ()) == [started[2]]


def test_the_key_selects_the_line_that_asks_for_the_lock(tmp_path):
    job = "// new WithoutOverlapping\nreturn [new WithoutOverlapping($this->id)];"
    files = {
        "artisan": "",
        "app/Ship.php": job,
        "app/ShipAll.php": job,
        "routes/console.php": "$a->name('prune')->withoutOverlapping();\n"
        "$b->name('reindex')\n->withoutOverlapping();",
    }
    for name, code in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(code, "utf-8")
    stacks = {stack(LARAVEL_LOCK, tmp_path / "artisan")}
    found = find_declaration(r"laravel-queue-overlap:App\ShipAll:1", stacks)
    assert found == Frame(f"{tmp_path}/app/ShipAll.php", 2)
    assert find_declaration("laravel-queue-overlap:shared", stacks) is None
    assert find_declaration(SCHEDULED, stacks) == Frame(f"{tmp_path}/routes/console.php", 3)
    assert find_declaration(f"framework/schedule-{'0' * 40}", stacks).approximate


def count(me):
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)


def plain_release(me):
    if me.redis.set("k", me.token(), nx=True, ex=9):
        count(me)
        me.redis.delete("k")


def works_after_waiting(me):
    lock = me.redis.lock("k", timeout=60, sleep=1, blocking_timeout=8)
    acquired = lock.acquire()
    count(me)
    if acquired:
        lock.release()


def report_of(worker, check=correct_lock, **options):
    return render_exploration(explore(worker, check=check, **options), is_command=False).report


def test_a_report_has_one_fix_an_offer_and_a_link():
    text = as_text(report_of(plain_release, pauses=0), Style())
    assert text.count("Fix:") == text.count(".accepting('plain-release:k')") == 1
    assert "#foreign_release" in text and "not counted as a pause" in text


def test_a_wait_is_folded_and_the_advice_keeps_the_lock():
    text = as_text(report_of(works_after_waiting, pauses=0), Style())
    assert text.count("SET k ") == 3 and "GET n" in text and "SET n" in text
    assert "#unheld" in text and "Pattern: Redis lock" in text


def test_an_expired_lease_has_a_link():
    assert "#expired" in as_text(report_of(plain_release, serializable_outcome), Style())


def test_an_option_is_neither_wrapped_nor_masked():
    option = "--accept 'plain-release:daily mail:ana@example.org'"
    assert option in Style(40).fill(f"If you can tolerate that, add {option}.")


def test_a_failures_lead_follows_its_steps_and_keeps_its_columns():
    row = "  Under the lock   GET report:1, SETEX report:1"
    report = replace(report_of(plain_release), lead=[row])
    text = as_text(report, Style(40, colour=True))
    wrapped = "\n  Under the lock   GET report:1, SETEX\n                   report:1\n"
    assert text.index("DEL k") < text.index(wrapped) < text.index("Invariant:")
    for document in (documents.as_html, documents.as_markdown):
        assert row in document(report, report.failure)


def test_only_a_real_label_is_bold():
    assert split_label("Not tried: crashes")[0] == "Not tried:"
    assert split_label("Give lock:report a TTL.")[0] == ""
