"""A clean-up deletes an image while a post starts to use it."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant, Retry


def asset_id_of(request):
    return [int(request.to.removeprefix("assets/"))]


CALLBACK_ARGUMENTS = asset_id_of


def setup(lab):
    lab.sql("INSERT INTO assets (id) VALUES (1)")


def delete_file(worker, asset_id):
    worker.effect("Delete the file")
    return True


def use_or_delete(worker):
    if worker.name == "A":
        return "in use" if worker.call("use_asset", worker.db, 1, "post:7") else "rejected"
    worker.call("retire_asset", worker.db, 1)
    worker.call("purge_assets", worker.db, partial(delete_file, worker))
    return "finished"


def use_in_a_transaction_or_delete(worker):
    if worker.name == "A":
        return worker.transaction(lambda: use_or_delete(worker))
    return use_or_delete(worker)


def check_then_act(worker):
    if worker.name == "A":
        if not worker.step("Does the file exist?", lambda: not worker.lab.effects):
            return "rejected"
        worker.sql("INSERT INTO asset_uses VALUES (1, 'post:7')")
        return "in use"
    if not worker.sql("SELECT 1 FROM asset_uses WHERE asset_id = 1"):
        worker.effect("Delete the file")
    return "finished"


def check(lab):
    if lab.results["A"] == "in use":
        assert not lab.effects, "The file was deleted although a post uses it."
        return "The file is kept, because a post uses it."
    assert lab.effects, "The unused file was never deleted."
    return "The file is deleted, and the new use is rejected."


def use_and_release_or_delete(worker):
    result = use_or_delete(worker)
    if worker.name == "A":
        worker.call("release_asset", worker.db, 1, "post:7")
    return result


def purge(worker):
    worker.call("purge_assets", worker.db, partial(delete_file, worker))


def check_deleted(lab):
    assert lab.effects, "The unused file was never deleted."
    return "A later clean-up deletes the file."


CASES = [
    Case(
        "use_or_delete",
        use_or_delete,
        check,
        setup,
        naive=check_then_act,
        timeline_steps=2,
        constants={"GRACE_SECONDS": 0},
    ),
    Case(
        "in_a_transaction",
        use_in_a_transaction_or_delete,
        check,
        setup,
        constants={"GRACE_SECONDS": 0},
    ),
    Case(
        "released",
        use_and_release_or_delete,
        check_deleted,
        setup,
        finish=purge,
        constants={"GRACE_SECONDS": 0},
    ),
]
MUTANTS = [Mutant(language, " FOR UPDATE", "", "postgresql") for language in ("python", "php")]
MUTANTS.append(Mutant("laravel", "->lockForUpdate()", "", "postgresql"))


def elapse(lab, seconds):
    if lab.language != "laravel":  # The others use the database's clock.
        lab.sql(f"UPDATE assets SET delete_after = delete_after - {seconds}")


RETRIES = [
    Retry(
        setup=setup,
        start=lambda worker, work: worker.call("retire_asset", worker.db, 1),
        resume=lambda worker, work: worker.call("purge_assets", worker.db, work),
        is_kept=lambda worker: bool(worker.sql("SELECT 1 FROM assets WHERE status = 'failed'")),
        run_again=lambda worker: worker.sql("UPDATE assets SET status = 'retired'"),
        outlasts_hours=23,
        elapse=elapse,
    )
]
