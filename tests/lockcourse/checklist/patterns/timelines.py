"""Record each pattern's timeline.json by running its scenario without and with the pattern.

Usage: python -m tests.lockcourse.checklist.patterns.timelines [PATTERN ...]
"""

import json
import re
import sys
from dataclasses import replace

from lockcourse.checklist.code.folders import PATTERNS, code_ids
from lockcourse.checklist.code.texts import load_text
from tests.lockcourse.checklist.patterns.harness.catalogue import databases, scenario
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation

SELECTS_THE_CLOCK = re.compile(r"(UNIX_TIMESTAMP|unixepoch|now)\(\)\S* FROM")
SCRATCH_DATABASE = re.compile(r"\bpattern_[0-9a-f]{12}\b")
UNIX_TIME = re.compile(r"\b\d{10}\b")


def describe(value):
    if isinstance(value, Exception):
        return type(value).__name__
    if isinstance(value, list | tuple):
        return ", ".join("NULL" if item is None else describe(item) for item in value)
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, bytes):
        return value.decode()
    return "" if value is None else str(value)


def recorded(lab, outcome):
    steps = []
    for worker, kind, text, reply in lab.trace:
        if "caller_data" in text or (kind == "return" and reply is None):
            continue
        if kind == "sql":
            text = re.sub(r"\bInt4\((\d+)\)", r"\1", text)  # Django wraps psycopg's integers.
        if kind == "redis":
            text = re.sub(r"^EVAL \n.*\n", "EVAL <script>", text, flags=re.S)
            text = re.sub(r"^EVALSHA \w+", "EVALSHA <script>", text)
            text = re.sub(r"\bb'(token-\d+)'", r"\1", text)
            reply = "nil" if reply is None else reply
            reply = "OK" if reply is True and text.startswith("SET ") else reply
        texts = [part.replace(f"{lab.folder}/", "") for part in (text, describe(reply))]
        texts = [SCRATCH_DATABASE.sub("shop", part) for part in texts]
        steps.append([worker, kind, *(" ".join(part.split()) for part in texts)])
    return {"steps": on_a_fixed_clock(steps, int(lab.now)), "outcome": outcome}


def on_a_fixed_clock(steps, now):
    """If a query returns the server's time, shift all times so that every recording is the same."""
    for _, _, text, reply in steps:
        if SELECTS_THE_CLOCK.search(text) and (server_time := UNIX_TIME.search(reply)):
            shift = now - int(server_time[0])
            break
    else:
        return steps
    return json.loads(UNIX_TIME.sub(lambda time: str(int(time[0]) + shift), json.dumps(steps)))


def record_case(pattern, case, database):
    """Find a schedule that breaks the naive code, and run the pattern under the same one."""
    with Lab(pattern, case, "python", database, (case.naive_schema_omits, "")) as lab:
        try:
            lab.check_schedules(case.naive)
        except Violation as violation:
            before, schedule = recorded(lab, str(violation)), lab.schedule
        else:
            raise AssertionError(f"{pattern}: the naive code of {case.name!r} passes the check")
    if case.timeline_expire:
        case, schedule = replace(case, expire=case.timeline_expire), replace(schedule, then="pause")
    with Lab(pattern, case, case.timeline_language, database) as lab:
        lab.run(schedule=replace(schedule, steps=case.timeline_steps or schedule.steps))
        return {"before": before, "after": recorded(lab, lab.outcome)}


def record(pattern, database):
    """Return variant -> runs, from the first case of each variant that has naive code."""
    runs = {}
    for case in scenario(pattern)["CASES"]:
        variant = case.variant or load_text(pattern).losers[-1].variant
        if case.naive and variant not in runs and database in (case.databases or [database]):
            runs[variant] = record_case(pattern, case, database)
    return runs


def regenerate(pattern):
    timelines = {}  # databases with identical runs share an entry
    for database in databases(pattern):
        for variant, runs in record(pattern, database).items():
            entry = {"variant": variant, "databases": [], **runs}
            entry = timelines.setdefault(json.dumps(entry), entry)
            entry["databases"] += [database] if database else []
    text = json.dumps(list(timelines.values()), indent=1, ensure_ascii=False)
    text = re.sub(
        r'\[\n(?: *".*",?\n)+ *\]',
        lambda match: json.dumps(json.loads(match[0]), ensure_ascii=False),
        text,
    )
    (PATTERNS / pattern / "timeline.json").write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    for name in sys.argv[1:] or code_ids():
        regenerate(name)
