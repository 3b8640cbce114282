"""Every listing enforces what it needs from its callbacks, its caller and the reader's tables."""

import ast
import itertools
import re
from contextlib import suppress
from datetime import datetime
from pathlib import Path

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.laravel_migration import own_tables
from tests.lockcourse.checklist.patterns.harness.calls import SerialLab, first_calls
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    databases,
    in_one_language,
    rendered,
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError

pytestmark = pytest.mark.slow

SENDERS = re.compile("send|dispatch|publish|push")
#: Invisible, so that the scenarios' own statements need not list their columns.
ORDINARY_COLUMNS = {
    "created_at": "TIMESTAMP NULL INVISIBLE",
    "updated_at": "TIMESTAMP NULL INVISIBLE",
    "deleted_at": "TIMESTAMP NULL INVISIBLE",
    "required_column": "BIGINT NOT NULL INVISIBLE",
}


def each_case(applies=lambda code, language: True):
    """Every case in every language, on MySQL if it uses a database."""
    runs = [
        pytest.param(
            pattern,
            case,
            language,
            database,
            id=f"{pattern}-{case.name}-{language}",
            marks=in_one_language(language, database),
        )
        for pattern in code_ids()
        for case in scenario(pattern)["CASES"]
        for language, database in stacks(pattern, case)
        if database in ("mysql", "")
        and applies(rendered(pattern, language, database, case.variant), language)
    ]
    return pytest.mark.parametrize("pattern, case, language, database", runs)


class Callbacks:
    """Replaces a call's callbacks and objects, and passes each invocation to `invoke`."""

    def __init__(self, pattern, case, invoke):
        self.invoke = invoke
        source = rendered(pattern, "python", databases(pattern)[0], case.variant).source
        self.parameters = {
            node.name: [one.arg for one in node.args.args]
            for node in ast.parse(source).body
            if isinstance(node, ast.FunctionDef)
        }

    def arguments(self, call):
        names = itertools.chain(self.parameters.get(call.function, ()), map(str, itertools.count()))
        return [self._replace(call, *pair) for pair in zip(names, call.arguments, strict=False)]

    def _replace(self, call, name, value):
        if callable(value):
            return lambda *given, **named: self.invoke(
                (call.function, name), lambda: value(*given, **named)
            )
        is_data = isinstance(
            value, str | bytes | int | float | list | tuple | dict | set | Path | datetime
        )
        if is_data or value is None or value is call.worker.db or value is call.worker.redis:
            return value
        replace = self._replace

        class Object:
            def __getattr__(self, method):
                return replace(call, method, getattr(value, method))

        return Object()


class FailedResponse:
    """What `Http::post()` returns for a status of 500."""


def data_after_failure(lab, pattern, callback, fail):
    """The data after the first call in which `callback` is invoked, and runs `fail` instead."""
    failed, data = [], []

    def invoke(name, original):
        if name != callback:
            return original()
        failed.append(name)
        return fail()

    callbacks = Callbacks(pattern, lab.case, invoke)

    def handle(call):
        try:
            return call(callbacks.arguments(call))
        finally:
            if failed:
                data.extend(lab.data())
                lab.stop()

    lab.intercept(handle)
    return data


def throw():
    raise CodeError("RuntimeError", "The callback failed.")


@each_case()
def test_a_callback_that_returns_a_failure_counts_as_failed(pattern, case, language, database):
    answers = {"release", "delete", *scenario(pattern).get("FALSE_IS_VALID", ())}
    invoked = set()

    def record(name, original):
        invoked.add(name)
        return original()

    callbacks = Callbacks(pattern, case, record)
    with SerialLab(pattern, case, language, database) as lab:
        lab.intercept(lambda call: call(callbacks.arguments(call)))
        for callback in sorted(name for name in invoked if answers.isdisjoint(name)):
            expected = data_after_failure(lab, pattern, callback, throw)
            for value in [False, *([FailedResponse()] if SENDERS.match(callback[1]) else [])]:
                data = data_after_failure(lab, pattern, callback, lambda value=value: value)
                assert data == expected, f"{callback} returned {value}, and that counted"


def inserting_calls(lab, tables):
    """For each function, the number of its first call that adds a row to one of `tables`."""

    def adds_row(before, after):
        return any(len(after.get(name, ())) > len(before.get(name, ())) for name in tables)

    return first_calls(lab, adds_row)


def make_ordinary(lab, tables):
    for table in tables:
        existing = {row[0] for row in lab.sql(f"SHOW COLUMNS FROM {table}")}
        added = [
            f"ADD {name} {kind}" for name, kind in ORDINARY_COLUMNS.items() if name not in existing
        ]
        lab.schema += f"ALTER TABLE {table} {', '.join(added)};\n"
    for runtime in lab.runtimes.values():
        runtime.disconnect()  # Eloquent's models are declared again, with the new columns.
    lab.db.load(lab.schema)
    lab.sql("SET sql_mode = ''")  # The scenario's own rows get 0 in the required column.


def fill_required_column(worker):
    """Like the reader's own code, the scenario's statements supply every column."""
    sql = worker.sql
    worker.sql = lambda text: sql(re.sub("^INSERT", "INSERT /*+ SET_VAR(sql_mode='') */", text))


@each_case(lambda code, language: own_tables(code.schema))
def test_on_ordinary_tables(pattern, case, language, database):
    """Only a function that inserts a row may lack a column, and it must fail before any effect."""
    with SerialLab(pattern, case, language, database) as lab:
        tables = lab.own_tables
        inserting = inserting_calls(lab, tables)
        make_ordinary(lab, tables)
        for unchanged in [None, *inserting.values()]:
            refusals = []

            def handle(call, unchanged=unchanged, refusals=refusals):
                if call.number == unchanged:
                    before = lab.data()
                    with suppress(CodeError):
                        return call()
                    refusals.append((before, lab.data()))
                    lab.stop()
                mode = "''" if call.function in inserting else "DEFAULT"
                call.worker.sql(f"SET sql_mode = {mode}")
                try:
                    return call()
                finally:
                    call.worker.sql("SET sql_mode = DEFAULT")

            lab.intercept(handle, fill_required_column)
            assert all(after == before for before, after in refusals), refusals


@each_case(lambda code, language: code.schema and language == "laravel")
def test_after_an_idle_disconnect(pattern, case, language, database):
    """MySQL closes the connection of a queue worker that has been idle for `wait_timeout`."""

    def disconnect(worker):
        lab.sql(f"KILL {worker.runtime.session}")
        while lab.db.is_connected(worker.runtime.session):
            pass
        sql = worker.sql

        def reconnect_first(statement):  # The scenario's statements stand for the query builder.
            worker.runtime.call("query_with_laravel")
            return sql(statement)

        worker.sql = reconnect_first

    def handle(call):
        if has_pdo_function and call.worker.db in call.arguments:
            call.original("connected_pdo")
        return call()

    with SerialLab(pattern, case, language, database) as lab:
        has_pdo_function = "function connectedPdo(" in "".join(lab.sources)
        lab.sources.append(
            r"<?php function queryWithLaravel() { \Illuminate\Support\Facades\DB::select('DO 0'); }"
        )
        lab.intercept(handle, disconnect)
