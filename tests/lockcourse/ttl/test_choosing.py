"""Choosing a TTL: the comparison table, the recommendation and its reasons."""

import math
from functools import partial

import numpy as np
import pytest

from labkit.ttl import choose_ttl, example_durations
from labkit.ttl.chooser import Chooser
from lockcourse.ttl.calculation import ttl
from lockcourse.ttl.files.durations import read_durations
from locklab.engine.model.errors import LabkitError

DAY = {"runs_per_day": 1_000, "recover_ms": 5_000}
HUNDRED = list(range(101, 201))  # 101 to 200 ms


def row_of(choice, ttl_ms):
    return next(row for row in choice.rows if row.ttl_ms == ttl_ms)


def test_the_longest_acceptable_ttl_is_recommended():
    choice = choose_ttl(HUNDRED, **DAY)
    assert (choice.ttl_ms, choice.renew_every_ms) == (5_000, None)


@pytest.mark.parametrize(("hard_cap_ms", "work_ms"), [(None, 2 * 200), (150, 150)])
def test_a_ttl_needs_renewal_below_twice_the_longest_run_or_the_time_limit(hard_cap_ms, work_ms):
    extras = {"pause_ms": 40, "final_write_p99_ms": 10, "redis_p999_ms": 5}
    enough = math.ceil((work_ms + 55) / 0.99)
    choose = partial(choose_ttl, HUNDRED, runs_per_day=1_000, hard_cap_ms=hard_cap_ms, **extras)
    assert choose(recover_ms=enough).renew_every_ms is None
    assert choose(recover_ms=enough - 1).renew_every_ms == (enough - 1) // 3


def test_the_runs_that_a_time_limit_would_abort_are_counted():
    capped = choose_ttl(HUNDRED, **DAY, hard_cap_ms=150)
    assert "would have aborted 50 of the 100 runs" in str(capped)


@pytest.mark.parametrize("work_ms", [101, 150, 199])
def test_a_run_outlasts_a_ttl_one_millisecond_below_the_formula(work_ms):
    extras = {"pause_ms": 40, "redis_p999_ms": 5}
    enough = ttl({"work_bound_ms": work_ms, **extras})
    choice = choose_ttl(HUNDRED, **DAY, **extras, ttls_ms=[enough, enough - 1])
    assert row_of(choice, enough).expired_runs == 200 - work_ms
    assert row_of(choice, enough - 1).expired_runs == 200 - work_ms + 1


def test_expiries_per_day_and_their_confidence_bounds():
    choice = choose_ttl(HUNDRED * 20, **DAY, ttls_ms=[190])
    row = row_of(choice, 190)  # room for 188.1 ms: 12 of 100 outlast it
    assert (row.expired_runs, row.expiries_per_day) == (240, 120)
    assert row.expiries_per_day_low < 120 < row.expiries_per_day_high
    none_seen = row_of(choice, 5_000)
    assert (
        none_seen.expired_runs == none_seen.expiries_per_day == none_seen.expiries_per_day_low == 0
    )
    assert none_seen.expiries_per_day_high == pytest.approx(1_000 * 3 / 2_000, rel=0.003)


def test_callers_accumulate_for_one_ttl_after_a_crash():
    row = row_of(choose_ttl(HUNDRED, **DAY, arrivals_per_s=4), 5_000)
    assert row.waiting == 20
    spread = choose_ttl(HUNDRED, runs_per_day=86_400, recover_ms=5_000)
    assert row_of(spread, 5_000).waiting == 5 and "1 per second" in str(spread)


def test_renewal_is_recommended_when_the_ttl_would_delay_recovery():
    choice = choose_ttl(HUNDRED, runs_per_day=1_000, recover_ms=300, harm=False)
    assert (choice.ttl_ms, choice.renew_every_ms, choice.change_design) == (300, 100, True)
    assert "renewed every 100 ms" in choice.recommendation
    assert "What a TTL cannot fix" in str(choice) and "queue" in str(choice)
    assert "No TTL rules out" not in str(choice), "nothing is harmed here"


def test_a_long_tail_calls_for_another_design():
    choice = choose_ttl([*HUNDRED, 4_000], **DAY, harm=False)
    assert choice.change_design and "times as long as the median" in choice.changes[-1]
    assert not choose_ttl([*HUNDRED, 4_000], **DAY, harm=False, hard_cap_ms=500).change_design


def test_harmful_overlap_calls_for_rejecting_stale_writes():
    choice = choose_ttl(HUNDRED, **DAY)
    assert "reject stale writes" in choice.recommendation
    (change,) = choice.changes
    assert change.startswith("No TTL rules out a stale write.") and "0 of 100 runs" in change
    assert "as high as 2.95%, or 30 per day" in change
    assert not choose_ttl(HUNDRED, **DAY, harm=False).change_design


def test_the_limits_of_a_small_sample_are_reported():
    text = " ".join(str(choose_ttl(HUNDRED, **DAY)).split())
    assert "unknown: needs 299 runs" in text and "unknown: needs 2,995 runs" in text
    assert "100 runs are too few for an upper bound on p99 (needs 299), p99.9 (needs 2,995)" in text
    assert "this TTL is a guess" in text
    assert "a guess" not in str(choose_ttl(example_durations(), **DAY))


def test_the_report_has_every_section():
    text = str(choose_ttl(example_durations(), runs_per_day=20_000, recover_ms=5_000))
    for part in (
        "2,000 durations",
        "p99.9",
        "expiries per day (bounds)",
        "<-",
        "Recommended: TTL",
        "95% confidence",
        "unknown: the next may be longer",
    ):
        assert part in text


@pytest.mark.parametrize(
    ("given", "part"),
    [
        (dict(runs_per_day=0), "runs_per_day=0: expected a number that is more than 0."),
        (dict(runs_per_day="many"), "runs_per_day='many'"),
        (dict(runs_per_day=True), "runs_per_day=True"),
        (dict(recover_ms=float("nan")), "recover_ms=nan"),
        (dict(recover_ms=-1), "recover_ms=-1"),
        (dict(recover_ms=5), "expires before any work is done"),
        (dict(recover_ms=60, redis_p999_ms=80), "take 80 ms here"),
        (dict(ttls_ms=[20]), "ttls_ms=20"),
        (dict(pause_ms=-1), "0 or more"),
        (dict(hard_cap_ms=0), "hard_cap_ms=0"),
        (dict(arrivals_per_s=0), "arrivals_per_s=0"),
        (dict(harm="yes"), "harm='yes'"),
    ],
)
def test_an_invalid_argument_is_named(given, part):
    with pytest.raises(LabkitError) as error:
        choose_ttl(HUNDRED, **{**DAY, **given})
    assert part in str(error.value)


@pytest.mark.slow
def test_a_million_durations_are_supported():
    values = np.random.default_rng(5).lognormal(5, 1, 1_000_000).tolist()
    text = str(choose_ttl(values, **DAY))
    assert "unknown: needs" not in text and "1,000,000 durations" in text


# -- the widget's model ---------------------------------------------------------------------------


def test_invalid_input_is_kept_along_with_the_last_valid_result():
    chooser = Chooser()
    example = chooser.choice
    assert example is not None and "the example" in str(example)
    chooser.set("text", "300 280 soon")
    assert chooser.fields["text"] == "300 280 soon" and '"soon"' in chooser.error
    assert chooser.choice is example, "the last good choice stays"
    chooser.set("text", "300 280 310 290 305")
    assert chooser.error == "" and len(chooser.choice.durations) == 5
    chooser.set("recover_ms", "soon")
    assert chooser.error == (
        'Acceptable wait after a crash (ms): "soon" is ambiguous or not a number. '
        "Use digits only, such as 5000."
    )
    chooser.set("recover_ms", "4 s")
    assert chooser.error == "" and "You allow 4,000 ms" in str(chooser.choice)


@pytest.mark.parametrize("text", ["20.000", "20,000", "1.200,5"])
def test_an_ambiguous_number_is_rejected(text):
    chooser = Chooser(runs_per_day=text)
    assert f'"{text}" is ambiguous or not a number' in chooser.error and chooser.choice is None


def test_a_doubtful_unit_must_be_confirmed_before_a_recommendation():
    seconds = "0.3 0.28 0.31 0.29 0.305"
    with pytest.raises(LabkitError, match=r'unit="s" if they are seconds.*confirmed'):
        choose_ttl(read_durations(seconds), **DAY)
    assert choose_ttl(read_durations(seconds).confirmed(), **DAY).max_ms == 0.31
    chooser = Chooser(text=seconds)
    assert chooser.choice is None and "read as milliseconds" in chooser.warnings[0]
    chooser.set("unit", "s")
    assert chooser.warnings == () and chooser.choice.max_ms == 310
    chooser.set("text", f"{seconds}\n305")
    assert "about a thousand times" in chooser.warnings[0]
    assert chooser.choice.max_ms == 310, "the last good choice stays"
    chooser.confirm()
    assert chooser.warnings == () and chooser.choice.max_ms == 305_000
    chooser.set("text", f"{seconds}\n306")
    assert chooser.warnings, "another number is another question"


def test_an_uploaded_file_is_used_until_text_is_entered():
    chooser = Chooser(text="300 280 310 290 305")
    chooser.upload("runs.csv", b"db_ms,all_ms\n1,10\n2,10\n3,10\n4,10\n5,10")
    assert "Several columns" in chooser.error
    chooser.set("column", "all_ms")
    assert "column all_ms of runs.csv" in str(chooser.choice)
    assert chooser.fields["text"] == "300 280 310 290 305"
    chooser.set("column", "")
    chooser.upload(
        "Müller.csv", "who;took\na;300\nb;280\nc;310\nd;290\ne;n/a\nf;390".encode("utf-16")
    )
    assert '"n/a", is not a duration' in chooser.error
    chooser.set("leave_out", "n/a, Total")
    assert chooser.error == "" and 'Set unit="s" if they are seconds' in chooser.warnings[0]
    chooser.set("unit", "s")
    assert "from 280,000 to 390,000 ms (column took of Müller.csv)" in str(chooser.choice)
    assert "Skipped 1 of 6 lines as requested (n/a, total)." in str(chooser.choice)
    chooser.set("unit", "")
    chooser.set("text", "300 280 310 290 390")
    assert chooser.error == "" and chooser.choice.max_ms == 390
    chooser.upload("x.xls", b"\x00")
    assert "x.xls is not UTF-8 or UTF-16 text" in chooser.error


def test_an_unknown_field_is_named():
    with pytest.raises(LabkitError, match="argument 'ttl'. Use one of: text, unit"):
        Chooser(ttl=3)
    with pytest.raises(LabkitError, match="unit='h': expected one of '', 'ms', 's'"):
        Chooser(unit="h")
