"""Run the Laravel forms that first screens name in words, against a competing process."""

import json
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from locklab.servers import running
from tests.lockcourse.checklist.pull_requests.application import Application, needs, on_each
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.recipes.snippets import snippet_replacing
from tests.lockcourse.checklist.views import result_view

REPLACED = ("partial_update/json_key", "partial_update/changed_columns")
CASES = f"require '{Path(__file__).with_name('laravel_advice.php')}';"


def advice(recipe, database):
    """Yield the advice and code of each result that is not a pull request."""
    for answers in paths(recipe):
        view = result_view(answers | {"stack_database": database})
        if not view["pull_request"]:
            yield from (view["lead"]["summary"], *view["lead"]["steps"], *view["notes"])
            yield from (part["equivalent"] for part in view["parts"])
            yield from (block["source"] for block in view["lead"]["code"])


@pytest.mark.slow
@needs("redis")
@on_each(differs_on=["mariadb", "postgresql"])
def test_each_form_does_what_its_recipes_promise(database, tmp_path):
    snippets = {listing: snippet_replacing(listing, "laravel", database) for listing in REPLACED}
    with running("started") as redis:
        url = urlsplit(redis.url)
        address = json.dumps({"host": url.hostname or url.path, "port": url.port or 0})
        env = {"CACHE_STORE": "redis", "REDIS_ADDRESS": address, "SNIPPETS": json.dumps(snippets)}
        cases = Application(tmp_path).run(CASES, database, env)
    assert cases
    for form, recipes in (pair for case in cases for pair in case.items()):
        for recipe in recipes.split():
            assert any(form in text for text in advice(recipe, database)), f"{recipe} lacks {form}"


@pytest.mark.upstream_bug
@on_each(differs_on=["mariadb", "postgresql"])
def test_a_json_path_mishandles_floats_and_arrays_on_some_databases(database, tmp_path):
    script = r"""
        Schema::create('items', fn ($table) => $table->json('settings'));
        DB::table('items')->insert(['settings' => '{}']);
        $set = fn ($value) => DB::table('items')->update(['settings->theme' => $value]);
        $set(1.5);
        $float = json_decode(DB::table('items')->value('settings'))->theme;
        $refused = thrown(fn () => $set(['a'])) instanceof Illuminate\Database\QueryException;
        echo json_encode([$float, $refused]);
    """
    expected = {"mysql": ["1.5", False], "mariadb": ["1.5", True], "postgresql": [1.5, False]}
    assert Application(tmp_path).run(script, database) == expected[database]
