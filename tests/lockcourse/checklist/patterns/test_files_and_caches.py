"""Inputs that the file and cache patterns must handle without corrupting data."""

import pytest

from lockcourse.checklist.code.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.catalogue import stack_parameters
from tests.lockcourse.checklist.patterns.harness.lab import Lab


def run(pattern, work, language, database):
    with Lab(pattern, Case("steps", work, lambda lab: "", workers="A"), language, database) as lab:
        lab.run()


@pytest.mark.parametrize("language, database", stack_parameters("atomic_rename"))
@pytest.mark.parametrize("pattern", ["atomic_rename", "locked_file_update"])
def test_write_through_a_symbolic_link_reaches_its_target(pattern, language, database):
    def work(worker):
        target, link = worker.lab.folder / "shared", worker.lab.folder / "release"
        target.write_text("old", encoding="utf-8")
        link.symlink_to(target)
        if pattern == "atomic_rename":
            worker.call("replace_file", str(link), "new")
        else:
            worker.call("update_file", str(link), lambda text: "new")
            assert target.with_suffix(".lock").exists()
        assert target.read_text(encoding="utf-8") == "new"

    run(pattern, work, language, database)


@pytest.mark.needs("current-php", "redis")
@pytest.mark.parametrize("pattern", ["single_flight", "versioned_cache_key"])
@pytest.mark.parametrize("value", [None, [1]])
def test_php_does_not_cache_null_or_an_array_as_text(pattern, value):
    def work(worker):
        call = ["get_or_compute", worker.redis, "page"]
        if pattern == "versioned_cache_key":
            worker.sql("INSERT INTO articles (id, title) VALUES (1, 'News')")
            call = ["article_page", worker.db, worker.redis, 1]
        with pytest.raises(CodeError, match="TypeError"):
            worker.call(*call, lambda *arguments: value)
        assert worker.lab.redis.keys() == []

    run(pattern, work, "php", "sqlite")
