"""A clean-up deletes expired drafts while a user renews one of them."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

BATCH_SIZE = 2


def setup(lab):
    lab.sql("INSERT INTO drafts VALUES (1, 10), (2, 10), (3, 10), (4, 10)")


def use_timestamps(lab):
    lab.sql("DROP TABLE drafts")
    dates = ("expires_at", "created_at", "updated_at", "deleted_at")
    columns = ", ".join(f"{name} TIMESTAMP NULL" for name in dates)
    lab.sql(f"CREATE TABLE drafts (id BIGINT PRIMARY KEY, {columns})")
    rows = "(1, '2026-01-01 08:00:00'), (2, '2026-01-01 10:00:00')"
    lab.sql(f"INSERT INTO drafts (id, expires_at) VALUES {rows}")


def remaining(lab):
    """Eloquent only marks the rows if the table has soft deletes."""
    marked = lab.language == "laravel" and "deleted_at" in lab.schema
    return "(SELECT id FROM drafts WHERE deleted_at IS NULL) AS kept" if marked else "drafts"


def check_timestamps(lab):
    assert lab.sql(f"SELECT id FROM {remaining(lab)}") == [(2,)], "The wrong drafts were deleted."
    return "Only the expired draft is deleted."


def renew(worker):
    worker.sql("UPDATE drafts SET expires_at = 99 WHERE id = 1")
    exists = worker.sql(f"SELECT id FROM {remaining(worker.lab)} WHERE id = 1")
    return "renewed" if exists else "too late"


def purge(worker):
    return worker.call("purge_drafts", worker.db, 50) if worker.name == "A" else renew(worker)


def purge_at_once(worker):
    if worker.name != "A":
        return renew(worker)
    expired = worker.sql("SELECT id FROM drafts WHERE expires_at < 50 ORDER BY id")
    worker.sql("DELETE FROM drafts WHERE expires_at < 50")
    return [len(expired)]


def check(lab):
    largest = max(lab.results["A"], default=0)
    assert largest <= BATCH_SIZE, "One statement locked all the expired drafts at once."
    expected = [(1,)] if lab.results["B"] == "renewed" else []
    assert lab.sql(f"SELECT id FROM {remaining(lab)}") == expected, "The wrong drafts were deleted."
    return "Only expired drafts are deleted, at most two at a time."


CASES = [
    Case("purge", purge, check, setup, naive=purge_at_once, constants={"BATCH_SIZE": BATCH_SIZE}),
    Case(
        "timestamp_column",
        lambda worker: worker.call("purge_drafts", worker.db, "2026-01-01 09:00:00"),
        check_timestamps,
        use_timestamps,
        workers="A",
        changes_schema=True,
        languages=["python", "php", "laravel", "symfony"],  # Django's model declares the type.
    ),
]
MUTANTS = [
    Mutant(language, old, new)
    for language in ("python", "php")
    for old, new in [
        ("DELETE FROM drafts WHERE expires_at <", "DELETE FROM drafts WHERE 0 <"),
        ("AND id IN", "OR id IN"),
    ]
] + [
    Mutant("laravel", "$expired()->whereKey(", "Draft::whereKey("),
    Mutant("laravel", "chunkById(", "orderBy('id')->chunk("),
    Mutant("django", "[:BATCH_SIZE]", ""),
]
