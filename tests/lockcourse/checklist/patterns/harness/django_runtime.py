"""Run a pattern's code on Django's own connection, so that its callbacks can use the ORM."""

import functools
import importlib
import inspect
import json
import re
import sys
from datetime import UTC, datetime
from types import SimpleNamespace

import pymysql
import pytest

from tests.lockcourse.checklist.patterns.harness import django_services
from tests.lockcourse.checklist.patterns.harness.databases import PostgreSQL, SQLite, query
from tests.lockcourse.checklist.patterns.harness.locked_tasks import LockedTasks
from tests.lockcourse.checklist.patterns.harness.python_runtime import Cursor, Proxy, PythonRuntime
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError
from tests.lockcourse.checklist.patterns.harness.worker import Crash


@functools.cache
def django_db():
    """Set Django up, and return `django.db`. PyMySQL replaces mysqlclient, which has no wheels."""
    from django import conf, db, setup

    conf.settings.configure(
        LOGGING_CONFIG=None,
        DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
        PROVIDER_URL=django_services.PROVIDER_URL,
    )
    setup()
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "MySQLdb", pymysql)
        importlib.import_module("django.db.backends.mysql.base")
    return db


def database_settings(server, sqlite_options):
    """An entry of `DATABASES` for a scratch database."""
    if isinstance(server, SQLite):
        engine, name, options = "sqlite3", server.path, sqlite_options
    elif isinstance(server, PostgreSQL):
        options = dict(server.settings)
        engine, name = "postgresql", options.pop("dbname", "postgres")
    else:
        engine, name = "mysql", server.name
        options = {**server.server.address, "init_command": server.session_setup}
    return {"ENGINE": f"django.db.backends.{engine}", "NAME": name, "OPTIONS": dict(options)}


def django_connection(server, sqlite_options=()):
    settings = {"default": database_settings(server, sqlite_options)}
    return django_db().ConnectionHandler(settings)["default"]


def table_name(model):
    """For example, "ledger_entries" for LedgerEntry."""
    name = re.sub("(?<=.)(?=[A-Z])", "_", model).lower()
    return re.sub("(?<=[^aeiou])y$", "ie", re.sub("(s|x|ch|sh)$", r"\1e", name)) + "s"


@functools.cache
def load_models(source):
    """The classes of a models.py, in a registry of their own and with the scenario's tables."""
    django_db()
    from django.apps.registry import Apps
    from django.db import models
    from django.db.migrations.state import AppConfigStub

    registry, classes = Apps([AppConfigStub("app")]), {}

    def declare(name, bases, members):
        options = {"apps": registry, "app_label": "app", "db_table": table_name(name)}
        own = vars(members["Meta"]) if "Meta" in members else {}
        members["Meta"] = type("Meta", (), {**options, **own})
        for field in members.values():  # The scenarios insert their rows with plain SQL.
            if isinstance(field, models.Field) and isinstance(field.default, int | str):
                field.db_default = field.default
        classes[name] = type(models.Model)(name, (models.Model,), members)
        return classes[name]

    exec(source.replace("(models.Model)", "(metaclass=declare)"), {"declare": declare})
    return classes


class DjangoRuntime(PythonRuntime):
    SQLITE = {
        "transaction_mode": "IMMEDIATE",
        "timeout": 0,
        "init_command": "PRAGMA synchronous = OFF",
    }

    def __init__(self, lab):
        self.django = django_db()
        self.wrapper = None
        is_task = any("@shared_task" in one and "redis.lock(" in one for one in lab.sources)
        self.locked_tasks = LockedTasks(lambda: self.redis) if is_task else None
        super().__init__(lab)
        self.db = self.django.connection

    def _import(self, name, *arguments):
        if self.locked_tasks and (module := self.locked_tasks.module(name)):
            return module
        if name == "models":
            classes = [item for one in self.lab.models for item in load_models(one).items()]
            return SimpleNamespace(**dict(classes))
        if name == "django.core.cache":
            return SimpleNamespace(cache=self._cache())
        if name == "django.core.mail":
            return django_services.mail_module(lambda *request: self.worker.receive(*request))
        if name == "requests":
            return django_services.requests_module(lambda *request: self.worker.receive(*request))
        if name == "django.utils":
            utils = __import__(name, *arguments)
            return Proxy(utils, timezone=Proxy(utils.timezone, now=self._now))
        return super()._import(name.replace("MySQLdb", "pymysql"), *arguments)

    def _cache(self) -> object:
        """Django's Redis cache on the worker's client, which decodes replies and so needs JSON."""
        from django.core.cache.backends.redis import RedisCache

        cache = RedisCache("", {"OPTIONS": {"serializer": json}})
        cache._cache.get_client = lambda *_, **__: self.redis
        return cache

    def _now(self):
        return datetime.fromtimestamp(self.lab.now, UTC)

    def connect(self):
        if self.connection or not self.lab.db:
            return
        self.wrapper = wrapper = django_connection(self.lab.db, self.SQLITE)
        wrapper.inc_thread_sharing()  # Each attempt of a worker has a new thread.
        self.session = query(wrapper, self.lab.db.session_query)[0][0]
        self.connection = wrapper.connection
        create_cursor, set_autocommit = wrapper.create_cursor, wrapper._set_autocommit

        def gated_set_autocommit(enabled):
            if self.worker.crashed:  # On MySQL, the clean-up of atomic() would commit.
                raise Crash
            if not enabled:
                self.worker.gate("sql", "BEGIN")
            set_autocommit(enabled)

        wrapper.create_cursor = lambda name=None: Cursor(create_cursor(name), runtime=self)
        wrapper._set_autocommit = gated_set_autocommit
        wrapper._commit = self._gated("sql", "COMMIT", wrapper._commit)
        wrapper._rollback = self._gated("sql", "ROLLBACK", wrapper._rollback)

    def use_in_this_thread(self):
        self.django.connections["default"] = self.wrapper

    def call(self, function, *arguments):
        self.use_in_this_thread()
        parameters = inspect.signature(self.namespace[function]).parameters
        if "db" not in parameters:  # It uses the ORM.
            arguments = [one for one in arguments if one is not self.db]
        is_variadic = any(one.kind is one.VAR_POSITIONAL for one in parameters.values())
        if not is_variadic and any(map(callable, arguments[len(parameters) :])):
            arguments = self.worker.take_service(arguments, len(parameters))
        return super().call(function, *arguments)

    def sql(self, statement):
        try:
            return query(self.wrapper, statement)
        except self.django.Error as error:
            raise CodeError(type(error).__name__, str(error)) from error

    def control(self, verb):
        from django.db import transaction

        self.use_in_this_thread()
        if verb == "begin":
            transaction.atomic().__enter__()
            return
        if verb == "rollback":
            transaction.set_rollback(True)
        elif transaction.get_rollback():
            raise RuntimeError("The code ended its caller's transaction")
        transaction.atomic().__exit__(None, None, None)

    def transaction(self, work):
        self.use_in_this_thread()
        try:
            with self.django.transaction.atomic():
                work()
        except self.django.Error as error:
            raise CodeError(type(error).__name__, str(error)) from error

    def in_transaction(self):
        return bool(self.connection) and (self.wrapper.in_atomic_block or super().in_transaction())
