"""Recognize a deadlock, and whether it is over a gap, a shared row lock or the order of locks.

A transaction is represented by its locking statements, up to the one that waits.
"""

from collections.abc import Container, Iterable, Sequence
from itertools import combinations, permutations
from typing import NamedTuple

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis
from locklab.command.report.races import Operation, selected_values
from locklab.engine.invariants.serial.outcome.conflicts import DEADLOCK, failure_in, is_caused_by
from locklab.engine.model.exchanges import Exchange, exchanges
from locklab.sql import MYSQL


class Upgrade(NamedTuple):
    """A read with a shared lock, and the later statement that needs an exclusive one."""

    read: Exchange
    write: Exchange


def deadlock(case: Case) -> Diagnosis | None:
    trace = case.trace
    commands = exchanges(trace)
    victims = [each for each in commands if failure_in(each.reply or b"") == DEADLOCK]
    if not victims or not is_caused_by(trace.violation, DEADLOCK):  # a retry may have succeeded
        return None
    victim = victims[-1]
    locking: dict[str, list[Exchange]] = {}  # those of each connection's open transaction
    for each in commands:
        statement = each.command.statement
        if statement is None or each.sent.number > victim.completed.number:
            continue
        takes_named_lock = any("_lock" in name for name in statement.functions)
        if statement.verb in ("BEGIN", "START", "COMMIT"):
            locking.pop(each.command.session, None)
        elif statement.access.tables_written or statement.access.locks or takes_named_lock:
            locking.setdefault(each.command.session, []).append(each)
    steps = {victim.sent.number, *(each.sent.number for own in locking.values() for each in own)}
    cause, advice = "The workers waited for each other's locks", Advice.RETRY
    if gaps := _gap_locks(locking.values(), victim, case.accesses):
        reads = " and ".join(f"{each.worker} (step {each.sent.number})" for each in gaps)
        cause = (
            f"{reads} found no row to lock, so neither waited. Each one's gap lock then blocked "
            "the other's INSERT"
        )
    elif upgrades := _competing_upgrades(locking.values(), victim):
        reads = " and ".join(f"{read.worker} (step {read.sent.number})" for read, _ in upgrades)
        advice = Advice.EXCLUSIVE_LOCK
        cause = (
            f"{reads} both hold a shared lock on the data that they then write. Each waited for "
            "the other to release it"
        )
    elif rival := _rival_for_row(locking.values(), victim):
        advice = Advice.LOCK_FIRST
        cause = (
            f"{rival.worker} (step {rival.sent.number}) and {victim.worker} each waited for the "
            "other to unlock the same row"
        )
    elif _differ_in_order(locking.values()):
        advice = Advice.DEADLOCK_RETRY
    abort = f"aborted {victim.worker}'s statement (step {victim.sent.number})"
    explanation = f"{cause}, so the database {abort}."
    return Diagnosis(steps, advice, "deadlock", explanation, symptom=f"A deadlock then {abort}")


def _gap_locks(
    transactions: Iterable[Sequence[Exchange]], victim: Exchange, accesses: list[Operation]
) -> tuple[Exchange, Exchange] | None:
    """Find the statements that locked no row of the table into which both workers then insert.

    InnoDB then locks the gap, which any number of transactions can do, and which blocks inserts.
    """
    with_rows = {each.step for each in accesses if each.is_write or not each.found_no_row}
    found = [
        (empty[0], own[-1])
        for own in transactions
        if own[-1].command.name == "INSERT" and own[-1].completed.number >= victim.sent.number
        if (empty := [e for e in own[:-1] if _locks_gap(e, own[-1], with_rows)])
    ]
    for (first, insert), (second, other) in combinations(found, 2):
        if (insert is victim or other is victim) and _may_overlap(insert, other):
            return first, second
    return None


def _locks_gap(search: Exchange, insert: Exchange, with_rows: Container[int]) -> bool:
    statement = search.command.statement
    is_search = statement and statement.dialect == MYSQL and search.command.name != "INSERT"
    return bool(is_search) and search.sent.number not in with_rows and _may_overlap(search, insert)


def _competing_upgrades(
    transactions: Iterable[Sequence[Exchange]], victim: Exchange
) -> tuple[Upgrade, Upgrade] | None:
    """Find the victim's upgrade and its rival's."""
    for pair in combinations(filter(None, map(_upgrade, transactions)), 2):
        has_victim = any(each.write.sent.number == victim.sent.number for each in pair)
        if has_victim and _may_overlap(pair[0].read, pair[1].read):
            return pair
    return None


def _rival_for_row(transactions: Iterable[Sequence[Exchange]], victim: Exchange) -> Exchange | None:
    """Find a statement that waits for the victim's row, which neither has asked to lock before."""
    for own, other in permutations(transactions, 2):
        rival, row = other[-1], selected_values(victim.command)
        if (
            own[-1] is victim
            and rival.completed.number >= victim.sent.number
            and row.items() & selected_values(rival.command).items()
            and _may_overlap(victim, rival)
            and not any(_may_overlap(each, victim) for each in (*own[:-1], *other[:-1]))
        ):
            return rival
    return None


def _differ_in_order(transactions: Iterable[Sequence[Exchange]]) -> bool:
    """Whether one transaction asks last for a lock that another one has asked for earlier."""
    return any(
        any(is_same(each, own[-1]) for each in other[:-1])
        and not any(is_same(each, own[-1]) for each in own[:-1])
        for own, other in permutations(transactions, 2)
        for is_same in (_may_overlap, _have_same_text)
    )


def _have_same_text(first: Exchange, second: Exchange) -> bool:
    """This identifies the lock of a statement without a WHERE clause, such as a named lock."""
    return str(first.command) == str(second.command)


def _upgrade(statements: Sequence[Exchange]) -> Upgrade | None:
    *earlier, last = statements
    for each in earlier:
        assert each.command.statement
        is_shared = any(not lock.exclusive for lock in each.command.statement.access.locks)
        if is_shared and _may_overlap(each, last):
            return Upgrade(each, last)
    return None


def _may_overlap(first: Exchange, second: Exchange) -> bool:
    """Whether two statements share a table, and ask for no different values of one column."""
    assert first.command.statement and second.command.statement
    tables = first.command.statement.access.tables & second.command.statement.access.tables
    ours, theirs = selected_values(first.command), selected_values(second.command)
    return bool(tables) and all(
        theirs.get(column, value) == value for column, value in ours.items()
    )
