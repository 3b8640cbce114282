"""Compare reduced and exact searches on generated SQL jobs. Exit with 1 if an outcome is lost.

Each job stores a time, asks a question about it, and records the answer. An outcome is the pair of
the two workers' answers. The reduced search must reach every outcome that the exact one does,
because a bug could hide behind any of them. That is stricter than comparing verdicts.
"""

import argparse
import random
import shlex
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from unittest import mock

from locklab import explore, process
from locklab.engine.reduction.policy import Mode
from locklab.engine.report import Exploration
from locklab.engine.runtime.handles import Lab
from locklab.stores import mariadb
from tests.generated_jobs.runner import php_command

_START_S = 1_767_225_600
_SCHEMA = """
CREATE TABLE visits (name CHAR(1) PRIMARY KEY, note TEXT, at {type}, due {type} DEFAULT {due});
CREATE TABLE copies (name CHAR(1) PRIMARY KEY, copied {type});
CREATE TABLE buckets (bucket {type} PRIMARY KEY, n INT);
CREATE TABLE runs (name CHAR(1) PRIMARY KEY, ms BIGINT, slow INT);
CREATE TABLE audit (name CHAR(1) PRIMARY KEY, note TEXT, logged {type});
CREATE TABLE settings (id INT PRIMARY KEY);
CREATE VIEW late_visits AS SELECT name FROM visits WHERE at > due;
"""
_PRELUDE = """<?php
date_default_timezone_set('UTC');
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$address = 'host=' . getenv('DB_HOST') . ';port=' . getenv('DB_PORT');
$database = getenv('DB_DATABASE');
$db = new PDO("mysql:$address;dbname=$database", getenv('DB_USERNAME'), getenv('DB_PASSWORD'));
$name = getenv('LABKIT_WORKER');

function query($sql, ...$values) {
    $statement = $GLOBALS['db']->prepare($sql);
    $statement->execute($values);
    microtime(true); // Frameworks time every query.
    return $statement;
}
function value(...$arguments) { return query(...$arguments)->fetchColumn(); }
function write(...$arguments) { return query(...$arguments)->rowCount(); }
"""
_FORMATS = [
    {
        "type": "DATETIME",
        "now": "date('Y-m-d H:i:s')",
        "sql_now": "NOW()",
        "due": "'2026-01-01 00:00:00'",
    },
    {"type": "BIGINT", "now": "time()", "sql_now": "UNIX_TIMESTAMP()", "due": str(_START_S)},
]
_STAMPS = [
    """write("INSERT INTO visits (name, note, at) VALUES (?, '{note}', ?)", $name, {now});""",
    """write("INSERT INTO visits SET name = ?, note = '{note}', at = ?", $name, {now});""",
    """write("INSERT INTO visits (name, at) VALUES (?, {sql_now})", $name);""",
]
_NOTES = ["paid", "order paid", "plan selected", "<b>"]
#: Work that has no effect on the answer.
_NOISE = [
    "",
    'value("SELECT id FROM settings");',
    """write("INSERT INTO audit VALUES (?, '{note}', ?)", $name, {now});""",
]
#: Each of these has an outcome that needs a pause.
QUESTIONS = {
    "where": '{stamp} $answer = value("SELECT COUNT(*) FROM visits WHERE at > due");',
    "between": '{stamp} $answer = value("SELECT at BETWEEN due AND due FROM visits");',
    "subtraction": '{stamp} $answer = value("SELECT at - due FROM visits") > 0;',
    "aggregate": '{stamp} $answer = value("SELECT MAX(at) = MIN(at) FROM visits");',
    "position": '{stamp} $answer = value("SELECT name, at FROM visits ORDER BY 2 DESC, 1");',
    "alias": '{stamp} $answer = value("SELECT name, at AS t FROM visits ORDER BY t DESC, name");',
    "distinct": '{stamp} $answer = query("SELECT DISTINCT at FROM visits")->rowCount();',
    "view": '{stamp} $answer = value("SELECT COUNT(*) FROM late_visits");',
    "purge": '{stamp} $answer = write("DELETE FROM visits WHERE at < ?", {now});',
    "server-clock": '{stamp} $answer = value("SELECT at < {sql_now} FROM visits");',
    "program-clock": '{stamp} $answer = value("SELECT at FROM visits") < {now};',
    "two-columns": """{stamp} $row = query("SELECT * FROM visits")->fetch();
        $answer = $row['at'] > $row['due'];""",
    "copy": """{stamp}
        write("INSERT INTO copies VALUES (?, ?)", $name, value("SELECT at FROM visits"));
        $answer = value("SELECT COUNT(*) FROM copies WHERE copied > {due}");""",
    "changed-rows": """{stamp}
        $answer = write("UPDATE visits SET at = ? WHERE name = ?", {now}, $name);""",
    "upsert": """$answer = write(
        "INSERT INTO buckets VALUES (?, 1) ON DUPLICATE KEY UPDATE n = n + 1", {now});""",
    "duration": """$start = time(); {stamp}
        write("INSERT INTO runs VALUES (?, ?, 0)", $name, (time() - $start) * 1000);
        $answer = write("UPDATE runs SET slow = 1 WHERE ms BETWEEN 1000 AND 999999999");""",
}


@dataclass(frozen=True)
class TimedJob:
    name: str
    code: str
    schema: str


@dataclass(frozen=True)
class Search:
    outcomes: frozenset[str]
    result: Exploration


def generate(seed: int, number: int) -> TimedJob:
    """Return one job, which depends only on the seed and its number."""
    rng = random.Random(f"{seed}:{number}")
    question = list(QUESTIONS)[number % len(QUESTIONS)]
    values = rng.choice(_FORMATS) | {"note": rng.choice(_NOTES)}
    values["stamp"] = rng.choice(_STAMPS).format_map(values)
    work = [QUESTIONS[question], rng.choice(_NOISE)]
    rng.shuffle(work)
    lines = [
        _PRELUDE,
        f"$db->setAttribute(PDO::ATTR_EMULATE_PREPARES, {rng.choice(['true', 'false'])});",
        *(part.format_map(values) for part in work),
        '$redis->set("answer:$name", json_encode($answer));\n',
    ]
    return TimedJob(f"{number:03}-{question}", "\n".join(lines), _SCHEMA.format_map(values))


def search(job: TimedJob, folder: Path, reductions: Mode) -> Search:
    """Collect the outcomes. All of them pass, because a violation brings back exact clocks."""
    script = folder / f"{job.name}.php"
    script.write_text(job.code)
    script.with_suffix(".sql").write_text(job.schema)
    outcomes = set()

    def setup(lab: Lab) -> None:
        lab.shared.db = mariadb(job.schema)

    def record(lab: Lab) -> None:
        outcomes.add(" ".join(f"{name}={lab.redis.get(f'answer:{name}')}" for name in "AB"))

    # A user's check normally gets exact clocks, because it may read a stored time. This one cannot.
    with mock.patch("locklab.engine.stages.is_built_in", return_value=True):
        result = explore(
            process([*shlex.split(php_command()), str(script)], database="db"),
            check=record,
            setup=setup,
            start=_START_S,
            deadline=60_000,  # so that the exact search pauses whatever the experiments find
            reductions=reductions,
            progress=lambda _: None,
        )
    assert outcomes and not (result.stop or result.error or result.gaps), str(result)
    assert result.pauses_reduced == (reductions != "off"), f"{job.name} fell back to exact clocks"
    return Search(frozenset(outcomes), result)


def main() -> int:
    parser = argparse.ArgumentParser(
        prog="python -m tests.generated_jobs.reductions", description=__doc__
    )
    parser.add_argument("--count", type=int, default=len(QUESTIONS), help="number of jobs")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", type=int, nargs="+", metavar="N", help="run only these jobs")
    options = parser.parse_args()
    folder = Path(tempfile.mkdtemp(prefix="timed-jobs-"))
    print(f"Jobs: {folder}\nEach pair of figures is for the reduced and the exact search.")
    failures = 0
    for number in options.only or range(options.count):
        job = generate(options.seed, number)
        reduced = search(job, folder, "auto")
        exact = search(job, folder, "off")
        lost = exact.outcomes - reduced.outcomes
        failures += bool(lost)
        print(
            f"{job.name:18} outcomes {len(reduced.outcomes):2} {len(exact.outcomes):2}  ",
            f"program runs {reduced.result.program_runs:3} {exact.result.program_runs:3}  ",
            f"LOST {sorted(lost)}" if lost else "ok",
            flush=True,
        )
    print(f"Jobs that lost an outcome: {failures}")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
