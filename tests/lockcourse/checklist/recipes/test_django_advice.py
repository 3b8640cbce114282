"""Follow the first screens' advice for Django, in Django and on real databases."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from functools import partial
from threading import Barrier, Event
from types import SimpleNamespace

import pytest

from tests.lockcourse.checklist.patterns.harness.databases import open_database, query
from tests.lockcourse.checklist.patterns.harness.django_runtime import database_settings, django_db
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.recipes.snippets import snippet_replacing
from tests.lockcourse.checklist.views import result_view

pytestmark = [pytest.mark.slow, pytest.mark.server]

SERVERS = ("mysql", "mariadb", "postgresql")
SQLITE = {"transaction_mode": "IMMEDIATE", "timeout": 20, "init_command": "PRAGMA journal_mode=WAL"}


def on(*names):
    needs = {name: [pytest.mark.needs(name)] for name in SERVERS}
    cases = [pytest.param(name, marks=needs.get(name, [])) for name in names]
    return pytest.mark.parametrize("app", cases, indirect=True)


everywhere = on(*SERVERS, "sqlite")


@pytest.fixture(scope="module")
def django(tmp_path_factory):
    """The models and the names in use."""
    from django.db import models, transaction

    db, label = django_db(), tmp_path_factory.mktemp("django").name

    def model(name, base=models.Model, /, **fields):
        meta = type("Meta", (), {"app_label": label, "db_table": f"{name.lower()}s"})
        return type(name, (base,), {"__module__": __name__, "Meta": meta, **fields})

    number = partial(models.IntegerField, default=0)
    text = partial(models.CharField, max_length=50)
    date = partial(models.DateTimeField, null=True)
    user = model("User", email=text(), deleted_at=date())
    owner = models.ForeignKey(user, models.CASCADE, null=True)
    item = model("Item", n=number(), note=text(), user=owner, changed=date(auto_now=True))
    tables = {"User": user, "Item": item, "Book": model("Book", item)}
    tables["Serial"] = model("Serial", name=text(unique=True), n=number())
    tables["Booking"] = model("Booking", room=number(), start=number(), end=number())
    contact = models.ForeignKey(user, models.CASCADE)
    tables["Conversation"] = model("Conversation", contact=contact, status=text(), result=text())
    names = {"db": db, "F": models.F, "atomic": transaction.atomic, "tables": tables.values()}
    return SimpleNamespace(**tables, **names)


class App(SimpleNamespace):
    """Django's default connection, on one database."""

    def advised(self, form, *recipes):
        """Assert that a first screen of each recipe names the form, and return the last one."""
        for recipe in recipes:
            walks = (path | {"stack_database": self.name} for path in paths(recipe, "django"))
            leads = (result_view(answers)["lead"] for answers in walks)
            lead = next((lead for lead in leads if form in str(lead)), None)
            assert lead, f"{recipe} no longer recommends {form}"
        return lead

    def race(self, first, *others):
        """Commit `first` once each of the others has ended or waits for it. Return all results."""

        def run(action, state):
            with closing(self.db.connection):
                self.db.connection.ensure_connection()
                raw = self.db.connection.connection
                if self.name == "sqlite":  # It cannot report a wait, so watch for a write.
                    writes = ("BEGIN IMMEDIATE", "UPDATE", "INSERT")
                    raw.set_trace_callback(lambda sql: sql.startswith(writes) and state.append(0))
                else:
                    state.append(query(raw, self.server.session_query)[0][0])
                return outcome(action)

        def waits(state):
            return state and (self.name == "sqlite" or self.server.is_waiting(state[0]))

        with ThreadPoolExecutor(len(others)) as pool, self.atomic(durable=True):
            result, futures = first(), []
            for action in others:
                futures.append(pool.submit(run, action, state := []))
                while not futures[-1].done() and not waits(state):
                    time.sleep(0.005)
        return [result, *(future.result() for future in futures)]


def outcome(action):
    """Return the action's result, or the name of its database error."""
    from django.db import DatabaseError

    try:
        return action()
    except DatabaseError as error:
        return type(error).__name__


@pytest.fixture
def app(request, django, tmp_path):
    """Empty tables, apart from item 1. Only SQLite's settings differ from Django's defaults."""
    name, connections = request.param, django.db.connections
    with closing(open_database(name, tmp_path)) as server:
        server.drop_tables()
        connections.settings["default"].update(database_settings(server, SQLITE))
        connections["default"] = connections.create_connection("default")
        with closing(django.db.connection):
            with django.db.connection.schema_editor() as editor:
                for table in django.tables:
                    editor.create_model(table)
            django.Item.objects.create(n=1)
            yield App(**vars(django), name=name, server=server, items=django.Item.objects)


@everywhere
def test_one_conditional_update_wins_and_no_increment_is_lost(app):
    app.advised("F(", "last_item_oversold", "counter_loses_increments")
    app.advised(".update(", "action_applied_twice", "charged_twice", "first_to_accept")
    user = app.User.objects.create()
    for condition, change in [
        ({"n__gte": 1}, {"n": app.F("n") - 1}),
        ({"n": 0}, {"n": 1}),
        ({"user": None}, {"user": user}),
    ]:
        update = partial(app.items.filter(pk=1, **condition).update, **change)
        assert app.race(update, update) == [1, 0], condition
    add = partial(app.items.filter(pk=1).update, n=app.F("n") + 1)
    app.race(add, add)
    assert app.items.get().n == 3


@on(*SERVERS)
def test_a_join_or_an_inherited_model_lets_both_conditional_updates_win(app):
    """Django moves the whole condition into a SELECT, which is not repeated after the wait."""
    app.items.update(user=app.User.objects.create(email="a"))
    book = app.Book.objects.create(n=1)
    joined = [] if app.name == "mariadb" else [app.items.filter(pk=1, user__email="a")]
    for rows in (*joined, app.Book.objects.filter(pk=book.pk)):
        sell = partial(rows.filter(n__gte=1).update, n=app.F("n") - 1)
        assert app.race(sell, sell) == [1, 1]
        assert rows.get().n == -1


@everywhere
def test_update_never_inserts_and_update_fields_keeps_other_columns(app):
    app.advised("update_fields", "whole_record_saved", "two_editors", "slow_result_overwrites")
    app.advised("select_for_update(", "two_editors")
    item = app.items.get()
    app.items.update(n=2)
    assert app.items.get().changed == item.changed  # update() skips auto_now.
    item.note = "edited"
    item.save(update_fields=["note", "changed"])
    assert app.items.filter(n=2, note="edited", changed=item.changed).exists()
    app.items.all().delete()
    assert app.items.filter(pk=1, n=2).update(n=3) == 0
    item.save()
    assert app.items.exists()


@on(*SERVERS)
@pytest.mark.parametrize("evaluated", [True, False])
def test_a_check_after_the_parents_lock_sees_the_winners_row(app, evaluated):
    app.advised("select_for_update(", "capacity_exceeded", "added_after_closing", "two_defaults")

    @app.atomic
    def book():
        app.Booking.objects.count()  # At REPEATABLE READ, this would fix the snapshot.
        locking = app.items.select_for_update()
        (locking.get if evaluated else locking.filter)(pk=1)
        return not app.Booking.objects.exists() and bool(app.Booking.objects.create())

    assert app.race(book, book) == [True, not evaluated]


@on(*SERVERS)
def test_the_snippet_saves_only_its_result(app):
    def run(listing, **names):
        exec(snippet_replacing(listing, "django", app.name), names)
        return names

    rows = app.Conversation.objects
    outdated = rows.create(contact=app.User.objects.create(), status="open")
    rows.update(status="closed")
    run("partial_update/changed_columns", item=outdated, result="done")
    assert rows.values_list("status", "result").get() == ("closed", "done")


@on(*SERVERS)
def test_workers_skip_a_locked_row(app):
    app.advised("skip_locked=True", "workers_take_same_row")
    app.items.create(n=1)
    take = app.atomic(lambda: app.items.select_for_update(skip_locked=True).filter(n=1).first().pk)
    assert app.race(take, take) == [1, 2]


@everywhere
def test_a_unique_key_has_one_creator(app):
    app.advised("get_or_create(", "find_or_create_duplicates")
    app.advised("IntegrityError", "duplicate_key_error", "reference_number_collides")

    def find(name, n=2):
        key, created = app.Serial.objects.get_or_create(name=name, defaults={"n": n})
        return key.n, created

    second = partial(find, "a")
    create = app.atomic(partial(app.Serial.objects.create, name="a"))
    results = app.race(partial(find, "a", 1), second, app.atomic(second), create)
    assert results == [(1, True), (1, False), (1, False), "IntegrityError"]
    # MySQL's default collation takes an ID that differs only in case for a duplicate.
    assert find("A")[1] == (app.name in ("postgresql", "sqlite"))


@everywhere
def test_only_active_rows_are_unique(app):
    from django.db.models import Q, UniqueConstraint

    is_skipped = app.name in ("mysql", "mariadb")  # The listing's scenario runs its replacement.
    form = "GeneratedField(" if is_skipped else "condition="
    app.advised(form, "find_or_create_duplicates", "one_active_record")
    rule = UniqueConstraint(fields=["email"], condition=Q(deleted_at=None), name="one_active")
    with app.db.connection.schema_editor() as editor:
        editor.add_constraint(app.User, rule)
    active = app.User.objects.filter(deleted_at=None)

    def created():
        return active.get_or_create(email="a")[1]

    app.User.objects.create(email="a", deleted_at="2020-01-01T00:00Z")
    assert app.race(created, created) == [True, is_skipped]


@on("postgresql")
def test_an_exclusion_constraint_rejects_only_an_overlap(app):
    from django.contrib.postgres.constraints import ExclusionConstraint
    from django.contrib.postgres.fields import IntegerRangeField
    from django.db.models import Func

    lead = app.advised("ExclusionConstraint", "bookings_overlap")
    assert "BtreeGistExtension" in lead["code"][0]["source"]
    app.server.sql("CREATE EXTENSION IF NOT EXISTS btree_gist SCHEMA public")
    period = Func("start", "end", function="int4range", output_field=IntegerRangeField())
    rule = ExclusionConstraint(name="free", expressions=[("room", "="), (period, "&&")])
    with app.db.connection.schema_editor() as editor:
        editor.add_constraint(app.Booking, rule)

    def book(start):
        return lambda: app.Booking.objects.create(start=start, end=start + 2).start

    assert app.race(book(1), book(3), book(0)) == [1, 3, "IntegrityError"]


@on(*SERVERS)
def test_a_counter_row_numbers_without_gaps(app):
    app.advised("get_or_create(", "invoice_number_repeated")

    @app.atomic
    def number():
        counter, _ = app.Serial.objects.select_for_update().get_or_create(name="2027")
        counter.n += 1
        counter.save()
        return counter.n

    assert set(app.race(number, number, number)) == {1, 2, 3}
    assert set(app.race(number, number, number)) == {4, 5, 6}

    # In a new series, two requests find no counter, and a third commits its own first.
    app.Serial.objects.all().delete()
    third = partial(app.server.sql, "INSERT INTO serials (name, n) VALUES ('2027', 1)")
    before, after = Barrier(2, third, timeout=60), Barrier(2, timeout=60)

    def insert_together(execute, sql, *rest):
        with ExitStack() as stack:
            if sql.startswith("INSERT"):
                before.wait()
                stack.callback(after.wait)
            return execute(sql, *rest)

    def late(_):
        with closing(app.db.connection), app.db.connection.execute_wrapper(insert_together):
            return outcome(number)

    with ThreadPoolExecutor(2) as pool:  # On InnoDB, their shared locks cause a deadlock.
        results = set(pool.map(late, range(2)))
    assert results == {2, 3 if app.name == "postgresql" else "OperationalError"}


@on(*SERVERS)
def test_the_cause_of_the_error_identifies_a_deadlock(app):
    app.advised("__cause__", "deadlock_found")
    app.items.create(n=1)
    both, committed = Barrier(2, timeout=60), Event()

    def transfer(ids):
        with closing(app.db.connection):
            for attempt in (1, 2):
                try:
                    with app.atomic():
                        for pk in ids if attempt == 1 else sorted(ids):
                            app.items.filter(pk=pk).update(n=app.F("n") + 1)
                            if (attempt, pk) == (1, ids[0]):
                                both.wait()
                    committed.set()
                    return attempt
                except app.db.OperationalError as error:
                    cause = error.__cause__
                    assert (getattr(cause, "sqlstate", 0) == "40P01") or cause.args[0] == 1213
                    # On PostgreSQL, a retry can get its row before the survivor wakes up, and
                    # then deadlocks again.
                    assert committed.wait(60)

    with ThreadPoolExecutor(2) as pool:
        assert set(pool.map(transfer, [(1, 2), (2, 1)])) == {1, 2}
    assert [item.n for item in app.items.all()] == [3, 3]


@everywhere
def test_on_commit_waits_for_the_outermost_commit(app):
    from django.db.transaction import on_commit

    app.advised("on_commit(", "job_before_commit", "stale_cache_after_update", "replica_lag")
    seen = []

    @app.atomic
    def save(n):
        app.items.update(n=n)
        on_commit(lambda: seen.extend(app.server.sql("SELECT n FROM items")))

    with suppress(LookupError), app.atomic():
        save(2)
        raise LookupError
    with app.atomic():
        save(3)
    assert seen == [(3,)]


@on("sqlite")
def test_sqlites_options_make_a_transaction_that_reads_first_wait(app):
    for option in SQLITE:
        app.advised(option, "sqlite_database_locked")
    add = app.atomic(lambda: app.items.update(n=app.items.select_for_update().get().n + 1))
    assert app.race(add, add) == [1, 1] and app.items.get().n == 3
    del app.db.connection.settings_dict["OPTIONS"]["transaction_mode"]
    with ThreadPoolExecutor(1) as pool, app.atomic():
        add()
        assert pool.submit(outcome, add).result() == "OperationalError"


@on("sqlite")
def test_cache_add_admits_one_request_on_redis(app, redis_server):
    from django.core.cache.backends.redis import RedisCache

    app.advised("cache.add(", "form_submitted_twice")
    caches = [RedisCache(redis_server.url, {}) for _ in range(2)]
    assert [cache.add("form", 1, 10) for cache in caches] == [True, False]
    assert 0 < redis_server.client().ttl(caches[0].make_key("form")) <= 10
