"""The application still uses what a fix replaced: a loaded model, a total, a limit or a lookup."""

import re

import pytest

from lockcourse.checklist.code.folders import LANGUAGES
from lockcourse.checklist.view.result import pattern_view
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule, sweep
from tests.lockcourse.checklist.recipes.stacks import on_one_of
from tests.lockcourse.checklist.recipes.test_checkouts import view_of

pytestmark = pytest.mark.slow

COUNTER = "atomic_increment/existing_row"
ORMS = ["laravel", "django"]
SERVERS = ["mysql", "postgresql"]
OVERLAPS = ["switch", "alternate"]
#: The harness allows a listing to write only inside a transaction, but this is the reader's code.
ALLOW_WRITES = "(fn () => $this->beforeExecutingCallbacks = [])->call(app('db')->connection());"


def alone(steps, variant=""):
    return Case("caller", steps, lambda lab: "", workers="A", variant=variant)


def step_with(words, view):
    [step] = [step for step in view["lead"]["steps"] if words in step]
    return step


RELOADING_CALLER = {
    "laravel": r"""<?php
function readAfter(callable $change): array
{{
    $model = Models\{model}::findOrFail(1);
    $change();
    return [$model->{column}, $model->{reload}->{column}];
}}""",
    "django": """
from .models import {model}

def read_after(change):
    model = {model}.objects.get(pk=1)
    change()
    stale = model.{column}
    model.{reload}
    return [stale, model.{column}]
""",
}
#: For each listing: a row, a call, and the attribute that it changes, with its old and new values.
CHANGES = {
    "state_transition": (
        "deposits (id, account_id, cents, status) VALUES (1, 1, 5, 'pending')",
        ("mark_paid", 1, lambda: True),
        ("Deposit", "status", "pending", "paid"),
    ),
    "state_transition/forward_only": (
        "orders (id, status) VALUES (1, 'new')",
        ("advance_status", 1, "paid"),
        ("Order", "status", "new", "paid"),
    ),
    "conditional_update": (
        "products (id, stock) VALUES (1, 5)",
        ("take_stock", 1, 2),
        ("Product", "stock", 5, 3),
    ),
}


@pytest.mark.parametrize("pattern", CHANGES)
@on(ORMS, ["mysql"])
def test_the_first_screen_says_how_to_reload_a_stale_model(framework, database, pattern):
    row, (function, *arguments), (model, column, *values) = CHANGES[pattern]
    view = pattern_view(pattern, {"stack_framework": framework, "stack_database": database})
    screen = " ".join([view["caption"], *view["steps"]])
    reload = re.search(r"loaded earlier keeps [^.]*`(refresh\w*\(\))`", screen)[1]
    caller = RELOADING_CALLER[framework].format(model=model, column=column, reload=reload)

    def steps(worker):
        if model == "Deposit":
            worker.lab.sql("INSERT INTO accounts (id, balance) VALUES (1, 0)")
        worker.lab.sql(f"INSERT INTO {row}")
        return worker.call("read_after", lambda: worker.call(function, worker.db, *arguments))

    with Lab(pattern, alone(steps), framework, database) as lab:
        lab.sources.append(caller)
        lab.run()
        assert lab.results["A"] == values


@on_one_of()
def test_each_request_gets_its_own_total(framework, database):
    view = view_of("counter_loses_increments", framework, database, rule="none", storage="column")
    is_returned = "returns" in step_with("the new total", view)

    def add(worker):
        return worker.call("add_views", worker.db, 1, 10)

    def read(worker):
        return worker.sql("SELECT views FROM posts")[0][0]

    def add_then_read(worker):
        add(worker)
        return read(worker)

    def advised(worker):
        return add(worker) if is_returned else worker.transaction(lambda: add_then_read(worker))

    def after_a_snapshot(worker):
        def work():
            read(worker)
            return add(worker)

        return worker.transaction(work)

    def setup(lab):
        lab.sql("INSERT INTO posts (id, views) VALUES (1, 0)")

    def check(lab):
        assert sorted(lab.results.values()) == [10, 20]

    case = Case("total", advised, check, setup, symmetric=True)
    with Lab(COUNTER, case, framework, database) as lab:
        sweep(lab, advised, OVERLAPS)
        if is_returned and database in SERVERS:
            sweep(lab, after_a_snapshot, OVERLAPS)
        with pytest.raises(Violation):
            sweep(lab, add_then_read, OVERLAPS)


@on(["laravel", "php", "python"], SERVERS)
def test_a_null_counter_starts_at_zero(framework, database):
    def steps(worker):
        worker.lab.sql("INSERT INTO posts (id, views) VALUES (1, NULL)")
        for delta in (10, 0, -3):
            worker.call("add_views", worker.db, 1, delta)

    with Lab(COUNTER, alone(steps), framework, database, (" NOT NULL DEFAULT 0", "")) as lab:
        lab.run()
        assert lab.value("SELECT views FROM posts") == 7


def test_django_refuses_a_null_counter_as_python_does():
    def steps(worker):
        worker.lab.sql("INSERT INTO posts (id, views) VALUES (1, NULL)")
        with pytest.raises(CodeError, match="has no counter"):
            worker.call("add_views", worker.db, 1, 1)

    with Lab(COUNTER, alone(steps), "django", "sqlite", ("default=0", "null=True")) as lab:
        lab.run()


@on(LANGUAGES)
def test_a_coupon_obeys_the_limit_that_the_application_stores(framework, database):
    choices = {"limits": "total", "moment": "before_payment"}
    listing = view_of("coupon_limit_exceeded", framework, database, **choices)["parts"][0]

    def steps(worker):
        def use(coupon, amount):
            return worker.call("use_coupon", worker.db, coupon, amount)

        worker.lab.sql("INSERT INTO coupons (id, used, max_uses) VALUES (1, 0, 100), (2, 0, NULL)")
        assert [use(1, 60), use(1, 60), use(1, 40), use(1, 1)] == [True, False, True, False]
        worker.lab.sql("UPDATE coupons SET max_uses = 101 WHERE id = 1")
        assert [use(1, 1), use(2, 500), use(3, 1)] == [True, True, False]
        for amount in (0, -1, 1.5):
            with pytest.raises(CodeError, match="positive whole number"):
                use(2, amount)

    with Lab(listing["code_id"], alone(steps, listing["variant"]), framework, database) as lab:
        lab.run()
        assert lab.sql("SELECT used FROM coupons ORDER BY id") == [(101,), (500,)]


IMPORT = r"""<?php
class Item extends \Illuminate\Database\Eloquent\Model
{
    use \Illuminate\Database\Eloquent\SoftDeletes;

    protected $table = 'products';
    protected $fillable = ['sku', 'name'];
}

function importItem(string $sku): bool
{
    ALLOW_WRITES
    $item = Item::withTrashed()->updateOrCreate(['sku' => $sku], ['name' => 'a']);
    return $item->wasRecentlyCreated;
}""".replace("ALLOW_WRITES", ALLOW_WRITES)


@on(["laravel"], SERVERS)
def test_an_import_can_keep_its_models(framework, database):
    view = view_of("import_duplicates", framework, database, identity="update", old_rows="none")
    for condition in ("outside any transaction", "`$fillable`", "`withTrashed()`"):
        assert condition in step_with("`updateOrCreate()`", view)

    def setup(lab):
        lab.sql("INSERT INTO products (sku, name, deleted_at) VALUES ('old', 'a', '2020-01-01')")

    def import_items(worker):
        return [sku for sku in ("new", "old") if worker.call("import_item", sku)]

    def check(lab):
        assert sorted(lab.results.values()) == [[], ["new"]]
        assert lab.sql("SELECT sku FROM products WHERE updated_at IS NULL") == [("old",)]

    dates = "".join(f"{name}_at TIMESTAMP NULL, " for name in ("created", "updated", "deleted"))
    edit = "name VARCHAR", dates + "name VARCHAR"
    case = Case("import", import_items, check, setup, symmetric=True)
    with Lab("unique_constraint/upsert", case, framework, database, edit) as lab:
        lab.sources.append(IMPORT)
        sweep(lab, import_items, OVERLAPS)
        if database == "mysql":
            with pytest.raises(CodeError, match="UniqueConstraintViolation"):
                lab.run(lab.in_callers_transaction, Schedule("AB", 2))


LOOKUPS = {
    "laravel": r"""<?php
use App\Models\User;

function lookUp(string $method): int
{
    ALLOW_WRITES
    $key = ['email' => 'a'];
    return User::unguarded(fn () => User::where($key)->first() ?? User::$method($key))->id;
}""".replace("ALLOW_WRITES", ALLOW_WRITES),
    "django": """
from .models import User

def look_up(method):
    if not User.objects.filter(email="a").first():
        getattr(User.objects, method)(email="a")
""",
}


@on(ORMS, SERVERS)
def test_a_handwritten_lookup_must_change_once_the_index_exists(framework, database):
    view = view_of("duplicates_already_exist", framework, database, old_rows="merge")
    method = re.search(r"`create\(\)` with `(\w+)", step_with("`first()`", view))[1]

    def check(lab):
        assert lab.value("SELECT COUNT(*) FROM users") == 1

    case = Case("lookup", lambda worker: worker.call("look_up", method), check, symmetric=True)
    with Lab("unique_constraint", case, framework, database) as lab:
        lab.sources.append(LOOKUPS[framework])
        sweep(lab, case.worker, OVERLAPS)
        with pytest.raises(CodeError, match="UniqueConstraintViolation|IntegrityError"):
            sweep(lab, lambda worker: worker.call("look_up", "create"), OVERLAPS)
