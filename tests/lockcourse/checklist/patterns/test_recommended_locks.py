"""Every recommended Redis lock passes the command that the checklist prints."""

import re
import shlex
import textwrap

import pytest

from lockcourse.checklist.code.folders import base_language, code_ids, languages
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.catalogue import WORKERS, lock_calls
from tests.lockcourse.checklist.pull_requests.application import Application, needs
from tests.lockcourse.checklist.recipes.snippets import lock_inside_a_task

LOCKS = [name for name in code_ids() if "correct-lock" in load_text(name).verify.options]
STORES = {"CACHE_STORE": "redis", "QUEUE_CONNECTION": "redis"}
STUB = "--http API_URL=reply.json"
#: The Django code of the locks that have it in a recipe, instead of a listing.
DJANGO_SNIPPETS = {
    fix.code: snippet
    for recipe in catalogue().recipes.values()
    for fix in recipe.fixes
    for snippet in fix.snippets
    if "correct-lock" in snippet.command and snippet.syntax == "python"
}


@pytest.fixture
def shop(tmp_path):
    """The example application, and a reply for the stub."""
    application = Application(tmp_path, "cache-stampede")
    (application.folder / "reply.json").write_text('{"access_token": "new", "expires_in": 3600}')
    return application


def script(source, stack, call):
    prelude, work = WORKERS["prelude"][stack], WORKERS["work"][base_language(stack)]
    parts = (source, prelude) if base_language(stack) == "php" else (prelude, source)
    return "\n".join([*parts, work, call])


def verify(shop, text, command, *options):
    """Run the printed command, with the stub that its text offers."""
    assert STUB in text
    return explore_with_stub(shop, command, *options)


def explore_with_stub(shop, command, *options):
    printed = shlex.split(f"{command} {STUB}")
    arguments = [word.replace("python ", "/usr/bin/python3 ") for word in (*printed[2:], *options)]
    # The scheduler must start our wrapper, because the binary cannot find its libraries.
    search = shop.explore(*arguments, database=None, env=STORES | {"PHP_BINARY": "php"})
    assert "can keep every worker out" not in search.report, search.report
    return search


def verify_listing(shop, pattern, variant, stack, edit=str):
    language = base_language(stack)
    suffix = {"php": "php", "python": "py"}[language]
    call, data = lock_calls(pattern, variant, stack)
    source = edit(render(pattern, stack, variant=variant).source)
    for name, lines in ("worker", call), ("setup", data):
        if lines:
            program = script(source, stack, lines)
            (shop.folder / f"{name}.{suffix}").write_text(program)
    setup = ["--setup", f"{language} setup.{suffix}"] if data else []
    printed = load_text(pattern).verify
    return verify(shop, printed.text, printed.command(language), *setup)


def verify_django_snippet(shop, snippet):
    call = "build_report = fetch\nreport = sales_report()\nprint('labkit: returned', report)"
    (shop.folder / "worker.py").write_text(script(snippet.source, "django", call))
    # Even without a pause, the waiting worker's attempts take a minute or two.
    return verify(shop, snippet.verify, snippet.command, "--pauses", "0")


def marks(stack, variant="", preferred="php"):
    """`--full` runs a lock's command on one variant in plain PHP, which starts fastest.

    test_scenarios.py sweeps each variant in each language.
    """
    django = "django" if base_language(stack) == "python" else None
    return [needs(django), pytest.mark.stack(variant, stack, preferred=stack == preferred)]


@pytest.mark.parametrize(
    ("pattern", "variant", "stack"),
    [
        pytest.param(name, variant, stack, marks=marks(stack, variant))
        for name in LOCKS
        for variant in load_text(name).variants
        for stack in [*languages(name), *(["django"] if name in DJANGO_SNIPPETS else [])]
    ],
)
def test_a_listing_holds(shop, pattern, variant, stack):
    if stack in languages(pattern):
        search = verify_listing(shop, pattern, variant, stack)
    else:
        search = verify_django_snippet(shop, DJANGO_SNIPPETS[pattern])
    search.expect("holds", "API_URL/")


def checked_source(snippet):
    return snippet.source.partition("// Anywhere else")[0]


def laravel_snippets():
    """The snippets with a lock, leaving out those that differ from another only in comments."""
    runs = {
        (snippet.command, re.sub(r"// .*|\s", "", checked_source(snippet))): pytest.param(
            snippet, id=f"{recipe.id}-{n}"
        )
        for recipe in catalogue().recipes.values()
        for n, fix in enumerate(recipe.fixes)
        for snippet in fix.snippets
        if "correct-lock" in snippet.command and snippet not in DJANGO_SNIPPETS.values()
    }
    return list(runs.values())


@needs()
@pytest.mark.parametrize("snippet", laravel_snippets())
def test_a_snippet_holds(shop, snippet):
    template = WORKERS["console"]["schedule" if "schedule:run" in snippet.command else "job"]
    # A closure has the same lock as a command, for which every run would start Laravel twice.
    closure = r"Schedule::call(fn () => Artisan::call(\1))->name(\1)"
    source = re.sub(r"Schedule::command\(('.*?')\)", closure, checked_source(snippet))
    console = template.replace("SNIPPET", source)
    (shop.folder / "routes/console.php").write_text(console)
    verify(shop, snippet.verify, snippet.command).expect("holds", "API_URL/")


@needs()
@pytest.mark.parametrize(
    ("lock", "verdict"),
    [
        ("->onOneServer()", "holds"),
        ("->withoutOverlapping()", "violated"),
        pytest.param(
            "->onOneServer()->withoutOverlapping()", "violated", marks=pytest.mark.upstream_bug
        ),
    ],
)
def test_a_scheduled_task_passes_only_on_one_server(shop, lock, verdict):
    [snippet] = catalogue().recipes["cron_on_every_server"].fixes[0].snippets
    [marker] = (code for code in snippet.verify.split("`") if "labkit: effect" in code)
    source = snippet.source.replace("->onOneServer()", lock + marker)
    console = WORKERS["console"]["schedule"].replace("SNIPPET", source)
    (shop.folder / "routes/console.php").write_text(console)
    verify(shop, snippet.verify, snippet.command, "--first").expect(verdict)


@needs()
def test_a_task_on_one_server_passes_with_a_lock_inside_it(shop):
    [snippet] = catalogue().recipes["cron_on_every_server"].fixes[0].snippets
    task = rf"""$work = fn () => print("\nlabkit: effect run\n");
        Schedule::call(function ($seconds = 7200) use ($work) {{ {lock_inside_a_task()} }})
            ->name('report')->hourly()->onOneServer();"""
    console = WORKERS["console"]["schedule"].replace("SNIPPET", task)
    (shop.folder / "routes/console.php").write_text(console)
    shop.explore(*shlex.split(snippet.command)[2:], database=None, env=STORES).expect("holds")


def filled_in(recipe, syntax, comment, work):
    """Return the recipe's first snippet that has this comment, with the work in its place."""
    snippets = (each for fix in catalogue().recipes[recipe].fixes for each in fix.snippets)
    source = next(s.source for s in snippets if s.syntax == syntax and comment in s.source)
    return source.replace(comment, work)


def verify_call(shop, stack, call, *options):
    """Check code that is shown without a command."""
    language = base_language(stack)
    (shop.folder / "worker").write_text(script("<?php" if language == "php" else "", stack, call))
    command = f"locklab explore '{language} worker' --check correct-lock"
    return explore_with_stub(shop, command, *options)


@pytest.mark.parametrize(
    "stack",
    [pytest.param(one, marks=marks(one, preferred="laravel")) for one in ("laravel", "python")],
)
def test_the_corrected_release_holds(shop, stack):
    if stack == "python":
        body = filled_in("lock_has_no_effect", "python", "# Do your work here.", "work.build()")
        call = f"def sync(pk):\n{textwrap.indent(body, '    ')}\nsync(1)"
    else:
        body = filled_in("lock_has_no_effect", "php", "// Do your work here.", "$work->build();")
        call = rf"use Illuminate\Support\Facades\{{Cache, Log}}; $id = 1; {body}"
    verify_call(shop, stack, call).expect("holds", "API_URL/")


@needs()
def test_the_accepted_risk_does_not_hide_a_missing_second_check(shop):
    def edit(source):
        return source.replace("if (!$isFresh)", "if (true)")

    search = verify_listing(shop, "single_flight/serve_stale", "", "php", edit)
    search.expect("violated", "did the work again")
