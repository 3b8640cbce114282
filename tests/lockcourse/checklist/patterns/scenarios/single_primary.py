"""Two sites sell one seat. Each sees only its own rows, as during replication lag."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant


def sell(worker):
    if not worker.sql(f"SELECT seat FROM seat_sales WHERE site = '{worker.name}'"):
        worker.sql(f"INSERT INTO seat_sales VALUES (7, '{worker.name}')")
    return "sold"


def sell_on_primary(worker):
    if worker.name == "B":  # A read-only session stands in for the replica.
        scope = "SESSION CHARACTERISTICS AS" if worker.lab.database == "postgresql" else "SESSION"
        worker.sql(f"SET {scope} TRANSACTION READ ONLY")
    try:
        worker.call("write_on_primary", worker.db, lambda: sell(worker))
    except CodeError as error:
        if "read-only" in error.message or "READ ONLY" in error.message:
            return "rejected"
        raise
    return "sold"


def check(lab):
    assert lab.results == {"A": "sold", "B": "rejected"}, "Both sites sold the same seat."
    assert lab.sql("SELECT site FROM seat_sales") == [("A",)], "The sale was lost or duplicated."
    return "The primary sells the seat, and the read-only site rejects the write."


CASES = [Case("two_sites", sell_on_primary, check, naive=sell)]
MUTANTS = [
    Mutant("python", 'raise RuntimeError("This', 'return ("This'),
    Mutant("php", "throw new \\RuntimeException('This", "return ('This"),
]
