"""The checks that show where a lock fails. Their commands are read from the text, and run."""

import os
import re
import select
import shlex
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest

from lockcourse.checklist.review import manual
from lockcourse.checklist.review.documents import review_markdown, review_text
from lockcourse.checklist.review.result import checks, review_view
from locklab.stores.mysql import installation
from locklab.stores.mysql.server import MariaServer, start_private_server
from locklab.stores.postgresql.server import database_server
from tests.lockcourse.checklist.running import postgresql_database
from tests.lockcourse.checklist.test_terminal import converse
from tests.lockcourse.checklist.views import result_view
from tests.requirements import linux_only

STUCK = {"lock": "laravel_job", "symptom": "stuck"}
RUN = ["BEGIN", "SELECT id FROM orders WHERE id = 1 FOR UPDATE", "DELETE FROM orders", "COMMIT"]


def commands(text: str) -> list[str]:
    return re.findall("`(.+?)`", text)


def log_commands(database: str) -> list[str]:
    answers = {"recipe": "lock_has_no_effect", "lock_has_no_effect.lock": "row"}
    view = result_view(answers | {"stack_framework": "php", "stack_database": database})
    return commands(next(step for step in view["lead"]["steps"] if "log one run" in step))


@pytest.mark.parametrize("database", ["mysql", "mariadb", "postgresql", "sqlite"])
def test_the_row_checks_cover_every_writer(database: str) -> None:
    answers = {"recipe": "lock_has_no_effect", "lock_has_no_effect.lock": "row"}
    view = result_view(answers | {"stack_framework": "php", "stack_database": database})
    assert any("Every writer" in step for step in view["lead"]["steps"])


@contextmanager
def own_server(database: str) -> Iterator[MariaServer]:
    """A server whose global settings may change. Our usual MariaDB has no system tables."""
    program = installation.choose({"mariadb": "MariaDB", "mysql": "MySQL"}[database])
    assert program and program.product.lower() == database
    with TemporaryDirectory() as folder:
        options = ["--skip-grant-tables"]
        if database == "mariadb":
            options += [f"--datadir={folder}", "--innodb-log-file-size=4M"]
            install = ["mariadb-install-db", "--no-defaults", *options[1:]]
            subprocess.run(install, check=True, capture_output=True)
            # Under root, the server runs as another user.
            subprocess.run(["chmod", "-R", "a+rwX", folder], check=True)
        server = start_private_server(program, *options)
        try:
            yield server
        finally:
            server.remove()


@pytest.mark.parametrize(
    "database", [pytest.param(name, marks=pytest.mark.needs(name)) for name in ("mariadb", "mysql")]
)
def test_the_query_log_shows_a_run_and_its_settings_are_restored(database: str) -> None:
    save, turn_on, read, *turn_off = log_commands(database)
    with (
        own_server(database) as server,
        server.connect() as reader,
        server.connect() as application,
    ):

        def ask(sql: str, connection: Any = reader) -> list[tuple[Any, ...]]:
            cursor = connection.cursor()
            cursor.execute(sql)
            return list(cursor.fetchall())

        settings = "SELECT @@global.general_log, @@global.log_output"
        ask("SET GLOBAL log_output = 'NONE', general_log = ON")  # Neither is the default.
        before = ask(settings)
        ask("CREATE DATABASE labkit_query_log")
        application.select_db("labkit_query_log")
        ask("CREATE TABLE orders (id INT PRIMARY KEY)", application)
        for _ in range(2):  # A second attempt must not save the first one's settings.
            ask(save)
            ask(turn_on)  # The application is already connected, as a worker would be.
        for statement in RUN:
            ask(statement, application)
        log = ask(read)
        for statement in turn_off:
            ask(statement)
        assert [sql for thread, sql in log if thread == application.thread_id()] == RUN
        assert ask(settings) == before and ask(read) == []
        ask(turn_off[0], application)  # A session that has saved nothing still turns the log off.
        assert ask(settings) == [(0, "FILE")]


@pytest.mark.needs("postgresql")
@pytest.mark.slow
def test_postgresqls_log_is_turned_on_and_off_again() -> None:
    if database_server().process is None:
        pytest.skip("This test changes the server's settings, so it needs a private server.")
    statements = log_commands("postgresql")
    with closing(postgresql_database()[1]()) as connection:
        for pair, expected in (statements[:2], "all"), (statements[2:], "none"):
            for statement in pair:
                connection.execute(statement)
            deadline = time.monotonic() + 30
            while connection.execute("SHOW log_statement").fetchone() != (expected,):
                assert time.monotonic() < deadline


def read_until(terminal: int, end: str) -> str:
    shown = ""
    while end not in shown:
        assert select.select([terminal], [], [], 30)[0], shown
        shown += os.read(terminal, 4096).decode()
    return shown


@contextmanager
def in_a_terminal(script: str) -> Iterator[int]:
    """Run a shell script on a terminal, where grep prints each line at once."""
    terminal, output = os.openpty()
    shell = subprocess.Popen(["bash", "-c", script], stdout=output, start_new_session=True)
    try:
        yield terminal
    finally:
        os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()
        os.close(terminal)
        os.close(output)


@linux_only("a pseudo-terminal")
@pytest.mark.needs("redis-server")
def test_monitor_shows_the_key_its_expiry_its_renewal_and_its_release(redis_server: Any) -> None:
    (command,) = commands(checks("redis")[0])
    client = redis_server.client()
    socket = shlex.quote(client.connection_pool.connection_kwargs["path"])
    address = f'redis-cli() {{ command redis-cli -s {socket} "$@"; }}'
    with in_a_terminal(f"{address}; {command}") as terminal:
        read_until(terminal, "OK")
        with client.lock("evaluation:42", timeout=60) as lock:
            lock.reacquire()
        client.echo("finished")
        shown = read_until(terminal, "finished").lower()
    assert re.search(r'"set" "evaluation:42" "\w+" "nx" "px" "60000"', shown)
    assert 'lua] "pexpire" "evaluation:42"' in shown and 'lua] "del" "evaluation:42"' in shown
    assert "evalsha" not in shown


def test_a_key_may_be_renewed_or_stay() -> None:
    assert re.search(
        "expiry[^.]*unless[^.]*renews.*release[^.]*unless[^.]*per period", checks("redis")[0]
    )


def test_the_checks_follow_the_likely_causes_and_are_in_the_manual() -> None:
    text = " ".join(review_text(review_view(STUCK)).split())
    for check in checks("redis"):
        assert text.index("Likely causes") < text.index(check) < text.index("Other causes")
        assert check in manual.page() and review_markdown(review_view(STUCK)).count(check) == 1
        assert check not in review_markdown(review_view({"lock": "laravel_job"}))
    without_symptom = review_text(review_view({"lock": "laravel_job"}))
    assert "watch the lock" not in without_symptom and "Other causes:\n- " in without_symptom
    assert "Other causes" not in review_text(review_view({}))


def test_each_cause_opens_under_the_number_in_the_result(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    view = review_view(STUCK)
    for number, cause in enumerate([*view["sections"]["likely"], *view["sections"]["other"]], 1):
        replies = [
            "=WithoutOverlapping",
            "=Valkey",
            "=stays busy",
            "=Wasted work",
            "4",
            str(number),
        ]
        output = converse(*replies, start="review")[1]
        listed, _, opened = output.partition("Which cause")
        assert f"\n{number}. {cause['title']}" in listed
        assert f"\n{cause['title']}\n   How to tell" in opened
