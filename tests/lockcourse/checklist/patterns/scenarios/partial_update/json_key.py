"""Two requests change different keys of one JSON column."""

import json

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

CHANGES = {"A": ("theme", "dark"), "B": ("page-size", [10, 20])}


def setup(lab):
    lab.sql("INSERT INTO profiles VALUES (1, '[]'), (2, NULL)")


def decoded(column):
    return (json.loads(column) if isinstance(column, str | bytes) else column) or {}


def save_key(worker):
    for profile_id in (1, 2):
        worker.call("save_setting", worker.db, profile_id, *CHANGES[worker.name])


def save_document(worker):
    settings = decoded(worker.sql("SELECT settings FROM profiles WHERE id = 1")[0][0])
    settings |= dict([CHANGES[worker.name]])
    worker.sql(f"UPDATE profiles SET settings = '{json.dumps(settings)}'")


def check(lab):
    for (column,) in lab.sql("SELECT settings FROM profiles"):
        for name, (key, value) in CHANGES.items():
            assert decoded(column).get(key) == value, f"{name}'s change to {key} was lost."
    return "Both changes are saved."


CASES = [Case("two keys", save_key, check, setup, naive=save_document, symmetric=True)]
MUTANTS = [
    Mutant("python", "NULLIF(settings, '[]')", "settings"),
    Mutant("php", "JSON_LENGTH(settings) > 0", "settings IS NOT NULL", "mysql"),
]
