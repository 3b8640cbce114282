"""Python in the web worker gives the same results as with the real greenlet, lupa and hiredis."""

import gzip
import re

import pytest

from lockcourse.publish.browser import cells
from lockcourse.publish.browser.build import build
from lockcourse.publish.browser.runnable import obstacle
from tests.browser import website
from tests.lockcourse.publish.browser.notebook_cells import (
    code_cells,
    needs_a_server,
)

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.needs("node")]

NEW_SESSION = """async () => {
    const { Session } = await import("./run/session.js");
    window.reports = [];
    window.session = new Session({ onProgress: (report) => reports.push(report) });
}"""
#: Playwright has no timeout for a script, so a run that hangs is stopped after ten minutes.
RUN = """(cell) => {
    const timer = setTimeout(() => session.stop(), 600_000);
    return session.run(cell).finally(() => clearTimeout(timer));
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("runtime")
    assert build(folder) == ""
    (folder / "index.html").write_text('<link rel="icon" href="data:,">')
    return folder


@pytest.fixture(scope="module")
def site_url(site):
    with website.served(site) as url:
        yield url


@pytest.fixture(scope="module")
def page(browser, site_url):
    with website.watched_page(browser, site_url) as page:
        page.goto(site_url)
        page.evaluate(NEW_SESSION)
        yield page


def run(page, source, definitions=()):
    return page.evaluate(RUN, {"source": source, "definitions": list(definitions)})


def assert_same_as_native(page, source):
    expected = cells.run(source)["outputs"]
    assert expected and all(output["type"] != "error" for output in expected), expected
    assert run(page, source)["outputs"] == expected


LUA_SCRIPTS = [
    "return misspelled",
    r"return {1, 2.9, -2.9, 2^53, 1e17, true, false, 'a', nil, 'after nil'}",
    r"return {tostring(1e15), tostring(0.1), tostring(1/0), _VERSION, ('%d'):format(-2^31)}",
    r"return string.format('%5.1f%% %s %x %.0f', 2.25, 'a', 255, 2^40)",
    r"return {string.format('%d', 'x')}",
    r"return {tonumber('ff', 16), tonumber('12345678901'), tonumber('x') == nil}",
    r"return {tonumber()}",
    r"return {ARGV[1], #ARGV[1], ARGV[1]:byte(1, -1)}",
    r"redis.call('SET', KEYS[1], ARGV[1]); return redis.call('GET', KEYS[1]) == ARGV[1]",
    r"return {type(redis.call('GET', 'none')), redis.call('SET', 'k', 1).ok}",
    r"return redis.call('INCRBY', 'n', 2^53)",
    r"return redis.call('SET', 'k', 0.1) and redis.call('GET', 'k')",
    r"return redis.call('INCR')",
    r"return redis.call('SET', 'k', {})",
    r"return redis.call('SET', 'k', nil)",
    r"return redis.pcall('INCR')",
    r"local ok, problem = pcall(redis.call, 'INCR'); return {ok, tostring(problem)}",
    r"return redis.error_reply('MINE went wrong')",
    r"return redis.status_reply('FINE')",
    r"error('boom')",
    r"error({err = 'MINE as a table'})",
    r"error()",
    r"return 1 +",
    r"return nil + 1",
    r"if redis.call('GET', 'none') > 1 then return 1 end",
    r"leaked = 1",
    r"return 1, 2",
    r"return cjson.encode(cjson.decode('{\"a\": [1, null, 2.5, \"\\\\u00e9\"]}'))".replace(
        '\\"', '"'
    ),
    r"return cmsgpack.unpack(cmsgpack.pack({1, {2, 'x'}}))",
    r"return {bit.band(6, 3), math.random(100), redis.sha1hex(''), struct.unpack('>H', 'ab')}",
    r"local t = {}; for i = 1, 999 do t[i] = i end; redis.call('RPUSH', 'l', unpack(t)); "
    r"return #redis.call('LRANGE', 'l', 0, -1)",
    r"redis.call('SET', 'k', ('x'):rep(200000)); return #redis.call('GET', 'k')",
]
EVAL = r"""
from labkit import simulate
def worker(me):
    return me.redis.eval(SCRIPT, 1, "key", b'\0"\\\n\xff1')
reply = simulate(worker, workers="A").steps[0].transition.reply
print(reply.partition(b" stack traceback:")[0].rstrip())  # lupa adds one, but Redis does not
"""


@pytest.mark.parametrize("script", LUA_SCRIPTS)
def test_a_lua_script_gets_the_same_reply(page, script):
    assert_same_as_native(page, f"SCRIPT = {script!r}{EVAL}")


GREENLETS = """
import contextvars, traceback
from greenlet import getcurrent, greenlet

variable = contextvars.ContextVar("variable", default="unset")
variable.set("main")

def pause(value):
    return getcurrent().parent.switch(value)

def work(name):
    print(name, "sees", variable.get())
    variable.set(name)
    try:
        return pause(name), variable.get()
    finally:
        print(name, "unwinds")

a, b, unstarted = greenlet(work), greenlet(work), greenlet(work)
print(bool(a), a.gr_frame, a.switch("a"), b.switch("b"), bool(a), a.gr_context[variable])
print([(f.f_code.co_name, line, dict(f.f_locals)) for f, line in traceback.walk_stack(a.gr_frame)])
print(a.switch(1), a.dead, bool(a), a.gr_frame, a.switch(2), variable.get())
for target in (b, unstarted):
    try:
        target.throw(KeyError("thrown"))
    except KeyError as error:
        print(error, target.dead)
print(greenlet(lambda: greenlet(pause).switch("nested")).switch())
"""
THREADS = """
import threading, time
from labkit import explore
def worker(me):
    def renew():
        time.sleep(1)
        me.redis.incr("n")
    thread = threading.Thread(target=renew)
    thread.start()
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)
    thread.join()
explore(worker, check=lambda lab: None if lab.redis.get("n") in (b"4", "4") else "lost")
"""
RECURSION = """
from labkit import simulate
def worker(me):
    return worker(me)
print("RecursionError" in str(simulate(worker, workers="A")))
"""


@pytest.mark.parametrize("name", ["GREENLETS", "THREADS", "RECURSION"])
def test_stack_switching_gives_the_same_output(page, name):
    assert_same_as_native(page, globals()[name])


@pytest.mark.parametrize("dialect", ["MYSQL", "POSTGRESQL", "SQLITE"])
def test_each_sql_dialect_is_shipped(page, dialect):
    source = (
        "from locklab.sql import parse, tokens\n"
        f"print(parse('UPDATE t SET n = n + 1 WHERE id = 1', tokens.{dialect}).access)"
    )
    assert_same_as_native(page, source)


def test_a_mark_quotes_the_readers_line_and_not_that_of_a_library(page):
    source = (
        "from labkit import exercises\n"
        "def acquire(r, *_):\n    return r.set('lock', None)\n"
        "exercises.ch02.export_lock(acquire, acquire)"
    )
    assert_same_as_native(page, source)


def test_the_watchdog_interrupts_an_endless_loop(page):
    source = (
        "from locklab.engine.runtime import watchdog\nfrom greenlet import greenlet\n"
        "def spin():\n    while True:\n        pass\n"
        "with watchdog.limit(0.1, 'It is stuck.'):\n    greenlet(spin).switch()"
    )
    assert run(page, source)["outputs"] == [
        {"type": "error", "data": "WorkerStuckInPython: It is stuck."}
    ]


TIME_LIMIT = """
import time
from locklab.engine.runtime import time_limit
start = time.monotonic()
with time_limit.within(1000):
    while time.monotonic() < start + 0.1:
        pass
    used = 1000 - time_limit.left_s()
used / (time.monotonic() - start)
"""


def test_a_time_limit_lasts_longer_than_in_the_workbook(page):
    [output] = run(page, TIME_LIMIT)["outputs"]
    assert float(output["data"]) < 0.3


def test_a_name_error_has_its_line_and_a_suggestion(page):
    [output] = run(page, "token = 1\nprint(tokn)")["outputs"]
    assert output["data"] == (
        "NameError: name 'tokn' is not defined. Did you mean: 'token'?\nLine 2:\n    print(tokn)"
    )


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("exercises.ch02.export_lock('<?php function acquire() {}')", "php"),
        (
            "exercises.ch04.safe_refund('UPDATE customers SET credit = 1', database='mysql')",
            "MySQL",
        ),
        (
            "async def buy(me):\n    me.redis.get('k')\nexplore(buy, check=lambda lab: None)",
            "asyncio",
        ),
        ("import subprocess\nsubprocess.run(['true'])", "real processes"),
        ("from labkit import assert_holds\nassert_holds('php buy.php')", "does not have"),
        ("try:\n    import matplotlib\nexcept Exception:\n    pass", "matplotlib"),
        ("def spend(me, *_):\n    import yaml\nexercises.ch02.export_lock(spend, spend)", "yaml"),
        ("from labkit import predict", "widgets"),
        (f"SCRIPT = \"return string.format('%s %d', 1, 2^40)\"{EVAL}", "32 bits"),
        (f"SCRIPT = \"return tonumber('ffffffffff', 16)\"{EVAL}", "32 bits"),
    ],
)
def test_what_the_browser_lacks_cannot_be_checked(page, source, reason):
    result = run(page, source, ["from labkit import exercises, explore"])
    [output] = result["outputs"]
    assert result["mark"] == "cannot be checked", output
    assert reason in output["data"]


def test_a_session_recovers_from_a_failed_download_and_from_stop(browser, site, site_url):
    with browser.new_context() as context:
        context.set_default_timeout(300_000)
        page = context.new_page()
        page.goto(site_url)
        page.evaluate(NEW_SESSION)
        context.route("**/lua.wasm.gz*", lambda route: route.fulfill(status=503), times=1)
        failure = page.evaluate("session.run({source: '1'}).catch((error) => error.message)")
        assert failure.startswith("lua.wasm could not be downloaded (HTTP status 503).")

        stop_two_runs = """() => {
            const runs = [1, 2].map(() => session.run({source: "1"}).catch((error) => error.name));
            session.stop();
            return Promise.all(runs);
        }"""
        assert page.evaluate(stop_two_runs) == ["AbortError", "AbortError"]

        page.evaluate("reports.length = 0")
        assert run(page, "6 * 7")["outputs"] == [{"type": "text", "data": "42"}]
        reports = page.evaluate("reports")

    labels = list(dict.fromkeys(report["label"] for report in reports))
    assert labels == ["Downloading Python", "Starting Python", "Running"]
    loaded = [report["loaded"] for report in reports if report["total"]]
    assert loaded == sorted(loaded) and loaded[0] < loaded[-1] == reports[-3]["total"]


def test_the_download_is_within_its_budget(site):
    """A static host compresses JavaScript. The other files are stored compressed."""
    sizes = {path.name: path.stat().st_size for path in site.glob("run/*.gz")}
    sizes |= {path.name: len(gzip.compress(path.read_bytes())) for path in site.glob("run/*.js")}
    assert sum(size for name, size in sizes.items() if not name.startswith("pg")) < 16e6
    assert sum(sizes.values()) < 22e6


def test_the_licences_cover_the_bundled_packages(site):
    text = (site / "run/licenses.txt").read_text("utf-8")
    for name in ("pyodide", "@electric-sql/pglite", "@codemirror/view", "style-mod", "sqlglot"):
        assert re.search(rf"(?m)^{name} \d", text), name
    assert "GNU LESSER GENERAL PUBLIC LICENSE" in text
    for name in ("GPL-3.0", "ICU", "libxml2", "PostgreSQL"):
        assert re.search(rf"(?s)=\n{name}\n\n.{{,300}}Copyright", text), name


def saved_outputs(source, definitions, outputs):
    """Convert a notebook's outputs to those of the runtime."""
    printed = "".join("".join(output.get("text", "")) for output in outputs)
    converted = [{"type": "stdout", "data": printed}] if printed else []
    types = {"text/html": "html", "text/plain": "text"}
    for data in (output["data"] for output in outputs if "data" in output):
        if "image/svg+xml" in data:  # the page has its own drawing, with the same words
            drawing = cells.run(source, definitions)["outputs"][-1]
            converted.append(drawing | {"alt": "".join(data["text/plain"])})
        else:
            richest = next(mime for mime in types if mime in data)
            converted.append({"type": types[richest], "data": "".join(data[richest])})
    return converted


@pytest.mark.parametrize("chapter", ["01", "one-hour"])  # with SQLite, and with PostgreSQL
def test_every_runnable_cell_of_a_chapter_gives_its_saved_output(page, chapter):
    runnable = [cell for cell in code_cells(chapter) if not obstacle(*cell[:2])]
    assert runnable
    for source, definitions, outputs in reversed(runnable):  # the order must not matter
        result = run(page, source, definitions)
        if result["mark"] == "cannot be checked":
            assert source in needs_a_server(chapter), result["outputs"]
        else:
            assert result["outputs"] == saved_outputs(source, definitions, outputs), source
