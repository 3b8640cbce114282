"""The last two jobs of a batch finish together."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

ITEMS = {"A": 1, "B": 2}


def create_summaries(lab):
    lab.sql("CREATE TABLE IF NOT EXISTS summaries (items INT)")
    lab.sql("DELETE FROM summaries")


def setup(lab):
    create_summaries(lab)
    lab.sql("INSERT INTO batches VALUES (7, 2)")
    lab.sql("INSERT INTO batch_items VALUES (7, 1, 0), (7, 2, 0)")


def summarize(worker):
    done = len(worker.sql("SELECT item_id FROM batch_items WHERE done = 1"))
    worker.sql(f"INSERT INTO summaries VALUES ({done})")


def finish(worker, item=None):
    item = item or ITEMS[worker.name]
    is_last = worker.call("finish_item", worker.db, 7, item, lambda: summarize(worker))
    return "last" if is_last else "not last"


def run_batch_with_a_redelivery(worker):
    if not worker.sql("SELECT id FROM batches"):
        worker.call("create_batch", worker.db, 7, [1, 2])
    return [finish(worker, item) for item in (1, 1, 2)]


def mark_then_count(worker):
    worker.sql(f"UPDATE batch_items SET done = 1 WHERE item_id = {ITEMS[worker.name]}")
    if worker.sql("SELECT item_id FROM batch_items WHERE done = 0"):
        return "not last"
    summarize(worker)
    return "last"


def check(lab):
    summaries = lab.sql("SELECT items FROM summaries")
    assert len(summaries) == 1, f"The final step ran {len(summaries)} times."
    assert summaries == [(2,)], "The final step ran before every item was done."
    return "The final step runs once, after both items."


CASES = [
    Case("last_two", finish, check, setup, naive=mark_then_count, symmetric=True, timeline_steps=3),
    Case("redelivery", run_batch_with_a_redelivery, check, create_summaries, workers="A"),
]
MUTANTS = [
    Mutant("python", " AND done = 0", "", case="redelivery"),
    Mutant("php", "$isLast && ", ""),
    Mutant("laravel", "$marked === 0", "false", case="redelivery"),
]
