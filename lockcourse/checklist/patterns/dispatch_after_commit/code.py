from contextlib import closing

from lockcourse.checklist.code.includes.transaction import in_transaction, transaction

MAX_JOB_ATTEMPTS = 10


def place_order(db, order_id, details, dispatch):
    """If `dispatch` raises, the order is already saved, so retry only the dispatch."""
    # begin excerpt
    with transaction(db) as cursor:
        cursor.execute("INSERT INTO orders (id, details) VALUES (%s, %s)", (order_id, details))
        # Make the order's other changes here.
    dispatch(order_id)  # After the commit, other connections can see the order.
    # end excerpt


def handle_order_job(db, order_id, attempt, process):
    """Return "done" or "requeue". `attempt` is the queue's delivery count, starting at 1."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    with closing(db.cursor()) as cursor:
        cursor.execute("SELECT details FROM orders WHERE id = %s", (order_id,))
        order = cursor.fetchone()
    # begin excerpt
    # In the consumer, a missing row is never a success:
    if order is None:
        if attempt >= MAX_JOB_ATTEMPTS:
            raise LookupError(f"Order {order_id} is still missing. Keep this job for review.")
        return "requeue"
    # end excerpt
    process(order_id, order[0])
    return "done"
