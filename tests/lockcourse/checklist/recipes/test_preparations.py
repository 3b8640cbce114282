"""What a fix needs before it can write: a folder, a database, or a promoted server."""

import re
from contextlib import ExitStack
from pathlib import Path

import pytest

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.view.lead import listings
from locklab.stores.mysql import installation
from locklab.stores.mysql.server import start_private_server
from tests.lockcourse.checklist.pull_requests.application import Application, on_each
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.recipes.snippets import snippet_replacing
from tests.lockcourse.checklist.views import result_view

NEW_FOLDER = """
config(['filesystems.default' => 'local']);
config(['filesystems.disks.local' => ['driver' => 'local', 'root' => getcwd() . '/files']]);
Storage::put('shop-6/feed.xml', 'old');
$folder = 'shop-7';
$path = Storage::path("$folder/feed.xml");
same(true, str_contains(thrown(fn () => WRITE)->getMessage(), 'No such file'));
PREPARE;
WRITE;
same('new', Storage::get("$folder/feed.xml"));
same(fileperms(Storage::path('shop-6')), fileperms(dirname($path)));

chmod(dirname($path), 0775);
PREPARE;
clearstatcache();
same(0775, fileperms(dirname($path)) & 0777);
"""


@pytest.mark.needs("current-php")
@pytest.mark.parametrize(
    ("recipe", "write"),
    [
        ("wrong_users_file", "replaceFile($path, 'new')"),
        ("shared_file_updates_lost", "updateFile($path, fn () => 'new')"),
        ("cache_stampede", "buildIfMissing($path, fn () => 'new')"),
    ],
)
def test_only_a_new_folder_gets_the_disks_permissions(
    tmp_path: Path, recipe: str, write: str
) -> None:
    view, part = next(
        (view, part)
        for view in map(result_view, paths(recipe))
        for part in listings(view)
        if "replaceFile(" in part["code"]["source"]
    )
    [prepare] = re.findall("`([^`]*makeDirectory[^`]*)`", " ".join(view["lead"]["steps"]))
    source = render(part["code_id"], "laravel", variant=part["variant"]).source
    script = NEW_FOLDER.replace("PREPARE", prepare).replace("WRITE", write)
    Application(tmp_path).run(source.removeprefix("<?php") + script, None)


NEW_DATABASE = """
Artisan::setArtisan(null); // Makes Artisan load the new command.
$admin = DB::connectUsing('admin', Arr::except(DB::getConfig(), 'name'));
$name = DB::getDatabaseName() . '_new';
config(['database.connections.' . DB::getDefaultConnection() . '.database' => $name]);
DB::purge();
same(true, str_contains(thrown(fn () => Artisan::call('migrate:locked'))->getMessage(), $name));
$admin->unprepared("CREATE DATABASE $name");
try {
    same([0, true], [Artisan::call('migrate:locked'), DB::table('migrations')->exists()]);
} finally {
    DB::purge();
    $admin->unprepared("DROP DATABASE $name");
}
"""


@on_each()
def test_a_locked_migration_needs_its_database(tmp_path: Path, database: str) -> None:
    command = snippet_replacing("locked_migration", "laravel", database)
    assert "create the database first" in command
    Application(tmp_path).run(command + NEW_DATABASE, database)


@pytest.mark.needs("mysql")
def test_the_application_can_write_after_the_promotion() -> None:
    answers = {"stack_framework": "laravel", "stack_database": "mysql"}
    fixes = catalogue().recipes["two_primaries"].fixes
    [source] = {fix.snippet_for(answers).source for fix in fixes}
    [promotion] = re.findall("SET GLOBAL .*", source)
    with ExitStack() as stack:
        server = start_private_server(installation.choose("MySQL"), "--skip-grant-tables")
        stack.callback(server.remove)
        admin = stack.enter_context(server.connect()).cursor()
        admin.execute("FLUSH PRIVILEGES")  # Turns the privilege checks on.
        admin.execute("CREATE USER shop@localhost")
        admin.execute("GRANT ALL ON shop.* TO shop@localhost")
        admin.execute(f"SET GLOBAL {source.splitlines()[-1]}")
        application = stack.enter_context(server.connect(user="shop")).cursor()
        with pytest.raises(Exception, match="1290"):
            application.execute("CREATE DATABASE shop")
        admin.execute(promotion)
        application.execute("CREATE DATABASE shop")
