import time
from contextlib import closing

from lockcourse.checklist.code.includes.call_or_raise import call_or_raise
from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

# A job that fails this often blocks its key for good, so alert on old jobs. To run one again, set
# its failures and retry_at to 0.
MAX_JOB_FAILURES = 7  # The attempts span an hour.


def enqueue_job(db, key, operation_id, payload, sequence=0):
    """Safe to repeat, and to call in your transaction. `sequence` counts from 1 for each key."""
    # {{existing_sequences}}
    with closing(db.cursor()) as cursor:
        # if mysql mariadb
        cursor.execute(
            "INSERT INTO queued_jobs (operation_id, queue_key, sequence_number, payload)"
            " VALUES (%s, %s, %s, %s) ON DUPLICATE KEY UPDATE operation_id = operation_id",
            (operation_id, key, sequence, payload),
        )
        # else
        cursor.execute(
            "INSERT INTO queued_jobs (operation_id, queue_key, sequence_number, payload)"
            " VALUES (%s, %s, %s, %s) ON CONFLICT DO NOTHING",
            (operation_id, key, sequence, payload),
        )
        # endif


def run_pending_jobs(db, process):
    """Run this on a schedule. A job that fails holds up only its own key."""
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT DISTINCT queue_key FROM queued_jobs WHERE done = 0")
        # if mysql mariadb
        keys = [row[0].decode() for row in cursor.fetchall()]
        # else
        keys = [row[0] for row in cursor.fetchall()]
        # endif
    errors = []
    while keys:
        key = keys.pop(0)
        try:
            if run_next_job(db, key, process):
                keys.append(key)
        except Exception as error:
            errors.append(error)
    if errors:
        raise errors[0]


def run_next_job(db, key, process):
    """Return False if no job of this key can run now. `process` runs in the transaction."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    create_queue(db, key)
    job = None
    try:
        with transaction(db) as cursor:
            # if sqlite
            cursor.execute(  # Lock the key's row.
                "UPDATE job_queues SET last_sequence = last_sequence WHERE queue_key = %s"
                " RETURNING last_sequence",
                (key,),
            )
            # else
            cursor.execute(  # Lock the key's row.
                "SELECT last_sequence FROM job_queues WHERE queue_key = %s FOR UPDATE SKIP LOCKED",
                (key,),
            )
            # endif
            if not (queue := cursor.fetchone()):
                return False  # Another worker has this key. The jobs stay queued.
            cursor.execute(  # Take its first unfinished job.
                "SELECT id, sequence_number, operation_id, payload, failures, retry_at"
                " FROM queued_jobs WHERE done = 0 AND queue_key = %s"
                " ORDER BY sequence_number, id LIMIT 1",
                (key,),
            )
            if not (job := cursor.fetchone()):
                return False
            job_id, sequence, operation_id, payload, failures, retry_at = job
            # if mysql mariadb
            operation_id = operation_id.decode()
            # endif
            if sequence > queue[0] + 1 or retry_at > time.time() or failures >= MAX_JOB_FAILURES:
                return False  # An earlier job has not arrived yet, or this one has failed.
            # A crash restarts the job, so send its operation ID as the idempotency key of any API
            # call.
            # if mysql mariadb
            # {{lock_parents}}
            # endif
            call_or_raise(process, payload, operation_id)  # Your job.
            cursor.execute("UPDATE queued_jobs SET done = 1 WHERE id = %s", (job_id,))
            if sequence > queue[0]:
                cursor.execute(
                    "UPDATE job_queues SET last_sequence = %s WHERE queue_key = %s", (sequence, key)
                )
            return True
    except Exception:
        if job:
            with closing(db.cursor()) as cursor:
                cursor.execute(
                    "UPDATE queued_jobs SET failures = %s, retry_at = %s WHERE id = %s",
                    (failures + 1, int(time.time()) + 60 * 2**failures, job_id),
                )
        raise


# supporting code


def create_queue(db, key):
    """The read comes first because the insert could wait for a running job."""
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT 1 FROM job_queues WHERE queue_key = %s", (key,))
        if not cursor.fetchall():
            # if mysql mariadb
            cursor.execute(
                "INSERT INTO job_queues (queue_key) VALUES (%s)"
                " ON DUPLICATE KEY UPDATE queue_key = queue_key",
                (key,),
            )
            # else
            cursor.execute(
                "INSERT INTO job_queues (queue_key) VALUES (%s) ON CONFLICT DO NOTHING",
                (key,),
            )
            # endif
