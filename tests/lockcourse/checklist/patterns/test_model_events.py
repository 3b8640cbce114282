"""A listing fires the model events of the reader's tables, or its first screen says otherwise."""

import re
from collections import Counter
from dataclasses import replace

import pytest

from lockcourse.checklist.code.folders import code_ids, languages
from lockcourse.checklist.code.laravel_migration import own_tables
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import Conditional, load_text
from lockcourse.checklist.view.result import pattern_view
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    requirements,
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab

pytestmark = pytest.mark.slow

DATABASE = "postgresql"
#: Observers commonly keep caches and audit logs of stock and money.
KEEP_THEIR_EVENTS = {
    ("conditional_update", "locked_model"),
    ("conditional_update/coupon_limits", ""),
    ("conditional_update/wallet_debit", ""),
    ("reservation", ""),
    ("reservation", "order"),
}
WRITE = re.compile(r'(?:update|delete from|insert into) "?(\w+)', re.I)
OBSERVER = r"""<?php
function observeModels(callable $record): void
{
    \Illuminate\Database\Eloquent\Model::setEventDispatcher($events = app('events'));
    $names = ['eloquent.creating: *', 'eloquent.updating: *', 'eloquent.deleting: *'];
    $events->listen($names, function ($name, $models) use ($record): void {
        $record($models[0]->getTable());
    });
}
"""


def silently_written_tables(pattern, case, language):
    """The reader's tables that got more writes from the listing than their models got events."""
    writes, events = Counter(), Counter()

    def receiver(sender, **_):
        events[sender._meta.db_table] += 1

    def observed(function):
        def run(worker):
            gate, sql, own_statements = worker.gate, worker.sql, set()

            def counting_gate(kind, text):
                if (write := WRITE.match(text)) and text not in own_statements:
                    writes[write[1]] += 1
                gate(kind, text)

            worker.gate = counting_gate
            worker.sql = lambda text: own_statements.add(text) or sql(text)
            if language == "laravel":
                worker.call("observe_models", lambda table: events.update([table]))
            return function(worker)

        return run

    case = replace(case, finish=case.finish and observed(case.finish))
    with Lab(pattern, case, language, DATABASE) as lab:
        if language == "laravel":
            lab.sources.append(OBSERVER)
        else:
            from django.db.models import signals

            for signal in (signals.pre_save, signals.pre_delete):
                signal.connect(receiver)
                lab.callback(signal.disconnect, receiver)
        lab.run(observed(lab.worker))
    readers = own_tables(render(pattern, language, DATABASE, case.variant).schema)
    return {table for table in readers if writes[table] > events[table]}


def each_listing():
    for pattern in code_ids():
        text = load_text(pattern)
        for variant in text.variants:
            for language in sorted({"laravel", "django"}.intersection(languages(pattern))):
                cases = [
                    case
                    for case in scenario(pattern)["CASES"]
                    if (case.variant or text.losers[-1].variant) == variant
                    and (language, DATABASE) in stacks(pattern, case)
                ]
                if cases and own_tables(render(pattern, language, DATABASE, variant).schema):
                    name = "-".join(filter(None, [pattern, variant, language]))
                    marks = requirements(language, DATABASE)
                    yield pytest.param(pattern, variant, cases, language, id=name, marks=marks)


@pytest.mark.parametrize("pattern, variant, cases, language", list(each_listing()))
def test_skipped_events_are_declared(pattern, variant, cases, language):
    silent = {table for case in cases for table in silently_written_tables(pattern, case, language)}
    declared = load_text(pattern).skips_events
    facts = {"framework": language, "variant": variant}
    assert bool(declared and Conditional("", declared).applies(facts)) == bool(silent), silent
    assert not (silent and (pattern, variant) in KEEP_THEIR_EVENTS)


@pytest.mark.parametrize("framework, words", [("laravel", "model events"), ("django", "signals")])
def test_the_first_screen_names_skipped_events(framework, words):
    facts = {"stack_framework": framework, "stack_database": DATABASE}
    assert f"no {words}" in pattern_view("conditional_update/claim_row", facts)["caption"]
    assert words not in pattern_view("conditional_update/wallet_debit", facts)["caption"]
