import time
from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction


def process_next_task(db, process):
    """Call this in an endless loop that logs exceptions and continues.

    It returns False if no task is available. `done` stands for your own status column. `process`
    must write through `db`.

    A task stops for good after 8 failures in 18 hours, so alert on those rows. To run one again,
    set its failures and retry_at to 0.
    """
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    # if mysql mariadb
    with closing(db.cursor()) as cursor:
        # Avoid gap locks, which block inserts and can deadlock the workers.
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    # endif
    task_id = None
    try:
        with transaction(db) as cursor:
            # if sqlite
            cursor.execute(
                "UPDATE tasks SET done = 1 WHERE id = (SELECT id FROM tasks WHERE done = 0"
                " AND deleted_at IS NULL AND failures < 8 AND retry_at <= %s"
                " ORDER BY failures, id LIMIT 1) RETURNING id, payload, failures",
                (int(time.time()),),
            )
            # else
            cursor.execute(
                "SELECT id, payload, failures FROM tasks WHERE done = 0 AND deleted_at IS NULL"
                " AND failures < 8 AND retry_at <= %s"
                " ORDER BY failures, id LIMIT 1 FOR UPDATE SKIP LOCKED",
                (int(time.time()),),
            )
            # endif
            tasks = cursor.fetchall()
            if not tasks:
                return False
            task_id, payload, failures = tasks[0]
            # Only the task is locked, so change a row that tasks share in SQL, or lock it before
            # you read it.
            # if mysql mariadb
            # {{lock_parents}}
            # endif
            # {{send_after_commit}}
            if process(payload) is False:  # Your changes, on the same connection.
                raise RuntimeError(f"Task {task_id} failed.")
            # if mysql mariadb postgresql
            cursor.execute("UPDATE tasks SET done = 1, failures = 0 WHERE id = %s", (task_id,))
            # else
            cursor.execute("UPDATE tasks SET failures = 0 WHERE id = %s", (task_id,))
            # endif
            return True
    except Exception:
        if task_id is not None:
            with closing(db.cursor()) as cursor:
                cursor.execute(
                    "UPDATE tasks SET failures = %s, retry_at = %s WHERE id = %s",
                    (failures + 1, int(time.time()) + 60 * 3**failures, task_id),
                )
        raise
