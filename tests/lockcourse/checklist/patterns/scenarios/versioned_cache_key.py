"""A fills the cache while B renames the article. Z reads it afterwards."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO articles (id, title) VALUES (1, 'Old title')")


def render(worker, article_id):
    return worker.sql(f"SELECT title FROM articles WHERE id = {article_id}")[0][0]


def with_version(worker):
    if worker.name == "B":
        return worker.call("rename_article", worker.db, 1, "New title")
    redis = [] if worker.lab.language == "django" else [worker.redis]  # Django has its own cache.
    return worker.call("article_page", worker.db, *redis, 1, partial(render, worker))


def with_deletion(worker):
    worker.lab.state["reader"] = with_deletion
    if worker.name == "B":
        worker.sql("UPDATE articles SET title = 'New title' WHERE id = 1")
        worker.redis.delete("article:1")
        return None
    if (page := worker.redis.get("article:1")) is None:
        page = render(worker, 1)
        worker.redis.set("article:1", page, ex=3600)
    return page


def read_later(worker):
    return worker.lab.state.get("reader", with_version)(worker)


def check(lab):
    assert lab.results["Z"] == "New title", "A later request still gets the old title."
    return "A later request gets the new title."


CASES = [
    Case(
        "slow reader",
        with_version,
        check,
        setup=setup,
        naive=with_deletion,
        finish=read_later,
        timeline_steps=3,
    )
]
FALSE_IS_VALID = ["article_page"]  # A framework can cache false. The other listings store strings.
MUTANTS = [
    Mutant("python", ":{version}", ""),
    Mutant("php", ":$version", ""),
    Mutant("laravel", ":$version", ""),
    Mutant("django", ', "cache_version"}', "}"),
]
