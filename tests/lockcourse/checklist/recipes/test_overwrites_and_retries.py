"""Run the frameworks' own fixes for overwritten values, deadlocks and version conflicts."""

import re
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from lockcourse.checklist.code.folders import LANGUAGES
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.catalogue import requirements
from tests.lockcourse.checklist.patterns.harness.databases import query
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Worker
from tests.lockcourse.checklist.pull_requests.application import Application, needs
from tests.lockcourse.checklist.recipes import test_django_advice as django_advice

pytestmark = [pytest.mark.slow, pytest.mark.server]
app, django = django_advice.app, django_advice.django
SERVERS = django_advice.SERVERS
#: The start of a Symfony service, whose registry resets the manager and keeps the connection.
SERVICE = r"""<?php
use Doctrine\{DBAL, DBAL\LockMode};
use Doctrine\ORM\{EntityManager, EntityManagerInterface, Mapping as ORM};

#[ORM\Entity, ORM\Table('accounts')]
class Account {
    #[ORM\Version, ORM\Column(type: 'integer')] public int $version;
    #[ORM\Column] public int $balance = 0;
    function __construct(#[ORM\Id, ORM\Column] public int $id) {}
}
class Registry {
    function __construct(private $em) {}
    function getManager() { return $this->em; }
    function getConnection() { return $this->em->getConnection(); }
    function resetManager() {
        $this->em = new EntityManager($this->getConnection(), $this->em->getConfiguration());
    }
}
/** Unlike the harness's driver, this one opens a new connection after close(). */
class Driver extends DBAL\Driver\Middleware\AbstractDriverMiddleware {
    function connect(array $params): DBAL\Driver\Connection {
        $pdo = new \PDO(...$params['pdo']);
        if (str_contains($pdo->getAttribute(\PDO::ATTR_SERVER_VERSION), 'MariaDB')) {
            $pdo->exec('SET innodb_snapshot_isolation = ON');
        }
        return new DBAL\Driver\PDO\Connection($pdo);
    }
}
function handle(EntityManagerInterface $em, array $pdo, $callback = null) {
    $driver = new Driver($em->getConnection()->getDriver());
    $em = new EntityManager(new DBAL\Connection(['pdo' => $pdo], $driver), $em->getConfiguration());
    [$doctrine, $id, $ids, $GLOBALS['callback']] = [new Registry($em), 1, [1], $callback];
    [$order, $lines] = [new Account(3), [new Account(4)]];
"""


def snippet(recipe: str, choice: str, framework: str, work: str = "") -> str:
    """The snippet for an answer, with `work` in place of the comment for the reader's code."""
    [fix] = [fix for fix in catalogue().recipes[recipe].fixes if [choice] in fix.when.values()]
    shown = fix.snippet_for({"stack_framework": framework, "stack_database": "mysql"})
    assert shown
    return re.sub(r"// .* here\..*", lambda _: work, shown.source)


def alone(test: Callable[[Worker], Any]) -> Case:
    return Case("test", test, lambda lab: "", workers="A", wrap_in_transaction=False)


def handle(worker: Any, callback: Callable[[], Any] | None = None) -> None:
    worker.call("handle", worker.lab.db.pdo, callback)


def balances_after(source: str, database: str, test: Callable[[Any], Any]) -> list[int]:
    def prepared(worker: Worker) -> None:
        worker.lab.sql("ALTER TABLE accounts ADD version INT NOT NULL DEFAULT 1")
        worker.lab.sql("INSERT INTO accounts VALUES (1, 0, 1), (2, 0, 1)")
        test(worker)

    with Lab("transaction", alone(prepared), "symfony", database) as lab:
        lab.sources.append(f"{SERVICE}{source}}}")
        lab.run()
        return [balance for (balance,) in lab.sql("SELECT balance FROM accounts ORDER BY id")]


@on(["symfony"], SERVERS)
@pytest.mark.parametrize("choice", ["database", "with_effects"])
def test_doctrine_retries_a_deadlock_in_a_flush(framework: str, database: str, choice: str) -> None:
    def test(worker: Any) -> None:
        server, attempts = worker.lab.db, []
        add = "UPDATE accounts SET balance = balance + 5 WHERE id = "

        def wait_for_the_first_account() -> None:
            attempts.append(True)
            if len(attempts) == 1:
                pool.submit(lambda: [query(rival, one) for one in (f"{add}1", "COMMIT")])
                while not server.is_waiting(session):
                    time.sleep(0.005)

        with closing(server.connect()) as rival, ThreadPoolExecutor(1) as pool:
            [(session,)] = query(rival, server.session_query)
            # PostgreSQL rolls back whichever checks first, and InnoDB the smaller transaction.
            survive = "INSERT INTO caller_data VALUES " + ", ".join(["(1)"] * 50)
            survive = "SET deadlock_timeout = '1h'" if database == "postgresql" else survive
            for statement in ("BEGIN", survive, f"{add}2"):
                query(rival, statement)
            handle(worker, wait_for_the_first_account)
        assert len(attempts) >= 2  # A retry that overtakes the rival deadlocks again.

    work = "foreach ([1, 2] as $id) { $em->find(Account::class, $id)->balance += 30; }"
    source = snippet("deadlock_found", choice, framework, f"{work} $GLOBALS['callback']();")
    assert balances_after(source, database, test) == [35, 35]


@on(["symfony"], SERVERS)
def test_doctrine_retries_a_version_conflict(framework: str, database: str) -> None:
    def test(worker: Worker) -> None:
        rival = "UPDATE accounts SET balance = 5, version = 2 WHERE id = 1 AND version = 1"
        handle(worker, lambda: worker.lab.sql(rival))

    work = "$account->balance += 30; $GLOBALS['callback']();"
    source = snippet("version_conflict_error", "command", framework, work)
    assert balances_after(source, database, test) == [35, 0]


@on(["symfony"], ["mariadb"])
@pytest.mark.parametrize("choice", ["database", "with_effects"])
def test_doctrine_retries_error_1020_in_a_flush(framework: str, database: str, choice: str) -> None:
    def test(worker: Worker) -> None:
        rival = "UPDATE accounts SET balance = 5 WHERE id = 2 AND balance = 0"
        handle(worker, lambda: worker.lab.sql(rival))

    work = "$em->find(Account::class, 2)->balance += 30; $GLOBALS['callback']();"
    source = snippet("deadlock_found", choice, framework, work)
    assert balances_after(source, database, test) == [0, 35]


@on(["symfony"], ["mysql"])
@pytest.mark.parametrize("ending, saved", [("", 2), ("throw new \\Exception('stop');", 0)])
def test_doctrine_saves_all_or_nothing(
    framework: str, database: str, ending: str, saved: int
) -> None:
    source = snippet("half_saved_order", "rows", framework, f"$em->flush(); {ending}")
    source = f"try {{ {source} }} catch (\\Exception) {{}}"
    assert len(balances_after(source, database, handle)) == 2 + saved


@on(["symfony"], ["mysql"])
def test_a_later_flush_does_not_save_a_rejected_form(framework: str, database: str) -> None:
    def test(worker: Worker) -> None:
        worker.lab.sql("INSERT INTO documents VALUES (1, 'newer', 2)")
        worker.call("submit")
        assert worker.lab.value("SELECT body FROM documents") == "newer"

    with Lab("optimistic_locking", alone(test), framework, database) as lab:
        lab.sources[0] += """function submit(EntityManagerInterface $em) {
            saveDocument($em, 1, $em->find(Document::class, 1)->body = 'outdated', 1);
            $em->flush();
        }"""
        lab.run()


@pytest.mark.parametrize(
    "language, pattern, function, ids",
    [
        pytest.param(one, *call, marks=requirements(one, ""))
        for one in LANGUAGES
        for call in [
            ("atomic_increment", "increment", [1]),
            ("transaction", "transfer", [1, 2]),
            ("atomic_increment/existing_row", "add_views", [1]),
        ]
        # Python's add_views() passes a Decimal on unchanged, for a column that can hold it.
        if call[1] != "add_views" or one not in ("python", "django")
    ],
)
def test_a_fraction_is_refused(language: str, pattern: str, function: str, ids: list[int]) -> None:
    case = alone(lambda worker: worker.call(function, worker.db, *ids, 1.5))
    with Lab(pattern, case, language, "sqlite") as lab, pytest.raises(CodeError, match="whole"):
        lab.run()


@needs("mysql")
def test_laravel_keeps_the_greater_value(tmp_path: Path) -> None:
    script = r"""
        class Lesson extends Illuminate\Database\Eloquent\Model { public $timestamps = false; }
        Schema::create('lessons', fn ($t) => [$t->id(), $t->integer('progress')->nullable()]);
        Lesson::insert([['id' => $id = 1], ['id' => 2]]);
        foreach ([10, 100, 40] as $new) { RAISE }
        echo json_encode(Lesson::orderBy('id')->pluck('progress'));
    """.replace("RAISE", snippet("whole_record_saved", "rising", "laravel"))
    assert Application(tmp_path).run(script, "mysql") == [100, None]


@pytest.mark.parametrize(
    "app",
    [pytest.param(one, marks=[pytest.mark.needs(one), pytest.mark.stack(one)]) for one in SERVERS],
    indirect=True,
)
class TestDjango:
    @pytest.fixture
    def rows(self, app: Any, tmp_path: Path) -> Any:
        """A manager with one row, whose fields are all NULL."""
        from django.db import models

        class Row(models.Model):
            settings = models.JSONField(null=True)
            progress = models.IntegerField(null=True)
            expires_at = models.IntegerField(null=True)
            contents = models.TextField(null=True)

            class Meta:
                app_label = tmp_path.name

        with app.db.connection.schema_editor() as editor:
            editor.create_model(Row)
        Row.objects.create()
        return Row.objects

    def test_both_json_keys_survive(self, app: Any, rows: Any) -> None:
        source = snippet("json_field_overwritten", "key", "django")
        names = {"transaction": app, "Profile": rows.model, "pk": 1, "value": 1.5}
        app.race(lambda: exec(source.replace("theme", "font"), names), lambda: exec(source, names))
        assert rows.get().settings == {"font": 1.5, "theme": 1.5}

    def test_the_greater_value_stays(self, app: Any, rows: Any) -> None:
        from django.db.models import Value, functions

        source = snippet("whole_record_saved", "rising", "django")
        names = vars(functions) | {"Value": Value, "Lesson": rows.model, "pk": 1}
        app.race(*[lambda new=new: exec(source, names | {"new": new}) for new in (100, 40)])
        assert rows.get().progress == 100

    def test_a_deleted_row_stays_deleted(self, app: Any, rows: Any) -> None:
        source = snippet("deleted_record_returns", "stale_save", "django")
        names = {"cart": rows.get(), "contents": "new"}
        exec(source, names)
        assert rows.get().contents == "new"
        _, error = app.race(rows.all().delete, lambda: exec(source, names))
        assert error and not rows.exists()

    def test_a_purge_with_signals_spares_a_renewed_row(self, app: Any, rows: Any) -> None:
        """With a receiver or a cascade, Django reads the rows and then deletes them by ID."""
        from django.db.models.signals import pre_delete

        def receiver(**_: object) -> None: ...

        pre_delete.connect(receiver, rows.model)
        names = {"Draft": rows.model}
        exec(render("batched_write", "django", app.name).source.replace("from .", "# "), names)
        rows.create()
        rows.update(expires_at=1)
        app.race(lambda: rows.filter(pk=1).update(expires_at=9), lambda: names["purge_drafts"](5))
        assert rows.get().pk == 1
