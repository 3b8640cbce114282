"""A listing sets `updated_at` on the reader's rows, or it tells the reader to do that."""

import re
from dataclasses import replace

import pytest

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import Conditional, load_text
from lockcourse.checklist.view.strings import strings
from tests.lockcourse.checklist.patterns.harness.catalogue import in_one_language, stacks
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.test_model_events import each_listing

UPDATE = re.compile(r"update `?(\w+)", re.I)
MODEL = "(models.Model):\n"
AUTO_NOW = MODEL, f"{MODEL}    updated_at = models.DateTimeField(auto_now=True)\n"
#: Invisible, so that the scenarios' own statements need not list the column.
TIMESTAMP = "DATETIME(6) NULL INVISIBLE"
#: Exports and syncs commonly find a changed status by its timestamp, so a warning is not enough.
STATUS_CHANGES = ("state_transition", "state_transition/forward_only")


def add_timestamps(lab):
    for table in lab.db.tables:
        existing = {row[0] for row in lab.sql(f"SHOW COLUMNS FROM {table}")}
        if lab.language == "django" and "updated_at" in existing:
            lab.schema += f"ALTER TABLE {table} MODIFY updated_at {TIMESTAMP};\n"
        elif table in lab.own_tables:
            for column in {"created_at", "updated_at"} - existing:
                lab.schema += f"ALTER TABLE {table} ADD {column} {TIMESTAMP};\n"
    lab.db.load(lab.schema)


def updates_without_a_timestamp(pattern, case, language):
    sent, from_scenario = set(), set()

    def observed(function):
        def run(worker):
            gate, sql = worker.gate, worker.sql
            worker.gate = lambda kind, text: sent.add(text) or gate(kind, text)
            worker.sql = lambda text: from_scenario.add(text) or sql(text)
            return function(worker)

        return run

    case = replace(case, finish=case.finish and observed(case.finish))
    with Lab(pattern, case, language, "mysql", AUTO_NOW) as lab:
        add_timestamps(lab)
        lab.run(observed(lab.worker))
    return [
        text
        for text in sent - from_scenario
        if (update := UPDATE.match(text)) and update[1] in lab.own_tables
        if "updated_at" not in text
    ]


def on_mysql(listing):
    *_, language = listing.values
    marks = in_one_language(language, "mysql")
    return pytest.param(*listing.values, id=listing.id, marks=marks)


@pytest.mark.parametrize("pattern, variant, cases, language", list(map(on_mysql, each_listing())))
def test_no_timestamp_is_skipped_silently(pattern, variant, cases, language):
    skipped = [
        update
        for case in cases
        if (language, "mysql") in stacks(pattern, case)
        for update in updates_without_a_timestamp(pattern, case, language)
    ]
    text, facts = load_text(pattern), {"framework": language, "variant": variant}
    shown = [render(pattern, language, "mysql", variant).source]
    shown += [step.text for step in text.steps if step.applies(facts)]
    if text.skips_events and Conditional("", text.skips_events).applies(facts):
        shown.append(strings()["skips_events"][language])
    is_stated = re.search("auto_now|updated_at", " ".join(shown))
    assert not skipped or (is_stated and pattern not in STATUS_CHANGES), skipped
