"""Two servers start together and convert prices to cents."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

TO_CENTS = "UPDATE prices SET amount = amount * 100"


def setup(lab):
    lab.sql("DROP TABLE IF EXISTS applied_migrations")
    lab.sql("CREATE TABLE IF NOT EXISTS prices (amount INT)")
    lab.sql("DELETE FROM prices")
    lab.sql("INSERT INTO prices VALUES (5)")


def deploy(worker):
    try:
        worker.call("migrate", worker.db, {"001_cents": TO_CENTS})
    except CodeError as error:
        if worker.lab.crashed and "was interrupted" in error.message:
            return "stopped"
        raise
    return "started" if worker.sql("SELECT amount FROM prices") != [(5,)] else "too early"


def deploy_with_tool(worker):
    """The tool keeps its own history. C's run fails, and reports that by its exit code."""

    def apply():
        worker.sql(TO_CENTS)
        worker.sql("INSERT INTO tool_history VALUES ('001_cents')")

    def run_tool():
        if worker.name == "C":
            return 1
        if not worker.sql("SELECT name FROM tool_history"):
            worker.transaction(apply)
        return True

    try:
        worker.call("with_migration_lock", worker.db, run_tool)
    except CodeError as error:
        if "Stop the release" not in error.message:
            raise
        return "stopped"
    return "started" if worker.sql("SELECT amount FROM prices") != [(5,)] else "too early"


def setup_tool(lab):
    setup(lab)
    lab.sql("CREATE TABLE IF NOT EXISTS tool_history (name TEXT)")
    lab.sql("DELETE FROM tool_history")


def without_lock(worker):
    worker.sql("CREATE TABLE IF NOT EXISTS applied_migrations (name TEXT)")
    if not worker.sql("SELECT name FROM applied_migrations"):
        worker.sql(TO_CENTS)
        worker.sql("INSERT INTO applied_migrations VALUES ('001_cents')")
    return "started"


def check(lab):
    amount = lab.value("SELECT amount FROM prices")
    allowed = (5, 500) if set(lab.results.values()) == {"stopped"} else (500,)
    assert amount in allowed, f"A price of 5 became {amount} cents."
    assert "too early" not in lab.results.values(), "A server started before the migration."
    return "The migration runs once, and both servers start after it."


SERVERS = ["mysql", "mariadb", "postgresql"]
CASES = [
    Case("two_servers", deploy, check, setup, naive=without_lock, symmetric=True),
    Case("tool", deploy_with_tool, check, setup_tool, symmetric=True, databases=SERVERS),
    Case("tool_fails", deploy_with_tool, check, setup_tool, workers="CA", databases=SERVERS),
]
MUTANTS = [
    Mutant("python", "is not True", "is False", "postgresql", case="tool_fails"),
    Mutant("php", "!== true", "=== false", "mysql", case="tool_fails"),
    Mutant("python", "cursor.rowcount == 1", "True"),
    Mutant("php", "$row && !$row[0]", "false", "mariadb"),
]
