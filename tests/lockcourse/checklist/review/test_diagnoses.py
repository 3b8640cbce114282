"""What every diagnosis must say, whatever the library, the store and the symptom."""

import json
import re
from collections.abc import Iterator
from itertools import product

import pytest

from lockcourse.checklist.review.documents import (
    causes_of,
    finding_markdown,
    finding_text,
    overview_text,
    review_markdown,
    review_text,
    saved_review,
)
from lockcourse.checklist.review.loading import form, lock, opening, stores
from lockcourse.checklist.review.result import View, review_record, review_view
from lockcourse.checklist.saved import UNCHANGED, changes, load
from tests.lockcourse.checklist.test_terminal import converse
from tests.php_stacks import current_php

#: Each lock, in each store that it can have.
LOCKS = [
    {"lock": name, "store": store}
    for name, one in opening().locks.items()
    for store in (stores() if one.find_store else ["redis"])
]
SYMPTOMS = [key for key in opening().symptoms if key != "none"]

#: Code or words that give a lock a TTL, or change it.
SETS_A_TTL = re.compile(
    r"NX EX|\w*[lL]ock\([^)]*(, \d|ttl: |timeout=\d|TTL_SECONDS)|add\([^)]*(, \d+\)|timeout=)"
    r"|expireAfter\(|uniqueFor = |withoutOverlapping\(\d|`\$uniqueFor`,"
    r"|([Pp]ass|[Gg]ive the lock|[Ss]et) (a|the) (shorter )?TTL|with a TTL"
)
#: A key that is never released needs no release, nor does one that is handed to another process.
NO_RELEASE = re.compile("never (release|delete)[^d]|createLockFromKey")
CHECKED_RELEASE = re.compile(
    r"redis\.call\('GET', KEYS\[1\]\) == ARGV\[1\]|\$lock->release\(\)|lock\.release\(\)"
    r"|checks the owner (when it releases|if the job)|compares your owner token"
    r"|a lock that checks the owner"
)
BOUNDED_WAIT = re.compile("(up to|give up at) a deadline|WAIT_SECONDS")


def findings(answers: dict[str, str]) -> Iterator[View]:
    """Every cause and every gap of a lock."""
    yield from map(vars, lock(answers["lock"], answers["store"]).causes.values())
    for gap in form().gaps:
        given = {key: values[0] for key, values in gap.when.items()} | answers
        gaps = review_view(given)["sections"].get("gaps", [])
        yield from (one for one in gaps if one["id"] == gap.id)


def test_every_fix_that_sets_a_ttl_carries_the_checked_release() -> None:
    checked, unsafe = set(), set()
    for answers in LOCKS:
        for finding in findings(answers):
            fix = f"{finding['fix']} {finding.get('code', '')}"
            if not SETS_A_TTL.search(fix):
                continue
            if finding["id"] in ("repeated", "unreleased") and NO_RELEASE.search(fix):
                continue
            name = answers["lock"], finding["id"]
            checked.add(name)
            advice = finding | {"tell": ""}
            for text in finding_text(advice), "\n".join(finding_markdown(advice)):
                if not CHECKED_RELEASE.search(" ".join(text.split())):
                    unsafe.add(name)
    assert unsafe == set()
    assert {(name, "no_expiry") for name in opening().locks} <= checked


@pytest.mark.parametrize("name", ["by_hand", "redis_py", "symfony", "other"])
def test_a_library_that_can_wait_forever_gets_a_bounded_wait_with_its_ttl(name: str) -> None:
    by_id = {one["id"]: one for one in findings({"lock": name, "store": "redis"})}
    for key in "abandoned", "no_expiry":
        assert BOUNDED_WAIT.search(" ".join(finding_markdown(by_id[key]))), key


def test_a_release_shows_the_code_that_is_tested_for_that_store() -> None:
    for answers in LOCKS:
        causes = lock(answers["lock"], answers["store"]).causes
        if shown := {cause.release_code for cause in causes.values()} - {""}:
            assert shown == {causes["foreign_release"].code}, answers


@pytest.mark.parametrize(
    ("name", "option"),
    [("laravel_one_server", "->onOneServer()"), ("laravel_no_overlap", "->withoutOverlapping()")],
)
def test_no_fix_is_the_lock_that_the_reader_already_has(name: str, option: str) -> None:
    recipe = "cron_on_every_server" if name == "laravel_one_server" else "cron_overlaps_itself"
    for cause in lock(name).causes.values():
        assert not cause.code.startswith(option) and cause.recipe != recipe, cause.id


def test_a_task_that_runs_twice_despite_on_one_server_starts_with_its_keys() -> None:
    view = review_view({"lock": "laravel_one_server", "store": "redis", "symptom": "twice"})
    assert "PHP paths" in view["cause"]["sign"]


def test_an_old_review_of_the_scheduler_keeps_its_findings() -> None:
    result = review_record({"lock": "laravel_scheduler", "symptom": "twice"})["result"]
    assert result["findings"] == ["repeated", "unshared", "other_key", "lost"]


@pytest.mark.parametrize("cost", opening().costs)
@pytest.mark.parametrize("show", [overview_text, review_text, review_markdown])
def test_the_cause_comes_first_and_the_verdict_before_any_fix(show, cost: str) -> None:
    view = review_view({"lock": "by_hand", "symptom": "stuck", "cost": cost})
    text = " ".join(show(view).split())
    assert text.removeprefix("# ").startswith("Likeliest cause: A killed worker leaves its lock")
    assert text.index(view["lock"]["existing"]) < text.index("Likely causes")
    assert text.count(view["watch"]) == text.count("Watch in production") == 1


def test_every_diagnosis_says_when_to_alert() -> None:
    for answers, symptom in product(LOCKS, opening().symptoms):
        assert review_view(answers | {"symptom": symptom})["watch"].startswith("Alert "), answers
    stuck, overlap = (review_view({"lock": "by_hand", "symptom": s}) for s in ("stuck", "overlap"))
    assert "nil" in stuck["watch"] and "returns 0" in overlap["watch"]


def test_a_message_to_watch_for_is_in_the_code_of_the_diagnosis() -> None:
    for answers, symptom in product(LOCKS, SYMPTOMS):
        view = review_view(answers | {"symptom": symptom})
        code = "".join(one["code"] + one["release_code"] for one in causes_of(view))
        for message in re.findall('"(.+?)"', view["watch"]):
            assert message in code, (answers, symptom)


@pytest.mark.needs("current-php")
def test_a_class_to_watch_for_exists() -> None:
    sources = current_php().parents[1] / "usr/share/php"
    classes = {path.stem for path in sources.glob("Illuminate/**/*.php")}
    classes |= {path.stem for path in sources.glob("Symfony/Component/Lock/**/*.php")}
    for one in opening().locks.values():
        if one.framework in ("laravel", "symfony"):
            assert set(re.findall(r"`((?:[A-Z][a-z]+){2,})`", str(one.watch))) <= classes


def test_a_saved_review_has_the_line_and_an_older_one_is_unchanged() -> None:
    answers = {"lock": "laravel_job", "symptom": "stuck"}
    record = review_record(answers)
    assert record.pop("watch") in saved_review(answers).markdown.partition("<!--")[0]
    assert changes(load(json.dumps(record)))[0] == UNCHANGED


@pytest.mark.parametrize(
    ("replies", "cause"),
    [
        (["4", "1"], "The servers use different keys"),
        (["4", "2"], "The same work arrives again"),
        (["4", "b", "4", "3"], "The same work arrives again"),
    ],
)
def test_the_terminal_asks_which_of_the_schedulers_locks_is_used(
    replies: list[str], cause: str
) -> None:
    text = converse(*replies, "=Valkey", "=queued twice", "=Wasted work", start="review")[1]
    assert f"Likeliest cause: {cause}" in text
    assert " 6  Symfony Lock" in text  # The manual's numbers, which scripts use.


@pytest.mark.slow
def test_enter_accepts_the_schedulers_lock_that_the_description_names() -> None:
    replies = ["=Review it", "", "", "", "=queued twice", "=Wasted work"]
    text = converse("onOneServer() runs on both servers, which share Redis", *replies)[1]
    assert "Likeliest cause: The servers use different keys" in text
