"""A new PHP file session is private and is removed, but a shared one prevents "holds"."""

import subprocess
import sys

import pytest

from locklab import process, replay
from locklab.programs.isolation import seccomp

pytestmark = [
    pytest.mark.needs("php"),
    pytest.mark.slow,
    pytest.mark.skipif(bool(seccomp.unavailable()), reason="needs seccomp"),
]

HEADER = """<?php
session_save_path(__DIR__ . '/sessions');
ini_set('session.gc_probability', '0');
$redis = new Redis();
$redis->connect(getenv('REDIS_SOCKET'));
"""
COUNT = "$redis->incr('n');"
SAVE = "session_start(); $_SESSION['user'] = 1; session_write_close();"
RESUME = "ini_set('session.use_strict_mode', '1'); if ($id = $redis->get('id')) session_id($id);"
PUBLISH = "$redis->set('id', session_id());"


def explore(folder, worker, *options, setup=SAVE):
    (folder / "sessions").mkdir(exist_ok=True)
    (folder / "worker.php").write_text(HEADER + worker + COUNT)
    (folder / "setup.php").write_text(HEADER + setup)
    command = [sys.executable, "-m", "locklab", "explore", "--pauses=0", *options]
    command += ["--setup", f"php {folder}/setup.php", f"php {folder}/worker.php"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    return result.returncode, " ".join((result.stdout + result.stderr).split())


@pytest.mark.parametrize("seed", ["0", "none"])
def test_new_sessions_pass_and_are_removed(tmp_path, seed):
    code, report = explore(tmp_path, "session_start(); session_regenerate_id();", "--seed", seed)
    assert code == 0, report
    assert not list(tmp_path.glob("sessions/*"))


@pytest.mark.parametrize(
    ("setup", "worker", "remaining"),
    [
        ("", "session_id(md5('fixed'));" + SAVE, 1),
        (SAVE + PUBLISH, RESUME + SAVE, 0),
        ("", RESUME + SAVE + PUBLISH + "$redis->del('id');", 0),
    ],
    ids=["fixed ID", "ID from the setup", "ID from a worker"],
)
def test_a_shared_session_is_undecided(tmp_path, setup, worker, remaining):
    code, report = explore(tmp_path, worker, "--json", "--first", setup=setup)
    assert code != 0
    assert "shared_file" in report
    assert len(list(tmp_path.glob("sessions/*"))) == remaining


def test_programs_with_the_same_seed_get_different_ids(tmp_path):
    (tmp_path / "sessions").mkdir()
    (tmp_path / "worker.php").write_text(HEADER + SAVE + COUNT)
    for worker in [process(["php", str(tmp_path / "worker.php")]) for _ in range(5)]:
        assert "A returned" in str(replay(worker, "A B"))


def test_leftover_files_are_kept_and_the_error_names_the_option(tmp_path):
    leave = "for ($i = 0; $i < 4; $i++) touch(session_save_path() . '/' . session_create_id());"
    explore(tmp_path, "", "--ignore-file", f"{tmp_path}/sessions/*", setup=leave + "exit(1);")
    for path in list(tmp_path.glob("sessions/*")):
        path.rename(path.with_name(f"sess_{path.name}"))
    assert "use --seed none" in explore(tmp_path, "")[1]
    assert len(list(tmp_path.glob("sessions/*"))) == 4
