"""Rebuild the state of a real server on one connection, and run one statement in it.

Suppose that A has updated a row and committed, C has an open transaction, and B's UPDATE, which
started before A committed, now continues. To find out what B's UPDATE does:

1. Restore the rows from before all three transactions.
2. Replay A's transaction and commit it. This leaves the old and the new version of the row.
3. Replay C's transaction and detach it with PREPARE TRANSACTION. It keeps its locks, and its writes
   stay invisible.
4. Replay B's transaction, and run the UPDATE with the snapshot that it had when it started.

PostgreSQL then rechecks the row that A changed, or reports a serialization failure, as a server
would. If the UPDATE needs one of C's locks, a lock timeout ends it, and the error names the lock.

Every statement is replayed with its original snapshot and sequence values. The rows that it has
locked cannot have changed, so it should give the same reply. If it does not, the answer is refused.
"""

import functools
import re
from dataclasses import replace
from typing import Any, NamedTuple

from psycopg.pq import DiagnosticField

from lockcourse.publish.browser.pglite.refusals import refusal
from lockcourse.publish.browser.pglite.schema import Rows, Schema
from locklab.engine.model.commands import Argv, statement_of
from locklab.sql.access import Wait
from locklab.stores.postgresql.backend import QueryError, encode_result
from locklab.stores.postgresql.committed import Committed
from locklab.stores.postgresql.lock_waits import Lock, describe_release, row_at
from locklab.stores.rows import Table

#: The holder of the advisory lock that stops a statement between its read and write steps.
STOP = "(stop)"
#: Locks the rows that a replayed SKIP LOCKED must skip again, although their holder has finished.
_STAND_IN = "(stand-in)"
#: Keeps PostgreSQL from discarding the row versions that earlier snapshots need.
_OLDEST = "(oldest)"
_WAIT = re.compile(r"waiting for \w+ on (transaction|advisory lock|relation) \[?([\d,]+)")
_ROW = re.compile(r'while (?:updating|locking|deleting) tuple \((\d+),(\d+)\) in relation "(.*)"')
_ADVISORY_LOCK_HOLDER = """
SELECT own.transactionid FROM pg_locks wanted JOIN pg_locks own USING (virtualtransaction)
WHERE (wanted.classid, wanted.objid, wanted.objsubid) = ({}) AND own.locktype = 'transactionid'
"""


class Step(NamedTuple):
    """A statement, and what is needed to run it again with the same effect.

    Attributes:
        snapshot: how many of the recorded commits it sees.
        counters: the values of the sequences when it started, or () if it uses none.
        reply: its reply, once it has finished.
        skipped: the rows that others had locked, if it uses SKIP LOCKED.
    """

    argv: Argv
    snapshot: int
    counters: tuple[Any, ...] = ()
    reply: bytes = b""
    skipped: Rows = ()


class Transaction(NamedTuple):
    """The statements of a transaction that have not been undone, starting with any BEGIN.

    Attributes:
        locked: the rows that a statement locked before it had to wait.
    """

    steps: tuple[Step, ...] = ()
    locked: Rows = ()
    failed: bool = False


class Situation(NamedTuple):
    """Everything that determines the outcome of a statement.

    Attributes:
        tables: the rows before the first of the `commits`.
        others: the open transactions of other sessions, by name.
        stops: whether the statement must stop before it writes.
    """

    tables: tuple[Table, ...]
    commits: tuple[Transaction, ...]
    others: tuple[tuple[str, Transaction], ...]
    own: Transaction
    step: Step
    stops: bool = False


class Blocked(NamedTuple):
    """Why a statement cannot finish.

    Attributes:
        holder: the session that holds the lock, or STOP.
        locktype: as in pg_locks.
        release: what the holder must do, such as "unlocks account 1".
        on_key: whether it waits to check a unique key or a foreign key.
        locked: the rows that its transaction has locked so far.
        on_index: whether it waits to add its own row to a unique index.
    """

    holder: str
    locktype: str
    release: str
    on_key: bool
    locked: Rows
    on_index: bool


class Outcome(NamedTuple):
    """What a statement did.

    Attributes:
        step: the statement with its reply.
        idle: whether its session is outside a transaction afterwards.
        data: the committed rows if the session is idle, and the counters if the step has any.
    """

    step: Step
    blocked: Blocked | None
    idle: bool
    data: Committed


@functools.lru_cache(maxsize=20_000)
def run(schema: Schema, situation: Situation) -> Outcome:
    """Return the outcome of a statement. The search asks for the same ones again and again."""
    schema.activate()
    try:
        return _Replay(schema, situation).run()
    except QueryError as error:  # not the statement's own error, which is in its reply
        problem = f"runs in a state that cannot be rebuilt ({error.message})"
        raise refusal(situation.step.argv, problem) from error


class _Replay:
    def __init__(self, schema: Schema, situation: Situation) -> None:
        self._schema, self._session, self._situation = schema, schema.session, situation
        #: For each number of commits, a transaction ID that is above theirs and below all others.
        self._horizons: list[int] = []
        #: The prepared transactions, each with an ID below its own and above those of earlier ones.
        self._holders: list[tuple[int, str]] = []

    def run(self) -> Outcome:
        schema, situation, step = self._schema, self._situation, self._situation.step
        base = replace(schema.initial, tables=situation.tables)
        schema.data.restore(replace(base, counters=step.counters or base.counters), None)
        self._replay_commits()
        for name, transaction in situation.others:
            self._replay_and_end(transaction, prepare_as=name)
        if situation.stops:
            self._prepare(STOP, "SELECT pg_advisory_xact_lock(7216, pg_backend_pid())")
        locks = statement_of(step.argv).access.nonblocking_locks
        skips = {table for lock in locks if lock.wait is Wait.SKIP_LOCKED for table in lock.tables}
        step = step._replace(skipped=schema.rows_locked_now(skips))
        held = self._lock_skipped_rows(situation.own)
        if (held and locks) or (held is not None and step.argv[0] == b"LOCK"):
            raise refusal(step.argv, "could notice the rows that SKIP LOCKED skipped earlier")
        own_start = self._next_transaction_id() if self._holders else 0
        self._replay(situation.own)
        result = self._execute(step)
        idle = self._session.idle
        context = (result.error_field(DiagnosticField.CONTEXT) or b"").decode()
        blocked = self._blocked(context, own_start) if _WAIT.search(context) else None
        self._session.roll_back_all()
        data = schema.data.read() if idle or step.counters else base
        return Outcome(step._replace(reply=encode_result(result)), blocked, idle, data)

    def _replay_commits(self) -> None:
        if self._situation.commits:
            self._prepare(_OLDEST, "SELECT")
        for transaction in self._situation.commits:
            self._horizons.append(self._next_transaction_id())
            self._replay_and_end(transaction)
        self._horizons.append(self._next_transaction_id())

    def _replay_and_end(self, transaction: Transaction, prepare_as: str = "") -> None:
        has_stand_in = self._lock_skipped_rows(transaction) is not None
        if prepare_as:
            self._holders.append((self._next_transaction_id(), prepare_as))
        if not transaction.steps or transaction.steps[0].argv[0] not in (b"BEGIN", b"START"):
            self._session.run_sql("BEGIN")
        self._replay(transaction)
        if prepare_as:
            self._session.prepare(prepare_as)
        else:
            self._session.run_sql("COMMIT")
        if has_stand_in:
            self._session.roll_back_prepared(_STAND_IN)

    def _replay(self, transaction: Transaction) -> None:
        for step in transaction.steps:
            if encode_result(self._execute(step)) != step.reply:
                raise refusal(step.argv, "depends on rows or locks that have changed since it ran")
        self._schema.lock(transaction.locked)
        if transaction.failed:
            self._session.fail()

    def _execute(self, step: Step) -> Any:
        self._schema.data.track(statement_of(step.argv))
        if step.counters:
            self._schema.set_sequences(step.counters)
        result = self._session.execute(step.argv, self._horizons[step.snapshot])
        self._schema.data.row_versions += result.command_tuples or 1
        return result

    def _lock_skipped_rows(self, transaction: Transaction) -> int | None:
        """Return how many rows the stand-in has locked, or None if none is needed."""
        rows = tuple(row for step in transaction.steps for row in step.skipped)
        if not rows:
            return None
        self._holders.append((self._next_transaction_id(), _STAND_IN))
        self._session.run_sql("BEGIN")
        count = self._schema.lock(rows)
        self._session.prepare(_STAND_IN)
        return count

    def _prepare(self, name: str, sql: str) -> None:
        self._holders.append((self._next_transaction_id(), name))
        self._session.run_sql(f"BEGIN; {sql}")
        self._session.prepare(name)

    def _next_transaction_id(self) -> int:
        return int(self._value("SELECT pg_current_xact_id()"))

    def _value(self, sql: str) -> str:
        return str(self._session.run_sql(sql)[0][0][0])

    def _blocked(self, context: str, own_start: int) -> Blocked:
        """Interpret the context of a lock timeout."""
        if not self._session.idle:
            self._session.run_sql("ROLLBACK")
        kind, target = _WAIT.findall(context)[0]
        if kind == "relation":  # `refusals` allows table locks only between two sessions
            lock = Lock("relation", self._value(f"SELECT {target}::regclass"))
            holder = self._situation.others[0][0]
        elif kind == "advisory lock":
            key = target.split(",")[1:]
            lock = Lock("advisory", None, None, None, *key)
            holder = self._holder_of(self._value(_ADVISORY_LOCK_HOLDER.format(", ".join(key))))
        else:
            row = _ROW.search(context)
            lock = Lock("tuple", row[3], row[1], row[2]) if row else Lock("transactionid")
            holder = self._holder_of(target)
        if holder == _STAND_IN:
            raise refusal(self._situation.step.argv, "uses a row that SKIP LOCKED skipped earlier")
        self._session.roll_back_all()
        return Blocked(
            holder,
            str(lock.locktype),
            describe_release(lock, functools.partial(row_at, self._session)),
            on_key=bool(re.search("index tuple|uniqueness|exclusion|SQL statement", context)),
            locked=self._schema.rows_locked_since(own_start),
            on_index="inserting index tuple" in context and "SQL statement" not in context,
        )

    def _holder_of(self, transaction_id: str) -> str:
        return max(holder for holder in self._holders if holder[0] < int(transaction_id))[1]
