"""The course's running example: initial data and invariants for a small shop.

A worker returns True, or a row count of 1, if it completed a purchase.

Readers change the amounts, so the invariants do not assume ours. The credit and the stock come from
the initial data, and the price and the quantity are what a worker deducts when it runs alone.
An invariant that cannot tell them is undecided. A violation that needs no concurrency may come from
another scenario than ours, so its message says what the invariant assumes.

Known gap: code that always deducts a wrong amount, or always charges the wrong customer, looks like
code with another price or customer.
"""

import contextlib
import functools
import re
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import pairwise

from locklab import stores
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.invariants.checks import Finding
from locklab.engine.invariants.vacuity import SET, Evidence, KeyScope
from locklab.engine.model.errors import CheckError, LabkitError
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition, written_keys
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.runtime.handles import Lab, Resource

CREDIT = 100
PRICE = 30

_Check = Callable[[Lab], Finding]
#: Reads each customer's credit. In a total, one customer's loss could hide another's gain.
_Credit = Callable[[Lab], Counter[object]]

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


def _assumes(assumption: str) -> Callable[[_Check], _Check]:
    """State the assumption in a violation, if the check also fails in a serial run."""

    def decorate(check: _Check) -> _Check:
        @functools.wraps(check)
        def explained(lab: Lab) -> Finding:
            finding = check(lab)
            if isinstance(finding, str) and _fails_serially(check, lab):
                return f"{finding} (the invariant assumes that {assumption})"
            return finding

        return explained

    return decorate


def _fails_serially(check: _Check, lab: Lab) -> bool:
    with contextlib.suppress(CheckError):  # An endless serial run must not hide the violation.
        return isinstance(check(lab.serial("".join(lab.outcome))), str)
    return False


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


def _redis_credit(initial: Lab) -> _Credit:
    """The customers are the keys that the setup made, such as `credit`, `credit:2`, `credit:B`."""
    names = sorted(initial.redis.keys("credit*"))
    keys = [key for key in names if re.fullmatch(r"credit(:\d+|:[A-Z])?", key)] or ["credit"]
    return lambda lab: Counter({key: int(lab.redis.get(key) or 0) for key in keys})


def _sql_credit(lab: Lab) -> Counter[object]:
    rows = lab.shared.db.execute("SELECT id, credit FROM customers ORDER BY id").rows
    return Counter({customer: credit or 0 for customer, credit in rows})


@_assumes("the key credit changes only by one deduction for each worker that returns True")
def credit_adds_up(lab: Lab) -> Finding:
    """Every purchase is deducted from the store credit."""
    return _missing_deduction(lab, _redis_credit(lab.serial("")))


@_assumes("the credit changes only by one deduction for each worker that returns True")
def sql_credit_adds_up(lab: Lab) -> Finding:
    """Every purchase is deducted from the store credit."""
    return _missing_deduction(lab, _sql_credit)


def _missing_deduction(lab: Lab, credit: _Credit) -> Finding:
    if doubt := _unclear_result(lab, credit) or _unclear_price(lab, credit):
        return doubt
    initial, left = credit(lab.serial("")), credit(lab)
    alone = [lab.serial(worker) for worker in _buyers(lab)]
    spending = sum((_price(run, credit) for run in alone), Counter[object]())
    payees = {customer for run in alone for customer in credit(run) - initial} - set(spending)
    for customer in [*initial, *spending]:
        had, spent = initial[customer], spending[customer]
        if customer not in payees and left[customer] != had - spent:
            return f"the customer spent {spent} of {had}, but {left[customer]} is left"
    return _nobody_can_buy(lab)


def _unclear_price(lab: Lab, credit: _Credit) -> Doubt | None:
    """A second, different deduction could be a fee or a bug."""
    for worker in _buyers(lab):
        states = [credit(state) for state in (lab.serial(""), *lab.serial(worker).history)]
        for customer in states[0]:
            balances = (state[customer] for state in states)
            deductions = [before - after for before, after in pairwise(balances) if after < before]
            if len(set(deductions)) > 1:
                return _undecided(
                    f"The shop cannot tell the price, because worker {worker} deducts "
                    f"{' and then '.join(map(str, deductions))}. Deduct the total in one step, or "
                    "write an invariant of your own."
                )
    return None


def _price(alone: Lab, credit: _Credit) -> Counter[object]:
    """Take the first deduction, or else our price, so that deducting twice or never is a bug."""
    initial = credit(alone.serial(""))
    deductions = (initial - left for left in map(credit, alone.history))
    return next(filter(None, deductions), Counter({next(iter(initial), None): PRICE}))


@_assumes("all requests pay for the same order")
def paid_once(lab: Lab) -> Finding:
    """A confirmed order is paid for exactly once."""
    return _applied_once(lab, -1, "the order costs {}, but the customer paid {}")


@_assumes("all requests are for the same payment")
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

    def applied(state: Lab) -> Counter[object]:
        return _sql_credit(state) - initial if sign > 0 else initial - _sql_credit(state)

    def amount(state: Lab) -> int:
        """Leave out the other side of a transfer. A change in the wrong direction is negative."""
        return applied(state).total() or sign * (_sql_credit(state).total() - initial.total())

    expected, actual = amount(single), amount(lab)
    is_confirmed = reply in lab.returned.values()
    if is_confirmed and expected <= 0:
        return f"a request returned {reply!r}, but changed the credit by {sign * expected}"
    if actual != expected and (is_confirmed or actual):
        return violation.format(expected, actual)
    if actual and all(applied(lab) != applied(lab.serial(other)) for other in lab.outcome):
        return "the requests changed the wrong customer's credit"
    return None


# -- Stock -----------------------------------------------------------------------------------------


def _stocks(lab: Lab) -> dict[object, int]:
    """The stock of each product, from the key `stock` or the table `products`."""
    # The reader may keep it elsewhere, and each driver has its own errors.
    with contextlib.suppress(Exception):
        if (stock := lab.redis.get("stock")) is not None:
            return {"stock": int(stock)}
    with contextlib.suppress(Exception):
        rows = lab.shared.db.execute("SELECT id, stock FROM products ORDER BY id").rows
        return {product: int(stock) for product, stock in rows}
    with contextlib.suppress(Exception):  # A single product needs no ID.
        [(stock,)] = lab.shared.db.execute("SELECT stock FROM products").rows
        return {"stock": int(stock)}
    return {}


@_assumes("each worker that returns True has bought from the initial stock")
def never_oversold(lab: Lab) -> Finding:
    """The last item is sold at most once."""
    if doubt := _unclear_result(lab, _stocks):
        return doubt
    initial, buyers = _stocks(lab.serial("")), _buyers(lab)
    orders = [_order(lab.serial(worker)) for worker in buyers]
    sales = sum(orders, Counter[object]())
    for product, sold in sales.items():
        if sold > initial[product]:
            items = "item" if sold == 1 else "items"
            return f"the shop sold {sold} {items} but had only {initial[product]} in stock"
    if len(buyers) <= 1:
        return _nobody_can_buy(lab)
    if not initial:
        return _undecided(
            "The shop cannot find the stock. In the setup, put it under the Redis key stock or in "
            "the table products(id, stock), or write an invariant of your own."
        )
    if not all(orders):
        return f"the shop confirmed {len(buyers)} purchases, but not all of them reduce the stock"
    for product, left in _stocks(lab).items():
        if (sold := sales[product]) and left > initial[product] - sold:
            return f"the shop sold {sold} of its {initial[product]} items, but still offers {left}"
    return None


def _order(alone: Lab) -> Counter[object]:
    """How many items of each product a worker takes when it runs alone."""
    initial, left = _stocks(alone.serial("")), _stocks(alone)
    taken = {product: stock - left.get(product, 0) for product, stock in initial.items()}
    return Counter({product: count for product, count in taken.items() if count > 0})


# -- Lock holders ----------------------------------------------------------------------------------


def _is_lock(key: str) -> bool:
    return "lock" in key.lower() or "mutex" in key.lower()


def _some_lock(_: KeyScope, evidence: Evidence) -> Iterator[Doubt]:
    if not any(map(_is_lock, evidence.keys[SET])):
        yield _undecided(
            'The shop saw no lock, because no worker set a key with "lock" or "mutex" in its name. '
            "Give the lock a name such as lock:import."
        )


def _acquired_locks(transition: Transition) -> list[str]:
    return [key for key in written_keys(transition) if _is_lock(key)]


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
        return _undecided(
            "The newest price is not saved, even if the workers run one at a time. Check that the "
            "later worker gets a higher fencing token. Timestamps can be equal, because the "
            "simulated clock stands still unless a worker sleeps, works or pauses."
        )
    return None


keeps_its_lock = Invariant(
    "A worker keeps its lock until it has finished", _watch_holders, needs=(_some_lock,)
)
#: Only readers' copies of chapter 04 up to 2.0.0 use this. It compares the order of the holders and
#: never their prices, so it cannot judge a worker that fetches one.
newest_price_stays = Invariant(
    "An old price never replaces a newer one", _watch_writers, _no_price_saved, start=("", "")
)


# -- Prices ----------------------------------------------------------------------------------------


def _product_price(contents: Contents) -> object:
    product = contents.get("db.products 1")
    row = product.table_row if product else None
    return dict(zip(row.columns, row.values, strict=True)).get("price") if row else None


def _watch_prices(
    _: Invariant, offered: tuple[str, ...], transition: Transition
) -> tuple[tuple[str, ...], str | None]:
    """The memory has the prices that the supplier has offered, oldest first."""
    for contents in transition.before, transition.after:
        if (offer := contents.get("supplier.price")) and offered[-1:] != (offer.text,):
            offered += (offer.text,)
    replaced, saved = str(_product_price(transition.before)), str(_product_price(transition.after))
    if {replaced, saved} <= {*offered} and saved not in offered[offered.index(replaced) :]:
        return offered, f"the old price {saved} replaced {replaced}"
    return offered, None


def _no_price_copied(lab: Lab) -> Finding:
    """Prices that the supplier never offered have no age to compare."""
    workers = "".join(lab.outcome)
    for run in lab.serial(workers), lab.serial(workers[::-1]):
        saved = run.shared.db.execute("SELECT price FROM products WHERE id = 1").value
        if str(saved) == run.shared.supplier.get("price"):
            return None
    return _undecided(
        "The shop cannot tell which price is newer, because product 1 does not get the supplier's "
        "latest price, even if the workers run one at a time. Save the fetched price unchanged."
    )


#: Compares product 1 in `lab.shared.db` with the key `price` in `lab.shared.supplier`.
price_never_goes_back = Invariant(
    "An old price never replaces a newer one", _watch_prices, _no_price_copied, start=()
)
