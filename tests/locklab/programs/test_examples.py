"""The bundled examples, which use the locks of popular libraries without modification."""

import os
import shlex
import subprocess
import sys

import pytest

from locklab import explore, mutual_exclusion, process, replay
from tests.locklab.bank import account
from tests.locklab.engine.programs import look_then_take
from tests.locklab.programs.test_page import blocks_of, typed  # noqa: F401 (a fixture)
from tests.project.source import ROOT
from tests.requirements import GO_ENVIRONMENT, NODE_MODULES

EXAMPLES = ROOT / "examples"
pytestmark = pytest.mark.usefixtures("current_php_on_path")


def php_packages(*names):
    """Debian's autoloaders are on the include path. Users have vendor/autoload.php."""
    return {"AUTOLOAD": ",".join(f"{name}/autoload.php" for name in names)}


def needing(folder):
    return pytest.mark.needs("current-php" if folder in ("php", "laravel", "symfony") else folder)


#: Example -> its environment variables, and a schedule that violates mutual exclusion.
RUN = {
    "php/phpredis.php": ({}, "A t B"),
    "php/predis.php": (php_packages("Predis"), "A t B"),
    "php/laravel.php": (php_packages("Illuminate/Cache", "Illuminate/Redis"), "A t B"),
    "php/symfony.php": (php_packages("Symfony/Component/Lock"), "A A A t t B B B"),
    "node/node-redis.js": ({}, "A t B"),
    "node/redlock.js": ({}, "A B t B t B"),
    "ruby/worker.rb": ({}, "A t B"),
    "go/worker.go": ({}, "A t B"),
}


def program(script, folder, **environment):
    """The script as a worker. Go is compiled, into the folder."""
    language = {"js": "node", "rb": "ruby"}.get(script.suffix[1:], script.suffix[1:])
    if language != "go":
        return process([language, str(script)], **environment)
    compiled = str(folder / "worker")
    command = ["go", "build", "-o", compiled, str(script)]
    subprocess.run(command, env=os.environ | GO_ENVIRONMENT, check=True)
    return process([compiled])


@pytest.mark.parametrize(
    "script",
    [pytest.param(script, marks=needing(script.split("/")[0])) for script in RUN],
)
@pytest.mark.needs("virtual-time")
def test_an_expired_lease_breaks_mutual_exclusion_in_every_library(script, tmp_path):
    environment, schedule = RUN[script]
    worker = program(EXAMPLES / script, tmp_path, **environment)
    trace = replay(worker, schedule, setup=account, check=mutual_exclusion, partial=True)
    assert (trace.broken, trace.broken_at) == (
        "A and B are both in the critical section",
        len(trace.steps),
    )
    assert "token-A-1" in trace.steps[schedule.count("A") - 1].command


@pytest.mark.needs("node")
@pytest.mark.needs("virtual-time")
def test_a_lost_reply_resets_the_connection_after_unrelated_timers_fire(tmp_path):
    worker = program(EXAMPLES / "node/node-redis.js", tmp_path)
    ended = replay(worker, "A? t", workers="A").pending["A"]
    assert (ended.how, "ECONNRESET" in ended.reason) == ("raised", True)


def test_every_example_is_tested():
    endings = "php", "js", "rb", "go"
    files = {
        path.relative_to(EXAMPLES).as_posix()
        for ending in endings
        for path in EXAMPLES.glob(f"*/*.{ending}")
        if not path.with_name("schema.sql").exists()
        and path.parent.name != "listings"  # tests/notebooks runs these with the chapters' PHP
    }
    assert files == {*RUN, "php/sell.php"}  # test_page.py runs the example from the README


#: Folder of a job -> its environment variables, and the expected violation.
JOBS = {
    "laravel": (
        php_packages("Illuminate/Cache", "Illuminate/Redis", "Illuminate/Database"),
        'the effect "ticket for event 1" happened twice, but would happen once '
        "if the workers ran one at a time",
    ),
    "symfony": (
        php_packages("Symfony/Component/Lock", "Symfony/Component/Messenger", "Doctrine/DBAL"),
        "row 7 of db.customers contains credit 60 at the end, but would contain credit 30 "
        "if the workers ran one at a time",
    ),
    "django": (
        {},
        "row 1 of db.shop_order contains confirmed 0 at the end, but would contain confirmed 1 "
        "if the workers ran one at a time",
    ),
}
(JOB_LINES,) = (text for _, text in blocks_of("examples/README.md") if "RefundHandler" in text)


@pytest.mark.needs("mariadb", "virtual-time")
@pytest.mark.parametrize("folder", [pytest.param(name, marks=needing(name)) for name in JOBS])
def test_a_job_fails_and_its_fixed_version_passes(folder, typed, monkeypatch):  # noqa: F811
    number = list(JOBS).index(folder)
    environment, ends = JOBS[folder]
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(EXAMPLES / folder)
    broken, repaired = JOB_LINES.splitlines()[2 * number : 2 * number + 2]
    # Debian's packages are installed only for the system Python.
    output, code = typed(shlex.split(broken.replace("python3", "/usr/bin/python3"))[1:])
    assert (code, ends in output.out.replace("\n", " ")) == (1, True), output
    if folder == "django":  # It starts so slowly that pauses would take half a minute.
        repaired += " --pauses 0"
    output, code = typed(shlex.split(repaired.replace("python3", "/usr/bin/python3"))[1:])
    assert (code, "holds within bounds" in output.out) == (0, True), output


#: `tests.locklab.engine.programs.look_then_take`, in Node.
LOOK_THEN_TAKE = """
const { createClient } = require('@redis/client');
(async () => {
  const redis = createClient({ url: process.env.REDIS_URL });
  await redis.connect();
  if (await redis.get('lock') === null) {
    await redis.set('lock', process.env.LABKIT_WORKER);
    console.log('labkit: enter');
    await redis.incr('work');
    console.log('labkit: leave');
  }
  await redis.quit();
})();
"""


@pytest.mark.needs("node")
def test_a_node_worker_has_the_same_schedules_as_its_python_version(tmp_path):
    (tmp_path / "worker.js").write_text(LOOK_THEN_TAKE)
    script = program(tmp_path / "worker.js", tmp_path, NODE_PATH=str(NODE_MODULES))
    mixed = {"A": script, "B": look_then_take}
    script, function = (
        explore(workers, check=mutual_exclusion, pauses=0) for workers in (mixed, look_then_take)
    )
    assert (script.schedules, script.violating) == (function.schedules, function.violating)
    assert script.counterexample.schedule == function.counterexample.schedule


@pytest.mark.needs("node")
def test_quit_closes_the_connection(tmp_path):
    """ioredis resolves `quit()` only after the connection has closed."""
    (tmp_path / "worker.js").write_text("""
const Redis = require('ioredis').default;
(async () => {
  const redis = new Redis(process.env.REDIS_URL);
  await redis.set('lock', 'x', 'PX', 10000, 'NX');
  console.log('labkit: returned', await redis.quit());
})();
""")
    worker = program(tmp_path / "worker.js", tmp_path, NODE_PATH=str(NODE_MODULES))
    assert replay(worker, "A", workers="A").pending["A"].value == "OK"


#: `waits` as a program with asyncio.
WAITS = """
import asyncio, os, redis.asyncio
async def main():
    r = redis.asyncio.Redis.from_url(os.environ["REDIS_URL"])
    for _ in range(2):
        if await r.set("lock", os.environ["LABKIT_WORKER"], nx=True, px=10_000):
            await r.incr("work")
            await r.delete("lock")
            break
        await asyncio.sleep(6)
asyncio.run(main())
"""


def waits(me):
    for _ in range(2):
        if me.redis.set("lock", me.name, nx=True, px=10_000):
            me.redis.incr("work")
            me.redis.delete("lock")
            break
        me.sleep(6)


@pytest.mark.needs("virtual-time")
def test_an_asyncio_worker_matches_its_synchronous_version():
    """It sleeps equally long, and a pause before a command does not trigger its 5 s timeout."""
    program = process([sys.executable, "-c", WAITS])
    worker, twin = (replay({"A": waits, "B": one}, "A B A A t B t B B") for one in (program, waits))
    assert worker.steps == twin.steps
    assert worker.about_to == twin.about_to
