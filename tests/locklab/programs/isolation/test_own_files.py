"""A program changes only the files that its check has created, and the check removes only those."""

import os
import time
from pathlib import Path

import pytest

from locklab import explore, process
from locklab.engine.isolation import own_files
from locklab.engine.isolation.own_files import OWN_FILES
from locklab.programs.isolation import seccomp
from tests.locklab.programs.python_program import command, search

pytestmark = [
    pytest.mark.skipif(bool(seccomp.unavailable()), reason="needs seccomp"),
    pytest.mark.slow,
]

BLOCKED = "which this check did not create"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, text="the user's"):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)


def contents():
    """Map each path in the folder to its text, or to None if it is not a regular file."""
    return {str(path): path.read_text() if path.is_file() else None for path in Path().rglob("*")}


def run_twice(code, **options):
    """Let two workers run the code, so that the later runs meet the files of the first."""
    worker = process(command(code), real_time=True, **options)
    result = explore(worker, check=lambda lab: None, pauses=0)
    assert BLOCKED not in str(result) and not result.raised


@pytest.mark.parametrize(
    ("code", "verb"),
    [
        ("open('data/orders.csv', 'w')", "change"),
        ("open('data/orders.csv', 'a').write('more')", "change"),
        ("open('data/orders.csv', 'r+').write('other')", "change"),
        ("os.truncate('data/orders.csv', 0)", "change"),
        ("os.remove('data/orders.csv')", "remove"),
        ("os.rename('data/orders.csv', 'done.csv')", "remove"),
        ("open('new', 'w'); os.rename('new', 'data/orders.csv')", "change"),
        ("os.symlink('data/orders.csv', 'link'); open('link', 'w')", "change"),
        ("os.system('echo > data/orders.csv')", "change"),
    ],
)
def test_an_existing_file_is_protected(code, verb):
    write("data/orders.csv")
    result = search(code)
    assert result.verdict == "undecided"
    assert f"tried to {verb} data/orders.csv, {BLOCKED}" in str(result)
    assert "--ignore-file data/orders.csv" in str(result)
    assert contents() == {"data": None, "data/orders.csv": "the user's"}


@pytest.mark.parametrize(
    "code",
    [
        "os.rename('data', 'old')",
        "os.link('data/orders.csv', 'link'); open('link', 'w')",
        "open('config.php', 'w')",
        "open('composer.lock', 'w')",
        "os.remove('current')",
        "os.system('rm -rf storage/framework/cache/data/*')",
        "os.remove('sessions/' + 'a' * 40)",
        "os.system('mkdir logs; ln -s ../config.php logs/app.log; echo > logs/app.log')",
    ],
)
def test_no_other_name_leads_to_a_users_file(code):
    for name in "data/orders.csv", "config.php", "composer.lock", f"sessions/{'a' * 40}":
        write(name, "the user's\n" * 30)
    write("storage/framework/cache/data/7e/24/entry")
    os.symlink("data", "current")
    before = contents()
    assert BLOCKED in str(search(code))
    assert contents().items() >= before.items()


@pytest.mark.parametrize(
    "name",
    [
        *("storage/framework/views/a.php", "var/share/dev/pools/app/a"),
        *("cache/a.djcache", "symfony-cache/a", ".npm/a", "a.pdf"),
    ],
)
def test_an_exempt_file_changes_and_is_kept(name):
    write(name)
    new = Path(name).with_stem("new")
    code = f"open({name!r}, 'w').write('changed'); open({str(new)!r}, 'w')"
    run_twice(code, ignore_files=["*.pdf"])
    assert Path(name).read_text() == "changed" and new.exists()


def test_another_file_in_a_log_folder_can_at_most_grow():
    for name in "logs/app.txt", "logs/timesheet.csv":
        write(name)
    for code in (
        *("os.remove('logs/app.txt')", "open('logs/app.txt', 'w')", "open('logs/app.txt', 'r+')"),
        "open('logs/timesheet.csv', 'a')",
    ):
        assert BLOCKED in str(search(code))
    run_twice("open('logs/app.txt', 'a').write('.')")
    assert Path("logs/app.txt").read_text().startswith("the user's.")


def test_archiving_a_log_loses_nothing():
    write("audit.log")
    run_twice("assert not os.system('cp audit.log archive && rm audit.log')")
    assert contents() == {"audit.log": "the user's"}


def test_a_log_is_deleted_if_it_is_the_checks_own_or_ignored():
    write("old.log")
    run_twice("os.system('touch new.log; rm -f new.log old.log')", ignore_files=["old.log"])
    assert contents() == {}


def test_a_lock_file_may_be_the_users_and_a_new_one_is_removed():
    write("old.lock", "1234")
    run_twice("open('old.lock', 'w'); open('new.lock', 'w')")
    assert contents() == {"old.lock": ""}


def test_laravels_maintenance_mode_does_not_outlast_the_check():
    os.makedirs("storage/framework")
    run_twice("open('storage/framework/down', 'w')")
    assert contents() == {"storage": None, "storage/framework": None}


def test_a_cache_behind_a_symbolic_link_is_exempt():
    write("shop-data/framework/views/a.php")
    os.symlink("shop-data", "storage")
    run_twice("open('storage/framework/views/a.php', 'w')")


def test_an_old_session_of_php_can_be_collected():
    write(f"sess_{'a' * 32}")
    run_twice("os.system('rm -f sess_*')")
    assert contents() == {}


def test_a_cache_folder_can_be_cleared():
    write("var/cache/dev/container.php")
    run_twice("os.system('rm -rf var/cache')")
    assert contents() == {"var": None}


@pytest.mark.parametrize(
    "code",
    [
        "os.makedirs('out/a', exist_ok=True); open('out/a/b.csv', 'a').write('row')",
        "file = open('out', 'w'); incr(); file.write('after a step'); file.close()",
        "open('next', 'w').write('1'); os.rename('next', 'out')",
        "open('next.djcache', 'w').write('1'); os.rename('next.djcache', 'out')",
        "os.system('rm -rf out; mkdir -p new/a; echo 1 > new/a/b; mv new out; echo 2 > out/a/b')",
        "os.system('rm -f a b; echo 1 > a; ln a b; echo 2 > b')",
        "os.system('ln -sf data/orders.csv link; ln -sfn data folder')",
        "os.system('rm -f pipe; mkfifo pipe')",
        "os.system('rm -f app.sock'); socket.socket(socket.AF_UNIX).bind('app.sock')",
        "os.system('mkdir data; ln -s x data/orders.csv')",  # both fail
    ],
)
def test_a_check_changes_its_own_files_and_then_removes_them(code):
    write("data/orders.csv")
    run_twice(code)
    assert contents() == {"data": None, "data/orders.csv": "the user's"}


@pytest.mark.parametrize(
    "code",
    [
        "open('clicks.log', 'w')",
        "open('clicks.log', 'a+').truncate(0)",
        "os.rename('clicks.log', 'clicks.log.1')",
    ],
)
def test_an_existing_log_can_only_grow(code):
    write("clicks.log")
    assert f"clicks.log, {BLOCKED}" in str(search(code))
    assert contents() == {"clicks.log": "the user's"}


def test_a_new_log_is_kept_only_if_the_next_check_may_write_it_too():
    run_twice("open('appended.log', 'a'); open('overwritten.log', 'w')")
    assert contents() == {"appended.log": ""}


def test_an_ignored_file_is_kept_if_it_arrives_in_a_renamed_folder():
    script = "test -d out || (mkdir -p new/b; touch new/a.pdf new/b/c; mv new out)"
    search(f"os.system({script!r})", ignore_files=["out/*.pdf"])
    assert contents() == {"out": None, "out/a.pdf": ""}


def replace_by_renaming():
    write("saved")
    os.rename("saved", "out/report.txt")


def delete_and_create():
    """The new file has the old one's size and time, and on ext4 usually its inode."""
    status = os.stat("out/report.txt")
    os.remove("out/report.txt")
    time.sleep(0.02)  # A birth time has the resolution of the kernel's tick.
    write("out/report.txt")
    os.utime("out/report.txt", ns=(status.st_atime_ns, status.st_mtime_ns))


@pytest.mark.parametrize(
    "save", [replace_by_renaming, delete_and_create, lambda: write("out/report.txt")]
)
def test_a_file_that_the_user_saves_during_the_check_is_kept(save):
    with OWN_FILES.removed_afterwards():
        search("os.makedirs('out', exist_ok=True); open('out/report.txt', 'w').write('0123456789')")
        time.sleep(0.02)
        save()
    assert contents() == {"out": None, "out/report.txt": "the user's"}


def test_a_file_that_the_user_adds_to_the_checks_folder_is_protected():
    with OWN_FILES.removed_afterwards():
        search("os.makedirs('out', exist_ok=True); open('out/own', 'w')")
        write("out/notes")
        assert BLOCKED in str(search("open('out/notes', 'w')"))
    assert contents() == {"out": None, "out/notes": "the user's"}


def test_the_removal_follows_no_link():
    with OWN_FILES.removed_afterwards():
        search("os.makedirs('out', exist_ok=True); open('out/report.txt', 'w')")
        os.rename("out", "kept")
        os.symlink("kept", "out")
    assert contents() == {"out": None, "kept": None, "kept/report.txt": ""}


def test_a_file_that_appears_long_after_a_failed_creation_is_not_the_checks(monkeypatch):
    monkeypatch.setattr(own_files, "_CREATION_TIMEOUT_S", -1)
    with OWN_FILES.removed_afterwards():
        OWN_FILES.expect(os.path.abspath("out"), keep=False)
        os.mkdir("out")
    assert contents() == {"out": None}


def test_the_file_of_a_run_that_is_killed_during_a_step_is_removed():
    write("orders.csv")
    search("open('out', 'w').write('half'); open('orders.csv', 'w')")
    assert contents() == {"orders.csv": "the user's"}
