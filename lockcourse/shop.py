"""The course's running example: initial data and invariants for a small shop.

A worker returns True, or a row count of 1, if it completed a purchase.

Readers change the amounts, so the invariants do not assume ours. The credit and the stock come from
the initial data, and the price is what a worker deducts when it runs alone.

Known gap: code that always deducts a wrong amount looks like code with another price.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from locklab import stores
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.invariants.checks import Finding
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.transitions import Transition, written_keys
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.runtime.handles import Lab, Resource

CREDIT = 100
PRICE = 30

#: Chapter 02's compare-and-delete script.
RELEASE = """
-- release
if redis.call("GET", KEYS[1]) == ARGV[1] then
    return redis.call("DEL", KEYS[1])
end
return 0
"""


def store_credit(lab: Lab) -> None:
    """Give the customer 100 in store credit, under the Redis key `credit`."""
    lab.redis.set("credit", CREDIT)


def last_item(lab: Lab) -> None:
    """Put one item in stock, under the Redis key `stock`."""
    lab.redis.set("stock", 1)


def postgres_or_sqlite() -> Callable[..., Resource]:
    """Return `postgres`, or print a note and return `sqlite` if PostgreSQL cannot start."""
    try:
        stores.postgres("CREATE TABLE probe (id INT)").store().close()
    except LabkitError as error:
        print(
            f"{error}\n\nThe examples below use SQLite where they can. Its transactions differ: "
            "they lock the whole database,\nso they can hide a race that MySQL and PostgreSQL "
            "have. SQLite also has no FOR UPDATE."
        )
        return stores.sqlite
    return stores.postgres


# -- Purchases -------------------------------------------------------------------------------------


def purchases(lab: Lab) -> int:
    """Count the workers that reported a completed purchase."""
    return len(_buyers(lab))


def _buyers(lab: Lab) -> list[str]:
    return [worker for worker, result in lab.returned.items() if result == 1]


def _undecided(message: str) -> Doubt:
    return Doubt(Reason.CUSTOM_NEED, {"message": message})


def _unclear_result(lab: Lab, read: Callable[[Lab], object]) -> Doubt | None:
    """Purchases cannot be counted if a worker changes the data without saying yes or no."""
    for worker in lab.outcome:
        alone = lab.serial(worker)
        if alone.returned.get(worker) not in (0, 1) and read(alone) != read(lab.serial("")):
            outcome = alone.outcome[worker]
            return _undecided(
                f"The shop cannot count the purchases, because worker {worker} made one and then "
                f"{outcome} {outcome.reason or repr(alone.returned.get(worker))}. Return True, or "
                "a row count of 1, after a purchase, and False otherwise."
            )
    return None


def _nobody_can_buy(lab: Lab) -> Doubt | None:
    if purchases(lab) or any(purchases(lab.serial(worker)) for worker in lab.outcome):
        return None
    return _undecided(
        "Nobody can buy: no worker returns True, even when it runs alone. A shop that sells "
        "nothing cannot break the invariant, so check the conditions and the initial data."
    )


# -- Credit ----------------------------------------------------------------------------------------


def _redis_credit(lab: Lab) -> int:
    return int(str(lab.redis.get("credit") or 0))


def _sql_credit(lab: Lab) -> Any:
    return lab.shared.db.execute("SELECT credit FROM customers WHERE id = 1").value


def credit_adds_up(lab: Lab) -> Finding:
    """Every purchase is deducted from the store credit."""
    return _missing_deduction(lab, _redis_credit)


def sql_credit_adds_up(lab: Lab) -> Finding:
    """Every purchase is deducted from the store credit."""
    return _missing_deduction(lab, _sql_credit)


def _missing_deduction(lab: Lab, credit: Callable[[Lab], int]) -> Finding:
    if doubt := _unclear_result(lab, credit):
        return doubt
    initial, left = credit(lab.serial("")), credit(lab)
    spent = sum(_price(lab.serial(worker), credit) for worker in _buyers(lab))
    if left != initial - spent:
        return f"the customer spent {spent} of {initial}, but {left} is left"
    return _nobody_can_buy(lab)


def _price(alone: Lab, credit: Callable[[Lab], int]) -> int:
    """Take the first deduction, or else our price, so that deducting twice or never is a bug."""
    initial = credit(alone.serial(""))
    return next((initial - left for left in map(credit, alone.history) if left < initial), PRICE)


def paid_once(lab: Lab) -> Finding:
    """A confirmed order is paid for exactly once."""
    return _applied_once(lab, -1, "the order costs {}, but the customer paid {}")


def credited_once(lab: Lab) -> Finding:
    """A confirmed credit is added exactly once."""
    return _applied_once(lab, 1, "the customer is owed {}, but received {} in credit")


def _applied_once(lab: Lab, sign: int, violation: str) -> Finding:
    """Compare repeated requests with a single one, whose reply is taken as the confirmation."""
    worker = min(lab.outcome)
    single, initial = lab.serial(worker), _sql_credit(lab.serial(""))
    if worker not in single.returned:
        return _undecided(f"Even a single request {single.outcome[worker]} instead of returning.")
    reply = single.returned[worker]
    expected, actual = (sign * (_sql_credit(state) - initial) for state in (single, lab))
    is_confirmed = reply in lab.returned.values()
    if is_confirmed and expected <= 0:
        return f"a request returned {reply!r}, but changed the credit by {sign * expected}"
    if actual != expected and (is_confirmed or actual):
        return violation.format(expected, actual)
    return None


# -- Stock -----------------------------------------------------------------------------------------


def _stocks(lab: Lab) -> list[int]:
    """The stock of each product, from the key `stock` or the table `products`."""
    try:
        if (stock := lab.redis.get("stock")) is not None:
            return [int(stock)]
        rows = lab.shared.db.execute("SELECT stock FROM products ORDER BY id").rows
        return [int(stock) for (stock,) in rows]
    except Exception:  # The reader keeps it elsewhere, and each driver has its own errors.
        return []


def never_oversold(lab: Lab) -> Finding:
    """The last item is sold at most once."""
    if doubt := _unclear_result(lab, _stocks):
        return doubt
    sold = purchases(lab)
    if sold <= 1:
        return _nobody_can_buy(lab)
    states = lab.serial(""), lab.serial(_buyers(lab)[0]), lab
    products = zip(*map(_stocks, states), strict=False)
    bought = ((initial, left) for initial, after_one, left in products if after_one != initial)
    initial, left = next(bought, (1, 0))
    if sold > initial:
        return f"the shop sold {sold} items but had only {initial} in stock"
    if left > initial - sold:
        return f"the shop sold {sold} of its {initial} items, but still offers {left}"
    return None


# -- Lock holders ----------------------------------------------------------------------------------


def _acquired_locks(transition: Transition) -> list[str]:
    return [key for key in written_keys(transition) if "lock" in key]


def _watch_holders(
    _: Invariant, held: frozenset[tuple[str, str]], transition: Transition
) -> tuple[frozenset[tuple[str, str]], str | None]:
    """The memory has each lock and its holder, for as long as that worker is running."""
    actor, acquired = transition.move.worker or "", _acquired_locks(transition)
    lost = {(key, holder) for key, holder in held if key in acquired or key not in transition.after}
    for key, holder in sorted(lost):
        if holder != actor:
            return held, f"{holder} lost {key} before it had finished"
    ended = {turn.worker for turn in transition.turns if turn.ended}
    held = (held - lost) | {(key, actor) for key in acquired}
    return frozenset((key, holder) for key, holder in held if holder not in ended), None


def _watch_writers(
    _: Invariant, memory: tuple[str, str], transition: Transition
) -> tuple[tuple[str, str], str | None]:
    """The memory has the workers in the order in which they began, and the last one to write."""
    (order, writer), actor = memory, transition.move.worker or ""
    if actor not in order or _acquired_locks(transition):
        order = order.replace(actor, "") + actor
    if not any(entry.row for entry in transition.changes[1].values()):
        return (order, writer), None
    if order.index(actor) < order.index(writer):
        return memory, f"{actor}'s old price replaced {writer}'s newer one"
    return (order, actor), None


def _no_price_saved(lab: Lab) -> Finding:
    def products(workers: str) -> object:
        return lab.serial(workers).shared.db.execute("SELECT * FROM products ORDER BY id").rows

    workers = "".join(lab.outcome)
    if products(workers) == products(workers[:-1]):
        return _undecided("The newest price is not saved, even if the workers run one at a time.")
    return None


keeps_its_lock = Invariant("A worker keeps its lock until it has finished", _watch_holders)
newest_price_stays = Invariant(
    "An old price never replaces a newer one", _watch_writers, _no_price_saved, start=("", "")
)
