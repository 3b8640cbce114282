"""Check a few generated jobs. `python -m tests.generated_jobs --count 300` checks many."""

import pytest

from tests.generated_jobs.generator import PATTERNS, generate
from tests.generated_jobs.runner import advised_options, check


def test_jobs_are_reproducible_and_vary_with_the_seed_and_the_safeguard():
    for number in range(0, 2 * len(PATTERNS), 2):
        job = generate(1, number)
        assert job == generate(1, number)
        assert job.files != generate(2, number).files
        assert job.files != generate(1, number + 1).files


def test_only_advice_that_preserves_the_label_is_followed():
    report = (
        "Add --ignore 'log:*' --ignore db.logs. Or try --pauses 0.\n"
        "locklab explore 'php job.php' --start 2026-01-01 --replay 'A B'"
    )
    assert advised_options(report) == ["--ignore=log:*", "--ignore=db.logs"]


@pytest.mark.needs("php", "mariadb", "virtual-time")
@pytest.mark.parametrize(
    ("pattern", "buggy"),
    [("affected-rows", False), ("extension", True), ("lease", True)],
)
def test_verdict_matches_the_known_answer(pattern, buggy, tmp_path):
    result = check(generate(1, 2 * list(PATTERNS).index(pattern) + buggy), tmp_path)
    assert result.grade == "right", result.report


@pytest.mark.needs("php", "mariadb", "virtual-time")
def test_a_second_unseeded_token_keeps_its_number_when_a_violation_is_confirmed(tmp_path):
    job = generate(2, 91)
    assert job.files["job.php"].count("uniqid(") == 2
    result = check(job, tmp_path)
    assert result.verdicts == ["violated"], result.report
