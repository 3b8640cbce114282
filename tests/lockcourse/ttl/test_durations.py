"""Parsing durations from pasted text and files, and the error messages for invalid input."""

from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from labkit.ttl import example_durations
from lockcourse.ttl.files import durations
from lockcourse.ttl.files.durations import read_durations, read_upload
from locklab.engine.model.errors import LabkitError
from tests.lockcourse.ttl.corpus import ASKED, READ, WRONG, judged, samples
from tests.lockcourse.ttl.example import RUNS, example_csv

FIVE = [280, 290, 300, 305, 310]


@pytest.mark.parametrize(
    "text",
    [
        "300 280 310 290 305",
        "300,280,310,290,305",
        "300, 280,\n310;290\t305\n",
        "300\r\n280\r\n\r\n# a comment\r\n310\r\n290\r\n305",
        "300|280|310|290|305",
        "[300, 280, 310, 290, 305]",
        "0.3s 280ms 0.31 s 290 ms 305ms",
        "took\n300\n280\n310\n290\n305",
        "took (ms)\n300\n280\n310\n290\n305",
        "job, took\na, 300 ms\nb, 280 ms\nc, 310 ms\nd, 0.29 s\ne, 305ms",
        "took_s\n.3\n.28\n.31\n.29\n.305",
        "job,took_ms\na,300\nb,280\nc,310\nd,290\ne,305",
        "job;took_s\na;0,3\nb;0,28\nc;0,31\nd;0,29\ne;0,305",
        '"job, its name"\ttook_ms\n"a\tb"\t300\nb\t280\nc\t310\nd\t290\ne\t305',
        "10:00:01,300,ok\n10:00:02,280,ok\n10:00:03,310,ok\n10:00:04,290,ok\n10:00:05,305,ok",
    ],
)
def test_common_text_formats_are_parsed(text):
    assert read_durations(text).ordered == pytest.approx(FIVE)


@pytest.mark.parametrize(
    ("text", "decimal", "first"),
    [
        ("1.200 980 990 995 999", ".", 1.2),
        ("1.200 980 990 995 999", ",", 980),
        ("1.200,5 980,5 990 995 999", ",", 980.5),
        ("1,200.5 980 990 995 999", ".", 980),
        ("0.120 1.200 0.3 0.4 0.5", None, 0.12),  # a leading 0 rules out a thousands separator
        ("job;ms\na;1.200,5\nb;980,5\nc;990\nd;995\ne;999", None, 980.5),
        ('job,ms\na,"1,200.5"\nb,980\nc,990\nd,995\ne,999', None, 980),
        ("0,3s; 0,28s; 0,31s; 0,29 s; 0,305 s", None, 280),
        ("0,3 s\n0,28 s\n0,31 s\n0,29 s\n0,305 s", None, 280),
        ("job,ms\na,1.200\nb,1.300\nc,1.4\nd,1.5\ne,1.6", None, 1.2),
    ],
)
def test_decimal_and_thousands_separators_are_resolved(text, decimal, first):
    assert read_durations(text, decimal=decimal).ordered[0] == pytest.approx(first)


@pytest.mark.parametrize("separator", ".,")
@pytest.mark.parametrize("layout", ["{}", "{} ms", "a;{}", 'a,"{}"'])
@pytest.mark.parametrize("header", [[], ["took_ms"]])
def test_the_separator_before_an_exponent_is_a_decimal_one(separator, layout, header):
    values = [f"{ms:.3E}".replace(".", separator) for ms in (*FIVE, 514.4)]
    lines = [*header, *values]
    assert read_durations("\n".join(map(layout.format, lines))).ordered == (*FIVE, 514.4)


def test_an_exponent_does_not_make_every_comma_a_decimal_one():
    assert read_durations("2.8E+02,2.9E+02,300,305,3.1E+02").ordered == tuple(FIVE)
    with pytest.raises(LabkitError, match="can be read in two ways"):
        read_durations("5,144E+02\n1,300\n2,280")
    with pytest.raises(LabkitError, match="is not a duration"):
        read_durations("5.144E+02 280 290 300 305", decimal=",")


def test_an_explicit_unit_is_applied():
    assert [*read_durations("0.3 0.28 0.31 0.29 0.305", unit="s").ordered] == FIVE
    assert read_durations([0.3, 0.28, 0.31, 0.29, 0.305], unit="s").ordered[0] == 280


def test_a_column_is_found_by_its_name_or_its_number():
    rows = "\n".join(f"{n},{ms}" for n, ms in enumerate(FIVE))
    assert [*read_durations(f"id, Took\n{rows}", column="took").ordered] == FIVE
    assert [*read_durations(rows, column=2).ordered] == FIVE


def test_a_file_is_read(tmp_path):
    path = tmp_path / "runs.csv"
    path.write_text("\ufeffjob,took_ms\r\n" + "".join(f"a,{ms}\r\n" for ms in FIVE), "utf-8")
    found = read_durations(path)
    assert [*found.ordered] == FIVE
    assert repr(found) == "5 durations from 280 to 310 ms (column took_ms of runs.csv)"
    assert read_durations(found) is found


OK = "300 280 310 290 305"


@pytest.mark.parametrize(
    ("source", "settings", "parts"),
    [
        ("", {}, ["empty", "Paste numbers such as"]),
        (" \n# only a comment", {}, ["empty"]),
        ("300", {}, ["1 duration", "too few", "at least 5"]),
        (f"{OK}\n0", {}, ["Line 2 is 0", "above 0"]),
        (f"{OK}\n\n-5\n-6", {}, ["Line 3 is -5", "1 more"]),
        (f"{OK} nan", {}, ["Line 1 is nan"]),
        (f"{OK}\nsoon", {}, ['Line 2, "soon", is not a duration', "such as 300 280.5"]),
        ("soon", {}, ['Line 1, "soon"']),
        ("300ms 280 310ms", {}, ['Line 1, "280", has no unit', "Add the missing units"]),
        (
            "312,5\n290,1\n300,0",
            {},
            ['Line 1, "312,5", can be read in two ways', "on a line of its own"],
        ),
        ("300\n280,5 290,5", {}, ['Line 2, "280,5", can be read']),
        ("980 1.200 1.350", {}, ['Line 1, "1.200", can be read', 'decimal="." or decimal=","']),
        ("1 200\n1 350\n980", {}, ['Line 1, "1 200", can be read']),
        ("1.200,5\n980,3", {}, ['Line 1, "1.200,5", can be read']),
        ("980; 1,200", {}, ['Line 1, "1,200", can be read']),
        ("job;ms\na;980\nb;1.200", {}, ['Line 3 (column ms), "1.200", can be read']),
        ("0.5; 0,7", {}, ['"0,7", is not a duration']),
        ("1.2.3 4 5", {}, ['"1.2.3", is not a duration']),
        ("0.5 0.7", {"decimal": ","}, ['Line 1, "0.5", is not a duration']),
        (OK, {"decimal": ";"}, ['the decimal separator must be "." or ","']),
        (OK, {"unit": "h"}, ["unit='h'", "ms, s"]),
        ("a,b\n1,2\n3,4", {}, ["Several columns", "a, b", "column="]),
        ("a,b\n1,2\n3,4", {"column": "c"}, ['No column "c"', "a, b"]),
        ("a,b\nx,y\nx,y", {}, ["No column contains numbers", "a, b"]),
        ("a,ms\nx,1\nx,2\nx,\nx,4", {}, ['Line 4 (column ms), "", is not a duration']),
        ("a,ms\nx,1\nx,2\nx\nx,4", {}, ["Line 4"]),
        ("a,ms\nx,1\nx,2\nx,0\nx,4", {}, ["Line 4 (column ms) is 0"]),
        ([], {}, ["0 durations"]),
        ([300, None, 1], {}, ["Value 2 of 3 is None"]),
        ([300, "x", 1], {}, ["Value 2 of 3 is 'x'"]),
        ([300, float("inf"), 1], {}, ["Value 2 of 3 is inf"]),
        (5, {}, ["5 is not a list of durations"]),
        (Path("no such file.csv"), {}, ["no such file.csv cannot be read", "current directory"]),
    ],
)
def test_invalid_input_is_reported_with_its_location(source, settings, parts):
    with pytest.raises(LabkitError) as error:
        read_durations(source, **settings)
    assert [part for part in parts if part not in str(error.value)] == [], str(error.value)


@pytest.mark.parametrize(
    ("content", "part"),
    [
        (b"PK\x03\x04\x00\x00", "x.csv is not UTF-8 or UTF-16 text.*in Excel: CSV UTF-8"),
        (b"\x1f\x8b\x08\x00", "x.csv is not UTF-8 or UTF-16 text"),
        ("300\n310".encode("utf-16")[:-1], "x.csv is not UTF-8 or UTF-16 text"),
        (b"300\n310\n32\x000\n3300\n", "Line 3 of x.csv is not UTF-8 or UTF-16 text"),
        (b"1" * 50_000_001, "exceeds the limit of 50 MB"),
    ],
)
def test_an_unreadable_file_is_rejected_with_the_reason(tmp_path, content, part):
    path = tmp_path / "x.csv"
    path.write_bytes(content)
    with pytest.raises(LabkitError, match=part):
        read_durations(path)


def test_values_that_look_like_seconds_produce_a_warning():
    assert 'Set unit="s"' in repr(read_durations("0.3 0.28 0.31 0.29 0.305"))
    assert read_durations("0.3 0.28 0.31 0.29 0.305", unit="ms").warnings == ()
    (doubt,) = read_durations(f"{OK}\n0.31").warnings
    assert "Line 2 is 0.31" in doubt and "a thousandth" in doubt
    (doubt,) = read_durations(f"0.3 0.28 0.31 0.29\n{305}", unit="s").warnings
    assert "Line 2 is 305" in doubt and "a thousand times" in doubt
    assert read_durations(f"{OK} 50000").warnings == (), "a run may take very long"


@pytest.mark.slow
def test_many_values_are_read():
    for source in (np.full(100_000, 187.5), "187.5\n" * 100_000, "took\n" + "187.5 ms\n" * 100_000):
        assert len(read_durations(source)) == 100_000


def test_the_example_file_matches_its_generator():
    from importlib.resources import files

    stored = (files("lockcourse.ttl") / "durations.csv").read_text("utf-8")
    assert stored == example_csv()
    found = example_durations()
    assert len(found) == RUNS and found.warnings == ()
    assert 170 < np.median(found.ordered) < 200 and found.ordered[-1] > 3_000


# -- Realistic files -------------------------------------------------------------------------------


@pytest.mark.slow
def test_no_ordinary_file_is_misread():
    found = [(sample, *judged(sample)) for sample in samples(250, seed=7)]
    assert [(sample.kind, why) for sample, how, why in found if how == WRONG] == []
    of = Counter(how for _, how, _ in found)
    assert of[READ] > 150 and of[ASKED] > 20, of
    refused = [(s.kind, why) for s, how, why in found if how not in (READ, ASKED) and s.right]
    assert refused == [], "whatever is asked about a good file can be answered"


@pytest.mark.parametrize(
    ("text", "right"),
    [
        ("duration_secs\n12\n33\n75\n8\n41", [8_000, 12_000, 33_000, 41_000, 75_000]),
        (
            "id,took\n8001,00:00:01\n8002,00:00:02\n8003,00:00:02\n8004,00:00:09\n8005,00:00:01",
            [1_000, 1_000, 2_000, 2_000, 9_000],
        ),
        ("300\u00a0ms\n280\u202fms\n310\u2009ms\n290 ms\n305ms", FIVE),
        ("Report durations\n\nrun,took_ms\na,300\nb,280\nc,310\nd,290\ne,305", FIVE),
        ("job,took_ms\n#1,300\na,280\nb,310\nc,290\nd,305", FIVE),
        ("sep=;\njob;took_ms\na;300\nb;280\nc;310\nd;290\ne;305", FIVE),
        ("job;took\n;ms\na;300\nb;280\nc;310\nd;290\ne;305", FIVE),
        ("job,took_ms\na,300\nb,280\njob,took_ms\nc,310\nd,290\ne,305", FIVE),
        (
            " id | took_ms\n----+----\n 1 | 300\n 2 | 280\n 3 | 310\n 4 | 290\n 5 | 305\n(5 rows)",
            FIVE,
        ),
        (
            "| id | took |\n|---|---|\n|1|300 ms|\n|2|280 ms|\n|3|310 ms|\n|4|290 ms|\n|5|305 ms|",
            FIVE,
        ),
        (
            "Job a done in 300 ms\n"
            "Job b done in 280 ms\nJob c done in 310 ms\nJob d done in .29 s\n"
            "Job e done in 305 ms",
            FIVE,
        ),
        ("wait_ms,duration_ms\n1,300\n2,280\n3,310\n4,290\n5,305", FIVE),
        ("Dauer (h)\n0,5\n0,25\n1,5\n0,1\n2", [360_000, 900_000, 1.8e6, 5.4e6, 7.2e6]),
        ("Dauer (hh:mm)\n0:05\n0:25\n1:05\n0:01\n0:30", [60_000, 3e5, 1.5e6, 1.8e6, 3.9e6]),
        ("1 min 12 s\n59 s\n1m 5s\nPT1M\n00:01:01.5", [59_000, 60_000, 61_500, 65_000, 72_000]),
        ("3,00E+02 ms\n2,80E+02 ms\n310 ms\n290 ms\n305 ms", FIVE),
        ("\uff13\uff10\uff10 ms\n280 ms\n310 ms\n290 ms\n305 \u33b3", None),
        ('[{"ms": 300}, {"ms": 280}, {"ms": 310}, {"ms": 290}, {"ms": 305}, {"job": "a"}]', FIVE),
    ],
)
def test_common_file_formats_are_read(text, right):
    if right is None:
        with pytest.raises(LabkitError, match="Line 5"):
            read_durations(text)
        return
    found = read_durations(text)
    assert found.ordered == pytest.approx(right) and found.warnings == ()


@pytest.mark.parametrize(
    ("text", "part", "answer", "right"),
    [
        ("1,300\n2,280\n3,310\n4,290\n5,305", "column=2", {"column": 2, "unit": "ms"}, FIVE),
        ("1 300\n2 280\n3 310\n4 290\n5 305", "column=2", {"column": 2, "unit": "ms"}, FIVE),
        (
            "1 300\n980\n2 350\n1 000\n990",
            "decimal=",
            {"decimal": "."},
            [980, 990, 1_000, 1_300, 2_350],
        ),
        (
            "7 300\n20 280\n30 310\n40 2900\n50 305",
            'column="..."',
            {"column": "2", "unit": "ms"},
            [280, 300, 305, 310, 2_900],
        ),
        ("300 280\n310 290\n305 1000", 'column="all"', {"column": "all"}, [*FIVE, 1_000]),
        (
            'x,"Dauer (s)"\na,"1,203"\nb,"2,350"\nc,"1,100"\nd,"4,015"\ne,"3,090"',
            'decimal=","',
            {"decimal": ","},
            [1_100, 1_203, 2_350, 3_090, 4_015],
        ),
        ("took\n300\n280\n310\n290\n305", 'unit="s"', {"unit": "ms"}, FIVE),
        (
            "Runs in seconds\ntook\n12\n33\n75\n8\n41",
            'unit="s"',
            {"unit": "s"},
            [8_000, 12_000, 33_000, 41_000, 75_000],
        ),
        (
            "took\n1:12\n0:59\n2:10\n1:00\n0:30",
            'unit="mm:ss"',
            {"unit": "mm:ss"},
            [30_000, 59_000, 60_000, 72_000, 130_000],
        ),
        ("300 ms\n280\n310 ms\n290\n305", 'unit="ms"', {"unit": "ms"}, FIVE),
        (
            "start_ms,end_ms\n1,300\n2,280\n3,310\n4,290\n5,305",
            'column="..."',
            {"column": "end_ms"},
            FIVE,
        ),
        (
            "a,slow\nb,300\nc,280\nd,310\ne,290\nf,305",
            'column="slow"',
            {"column": 2, "unit": "ms"},
            FIVE,
        ),
        ("ms,count\n300,1\n280,1\n310,1\n290,1\n305,1", 'column="ms"', {"column": "ms"}, FIVE),
        (
            "who;ms\na;300\nb;280\nc;310\nd;290\nMax;305",
            'leave_out="Max"',
            {"leave_out": "Max"},
            None,
        ),
        ("ms\n300\n280\n310\n290\n305\n1485", 'leave_out="1485"', {"leave_out": "1485"}, FIVE),
        ("ms\n300\n280\n310\n290\n305\ntimeout", "a TTL too short", {"leave_out": "timeout"}, FIVE),
        (
            "who,ms\na,300\nb,280\nc,310\nd,290\ne,305\nf,",
            "a TTL too short",
            {"leave_out": "empty"},
            FIVE,
        ),
    ],
)
def test_ambiguous_input_names_the_argument_that_resolves_it(text, part, answer, right):
    try:
        found = read_durations(text)
    except LabkitError as error:
        assert part in str(error)
    else:
        assert part in " ".join(found.warnings)
    if right is None:
        with pytest.raises(LabkitError, match="4 durations"):
            read_durations(text, **answer)
        return
    settled = read_durations(text, **answer)
    assert settled.ordered == pytest.approx(right) and settled.warnings == ()


@pytest.mark.parametrize(
    "text",
    [
        ">30000\n280\n300\n310\n290\n305",
        "timeout\n280\n300\n310\n290\n305",
        "a,timeout\nb,280\nc,300\nd,310\ne,290\nf,305",
        "job,ms\na,slow\nb,280\nc,300\nd,310\ne,290\nf,305",
        "a,9,000\nb,280\nc,300\nd,310\ne,290\nf,305",
        'job,ms\n"a,9000\nb,280\n"c",300\nd,310\ne,290\nf,305',
        "300\n#9000\n280\n310\n290\n305",
        "job,avg_ms,max_ms\na,1,2\nb,3,4\nc,5,6\nd,7,8\ne,9,10",
        "job,mean,user,max\na,1,2,3\nb,3,4,5\nc,5,6,7\nd,7,8,9\ne,9,10,11",
        "job,mean,system,max\na,1,2,3\nb,3,4,5\nc,5,6,7\nd,7,8,9\ne,9,10,11",
    ],
)
def test_the_longest_run_is_never_dropped(text):
    with pytest.raises(LabkitError, match=r"Line \d|summary"):
        read_durations(text)


@pytest.mark.parametrize("cell", ["#DIV/0!", "#N/A", "#NAME?", "#NV", "#¡VALOR!"])
@pytest.mark.parametrize("row", ["{}", "{};a"])
@pytest.mark.parametrize("line", [2, 4])
def test_a_spreadsheet_error_is_not_a_comment(cell, row, line):
    cells = ["took_ms", *FIVE]
    cells.insert(line - 1, cell)
    with pytest.raises(LabkitError, match=f"Line {line}.* is not a duration"):
        read_durations("\n".join(map(row.format, cells)))
    cells[line - 1] = "#NVMe disks!"
    assert [*read_durations("\n".join(map(row.format, cells))).ordered] == FIVE


def test_a_summary_row_is_skipped_with_a_note():
    rows = "run;ms\na;300\nb;280\nc;310\nd;290\ne;305\n"
    found = read_durations(f"{rows}Total;1485\nMittelwert;297\nMax;310")
    assert [*found.ordered] == FIVE and found.warnings == ()
    assert 'Line 7 ("Total", 1485) was skipped because it summarizes' in repr(found)
    assert len(read_durations(f"{rows}Max;9000")) == 6, "a person of that name"


@pytest.mark.parametrize("name", ["latency min", "latency_min", "latencyMin", "Latency Min."])
@pytest.mark.parametrize("other_column", ["", "job,"])
def test_a_trailing_min_needs_confirmation(name, other_column):
    text = "\n".join(f"{other_column}{cell}" for cell in (name, *FIVE))
    with pytest.raises(LabkitError, match="minutes or minimum"):
        read_durations(text).raise_if_unconfirmed()
    confirmed = read_durations(text, unit="min")
    assert (confirmed.warnings, confirmed.ordered[0]) == ((), 280 * 60_000)


@pytest.mark.parametrize("name", ["latency (min)", "latency in min", "latency_minutes"])
def test_unambiguous_minutes_need_no_confirmation(name):
    durations = read_durations("\n".join(map(str, (name, *FIVE))))
    assert (durations.warnings, durations.ordered[0]) == ((), 280 * 60_000)


@pytest.mark.parametrize("name", ["file.csv", "2026 runs.csv", "runs"])
def test_a_file_name_can_be_a_string(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path(name).write_text("\n".join(map(str, ("took_ms", *FIVE))), "utf-8")
    assert list(read_durations(name).ordered) == sorted(FIVE)


def test_a_missing_file_is_reported_as_a_file(tmp_path):
    with pytest.raises(LabkitError, match=r"missing\.csv cannot be read"):
        read_durations(str(tmp_path / "missing.csv"))


def test_a_long_line_that_ends_in_a_file_name_is_still_data():
    assert len(read_durations("300 " * 2_000 + "# from runs.csv")) == 2_000


@pytest.mark.parametrize("opening, closing", [("[", "]"), ('{"a":', "}")])
def test_deeply_nested_json_is_rejected(opening, closing):
    with pytest.raises(LabkitError, match="nested too deeply"):
        read_durations(opening * 100_000 + "1" + closing * 100_000 + "\n")


@pytest.mark.parametrize(
    ("text", "limit"),
    [
        ("300\n" * 11, "10 lines"),
        ("300\r" * 11, "10 lines"),
        ("300, " * 31, "30 values"),
        ("[" + ",".join(['{"ms":300}'] * 11) + "]", "10 objects"),
        ("".join(f'{{"ms":300,"key{n}":1}}\n' for n in range(6)), "30 values"),
    ],
)
def test_input_with_too_many_lines_or_values_is_rejected(monkeypatch, text, limit):
    monkeypatch.setattr(durations, "MAX_LINES", 10)
    monkeypatch.setattr(durations, "MAX_VALUES", 30)
    assert len(read_durations("300\r\n" * 10)) == 10
    with pytest.raises(LabkitError, match=f"exceeds the limit of {limit}"):
        read_durations(text)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ('```json\n[\n{"ms": 12},\n{"ms": 13}\n]\n```', "line 1 has a Markdown code fence"),
        ('[\n// Monday\n{"ms": 12},\n{"ms": 13}\n]', "line 2 has a comment"),
        ("[\n12, // Monday\n13\n]", "line 2 has a comment"),
        ('[{"ms": 12},\n{"ms": 13', ".* line 2"),
        ('{"ms": 12}\n{"ms": 13}\n{"ms": ', ".* line 3"),
    ],
)
def test_a_broken_json_file_gets_its_syntax_error(tmp_path, text, problem):
    (path := tmp_path / "runs.json").write_text(text)
    for read in (lambda: read_durations(path), lambda: read_upload(text.encode(), path.name)):
        with pytest.raises(LabkitError, match=f"runs.json is not valid JSON: {problem}"):
            read()


def test_valid_json_keeps_its_own_error():
    with pytest.raises(LabkitError, match="soon"):
        read_upload(b'[{"ms": 12}, {"ms": "soon"}]', "runs.json")
