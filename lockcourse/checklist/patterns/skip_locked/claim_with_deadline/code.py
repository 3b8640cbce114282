# if mysql mariadb
from contextlib import closing

# endif
from lockcourse.checklist.code.includes.call_or_raise import call_or_raise
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

CLAIM_SECONDS = 300  # Longer than the slowest task. It doubles with each attempt.
# After this many attempts, in about 75 minutes, a row stops for good, even a recurring one. So
# alert on those rows. If its call did not take effect, restart one with attempts = 0.
MAX_ATTEMPTS = 5
# The database's clock, in seconds, so that all workers agree on the time.
# if postgresql
TASK_NOW = "FLOOR(EXTRACT(EPOCH FROM now()))::bigint"
# elif sqlite
TASK_NOW = "unixepoch()"  # Requires SQLite 3.38.
# else
TASK_NOW = "UNIX_TIMESTAMP()"
# endif


def claim_next_task(db):
    """Return the task's ID, its payload, the attempt's number and the fencing token."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # if mysql mariadb
    with closing(db.cursor()) as cursor:
        # Avoid gap locks, which block inserts and can deadlock the workers.
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    with transaction(db) as cursor:
        cursor.execute(
            "SELECT id, payload, attempts + 1, claim_token + 1 FROM tasks"
            " WHERE done = 0 AND deleted_at IS NULL"
            f" AND claimed_until <= {TASK_NOW} AND attempts < {MAX_ATTEMPTS}"
            " ORDER BY claimed_until, id LIMIT 1"
            # if mysql mariadb postgresql
            " FOR UPDATE SKIP LOCKED"
            # endif
        )
        if task := cursor.fetchone():
            seconds = CLAIM_SECONDS * 2 ** (task[2] - 1)
            cursor.execute(
                "UPDATE tasks SET attempts = %s, claim_token = %s,"
                f" claimed_until = {TASK_NOW} + %s WHERE id = %s",
                (task[2], task[3], seconds, task[0]),
            )
        return task


def run_next_task(db, work, save):
    """Call this in an endless loop that logs exceptions and continues.

    It returns False if no row is available. `done` stands for your own status column.

    `work` may return a str, dict or list. It fails by raising, or by returning False or a failed
    response. It must time out before CLAIM_SECONDS.
    It can run twice, so change the database only in `save`. That receives the result or else True,
    and must write through `db`.

    A claimed row still looks pending. So cancel or restart a row in one UPDATE that sets its
    status, zeroes attempts and claimed_until, and requires claimed_until to have passed. If no row
    matches, tell the user that it is running or will be retried.
    """
    if not (task := claim_next_task(db)):
        return False
    task_id, payload, attempt, token = task
    result = work(task_id, payload)  # The claim has committed. No transaction is open.
    if not isinstance(result, str | dict | list):
        call_or_raise(lambda: result)
        result = True
    with transaction(db) as cursor:
        cursor.execute(  # Reset the claim, in case you make the task pending again.
            "UPDATE tasks SET done = 1, attempts = 0, claimed_until = 0"
            " WHERE id = %s AND attempts = %s AND claim_token = %s",
            (task_id, attempt, token),
        )
        # save() stores the result, unless another worker has claimed the task since.
        # The claim covers only this row, so lock any shared row before you read it.
        # if mysql mariadb
        # {{lock_parents}}
        # endif
        if cursor.rowcount == 1 and save(task_id, result) is False:
            raise RuntimeError(f"The result of task {task_id} was not saved.")
    return True
