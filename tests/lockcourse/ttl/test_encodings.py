"""Durations and records in the encodings that editors, shells and spreadsheets write."""

import json
from pathlib import Path
from typing import Any

import pytest

from lockcourse.checklist.model import MODEL_VERSION
from lockcourse.checklist.saved import load_file
from lockcourse.checklist.view.document import FORMAT
from lockcourse.ttl.files.durations import read_durations, read_upload
from lockcourse.ttl.files.text import replace_surrogates
from locklab.engine.model.errors import LabkitError

FIVE = (280, 290, 300, 305, 310)
REFUSAL = "runs.csv is not UTF-8 or UTF-16 text. Save the file as UTF-8 (in Excel: CSV UTF-8)."


def table(header: str, row: str, *footer: str) -> str:
    return "\r\n".join([header, *map(row.format, FIVE), *footer, ""])


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_microseconds_are_read_from_unicode(encoding: str) -> None:
    content = table("job;duration (µs)", "Müller \ufffd;{}000").encode(encoding)
    assert read_upload(content, "runs.csv").ordered == FIVE


def test_joined_files_may_each_have_a_byte_order_mark() -> None:
    content = table("took_ms;job", "{};a").encode("utf-8-sig") * 2
    assert read_upload(content, "runs.csv").ordered == tuple(sorted(FIVE * 2))


@pytest.mark.parametrize(
    ("text", "options"),
    [
        (table("job;took_ms", "Müller;{}"), {}),
        (table("Größe;took_ms", "7;{}"), {}),
        (table("Unités;took_ms", "7;{}"), {}),  # not the unit "s"
        (table("Descripción;took_ms", "a;{}"), {}),  # not the count "n"
        (table("numéro;Zeit", "7;{}"), {"unit": "ms"}),
        (table("Preis;Zeit", "12 €;{}"), {"unit": "ms"}),
        (table("wait (µs);took_ms", "7 µs;{}"), {}),
        (table("März\r\njob;took_ms", "a;{}"), {}),
        (table("März, in ms\r\njob;took", "a;{}"), {"unit": "ms"}),
        (table("# März\r\ntook_ms", "{}"), {}),
        (table("job;took_ms", "a;{}", "Médiane;300", "Längste;310"), {}),
        (table("job;took_ms", "Müller;{}", "test;läuft"), {"leave_out": "test"}),
    ],
)
def test_windows_1252_is_ignored_where_it_is_not_used(
    text: str, options: dict[str, Any], tmp_path: Path
) -> None:
    (path := tmp_path / "runs.csv").write_text(text, "cp1252")
    for found in (
        read_durations(path, **options),
        read_upload(path.read_bytes(), path.name, **options),
    ):
        assert (found.ordered, found.warnings) == (FIVE, ())
        assert all(map(str.isprintable, found.notes))


@pytest.mark.parametrize(
    ("text", "options"),
    [
        (table("duration (µs)", "{}"), {}),
        (table("job;duration (µs)", "a;{}"), {}),
        (table("job;duration (µs)", "a;{}"), {"column": 2}),
        (table("job;duration_µs", "a;{}"), {}),
        (table("job;duration\r\n;µs", "a;{}"), {}),
        (table("Runs in µs\r\njob;duration", "a;{}"), {}),
        (table("durée;Zeit", "{};7"), {}),
        (table("took", "{} µs"), {}),
        (table("", "job {} µs"), {}),
        (table("Dauer;Zeit", "{} µs;7"), {}),
        (table("x;Zeit", "{} µs;7"), {}),
        (table("Dauer;Zeit", "1\u00a0{};7"), {}),
        (table("job;took_ms", "a;{}", "b;läuft"), {}),
        (table("took_ms;Häufigkeit", "{};7"), {}),
        (table("job;took_ms", "a;{}", "Müller;9000"), {"leave_out": "Müller"}),
    ],
)
def test_windows_1252_is_refused_where_it_is_used(text: str, options: dict[str, Any]) -> None:
    with pytest.raises(LabkitError) as error:
        read_upload(text.encode("cp1252"), "runs.csv", **options)
    assert str(error.value) == REFUSAL


def test_an_error_that_quotes_windows_1252_says_how_to_save_the_file(tmp_path: Path) -> None:
    (path := tmp_path / "runs.csv").write_text(table("job;durée", "a;{}"), "cp1252")
    with pytest.raises(LabkitError) as error:
        read_durations(path, column="durée")
    assert str(error.value) == f'No column "durée": runs.csv has the columns job, dur?e. {REFUSAL}'


def record(name: str) -> str:
    data = {"format": FORMAT, "model": MODEL_VERSION, "name": name, "answers": {}}
    return json.dumps(data, ensure_ascii=False)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_record_may_contain_a_replacement_character(encoding: str, tmp_path: Path) -> None:
    (path := tmp_path / "a.json").write_text(record("Größe \ufffd"), encoding)
    assert load_file(path).typed == {"name": "Größe \ufffd"}


def test_a_record_in_windows_1252_is_refused(tmp_path: Path) -> None:
    (path := tmp_path / "a.json").write_text(record("Größe"), "cp1252")
    saved = load_file(path)
    assert saved.decision is None
    assert saved.problems[0].startswith("a.json is not UTF-8 or UTF-16 text.")


def test_only_surrogates_are_replaced() -> None:
    assert replace_surrogates("K\udcf6ln, Köln \ufffd 🔒") == "K?ln, Köln \ufffd 🔒"
