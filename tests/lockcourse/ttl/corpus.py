"""Seeded, realistic duration files, each with its expected values.

The files vary in language, unit, separators, extra columns, surrounding text and encoding.

    python -m tests.lockcourse.ttl.corpus 400  # parse 400 files and print those that are misread
"""

import random
import re
import sys
from collections import Counter
from dataclasses import dataclass, field

from lockcourse.ttl.files.durations import read_upload
from locklab.engine.model.errors import LabkitError

READ, ASKED, REFUSED, WRONG = "read right", "asked", "refused with the cause", "silently wrong"

UNITS = {"ms": 1, "s": 1_000, "min": 60_000, "us": 0.001}
#: Unit -> column names that state it.
NAMES = {
    "ms": [
        "duration_ms",
        "durationMs",
        "took [ms]",
        "Dauer (ms)",
        "Laufzeit in Millisekunden",
        "elapsed_millis",
        "time_msec",
        "durée (ms)",
        "duración_ms",
        "Antwortzeit/ms",
        "ms",
        "duration_milliseconds",
        "ExecutionTimeMs",
        "tempo de execução (ms)",
    ],
    "s": [
        "duration_s",
        "duration_secs",
        "elapsedSeconds",
        "Dauer (s)",
        "Dauer [Sek.]",
        "Laufzeit in Sekunden",
        "durée (secondes)",
        "tiempo_segundos",
        "durata (secondi)",
        "Seconds",
        "took (sec)",
        "runtime_seconds",
        "czas [s]",
        "duur (seconden)",
    ],
    "min": ["Dauer (min)", "duration_minutes", "Minuten", "Laufzeit [Min.]", "durée (minutes)"],
    "us": ["duration_us", "Laufzeit (µs)", "time (μs)", "elapsed_usec", "durationMicros"],
}
PLAIN = ["duration", "took", "Dauer", "Laufzeit", "elapsed", "durée", "runtime", "Zeit", "time"]
JOBS = ["report", "mail", "Rechnung", "import", "close day", "Müller GmbH", "stock, nightly"]


@dataclass
class Sample:
    """A file with its right values.

    Attributes:
        right: in ms; None where a file holds something that is no duration.
        answers: the arguments that settle whatever can be asked about it.
    """

    kind: str
    content: bytes
    right: list[float] | None
    answers: dict[str, str] = field(default_factory=dict)


def samples(count: int, seed: int = 1) -> list[Sample]:
    """So many files. The same seed gives the same ones."""
    rng = random.Random(seed)
    return [_sample(rng) for _ in range(count)]


def _sample(rng: random.Random) -> Sample:
    unit = rng.choice(["ms", "ms", "ms", "s", "s", "min", "us"])
    numbers = _numbers(rng, unit)
    make = rng.choice(
        [_list, _table, _table, _table, _table, _written, _drawn, _clocks, _marked, _bad, _objects]
    )
    kind, text, right, answers = make(rng, unit, numbers)
    saved, content = _saved(rng, text)
    return Sample(f"{kind}, {saved}", content, right, answers)


def _numbers(rng: random.Random, unit: str) -> list[float]:
    """Durations in their unit: most alike, a few long ones, as jobs are."""
    median, digits = {
        "ms": (rng.choice([80, 350, 1_900, 12_000]), rng.choice([0, 0, 1, 3])),
        "s": (rng.choice([0.4, 2, 40, 95]), rng.choice([0, 1, 2, 3])),
        "min": (4, rng.choice([1, 2])),
        "us": (350_000, 0),
    }[unit]
    found = [round(rng.lognormvariate(0, 0.5) * median, digits) for _ in range(rng.randint(8, 30))]
    found[rng.randrange(len(found))] = round(median * 7.3, digits)
    return [max(number, 10**-digits) for number in found]


def _text(number: float, decimal: str, thousands: str = "") -> str:
    whole, _, part = f"{number:,.6f}".partition(".")
    part = part.rstrip("0")
    return whole.replace(",", thousands) + (decimal + part if part else "")


def _style(rng: random.Random) -> tuple[str, str]:
    """The mark before decimals, and the one between thousands."""
    return rng.choice(
        [
            (".", ""),
            (".", ""),
            (".", ","),
            (",", ""),
            (",", "."),
            (",", "\u00a0"),
            (",", "\u202f"),
            (",", " "),
            (".", "'"),
            (".", "’"),
        ]
    )


def _right(numbers: list[float], unit: str) -> list[float]:
    return sorted(number * UNITS[unit] for number in numbers)


def _list(rng: random.Random, unit: str, numbers: list[float]):
    decimal, thousands = _style(rng)
    lines = [_text(number, decimal, thousands) for number in numbers]
    answers = {"decimal": decimal, "unit": unit}
    how = rng.choice(["no header", "header", "title and header", "comment"])
    if how != "no header":
        lines.insert(0, {"comment": "# measured last week"}.get(how) or rng.choice(NAMES[unit]))
    if how == "title and header":
        lines.insert(0, "Durations of the job")
    return f"list, {how}, {unit}, {decimal!r} {thousands!r}", lines, _right(numbers, unit), answers


def _table(rng: random.Random, unit: str, numbers: list[float]):
    decimal, thousands = _style(rng)
    sign = ";" if decimal == "," and rng.random() < 0.8 else rng.choice(",;\t")
    output = rng.random() < 0.85
    name = rng.choice(NAMES[unit] if output else PLAIN)
    columns = {
        "id": [str(8_001 + n) for n in range(len(numbers))],
        "started_at": [f"2026-03-02 10:{n:02}:07" for n in range(len(numbers))],
        "Uhrzeit": [f"10:{n:02}:07" for n in range(len(numbers))],
        "job": [rng.choice(JOBS) for _ in numbers],
        "status": [rng.choice(["200", "200", "500"]) for _ in numbers],
        "attempts": [rng.choice("1112") for _ in numbers],
        "memory_mb": [str(rng.randint(20, 90)) for _ in numbers],
    }
    beside = rng.sample(sorted(columns), rng.randint(1, 4))
    place = rng.randint(0, len(beside))
    names = [*beside[:place], name, *beside[place:]]
    cells = [_text(number, decimal, thousands) for number in numbers]
    rows = [
        [*(columns[b][n] for b in beside[:place]), cell, *(columns[b][n] for b in beside[place:])]
        for n, cell in enumerate(cells)
    ]
    more = rng.choice(["", "", "title", "padded title", "total", "blank lines", "sep", "comment"])
    if more == "total" and "job" in beside:
        whole = [""] * len(names)
        whole[names.index("job")] = rng.choice(["Total", "Summe", "TOTAL:", "Somme"])
        whole[place] = _text(sum(numbers), decimal, thousands)
        rows.append(whole)
    always = rng.random() < 0.3
    lines = [sign.join(_cell(cell, sign, always) for cell in row) for row in [names, *rows]]
    if more == "title":
        lines = ["Report of March 2026", "", *lines]
    if more == "padded title":
        lines = ["Report" + sign * (len(names) - 1), sign * (len(names) - 1), *lines]
    if more == "blank lines":
        lines[3:3] = ["", sign * (len(names) - 1)]
    if more == "sep":
        lines.insert(0, f"sep={sign}")
    if more == "comment":
        lines.insert(0, "# exported by hand, twice")
    answers = {"decimal": decimal, "unit": unit, "column": name}
    return (
        f"table {sign!r} {more}, {name}, {decimal!r} {thousands!r}",
        lines,
        _right(numbers, unit),
        answers,
    )


def _cell(text: str, sign: str, always: bool) -> str:
    return '"' + text.replace('"', '""') + '"' if always or sign in text or '"' in text else text


def _written(rng: random.Random, unit: str, numbers: list[float]):
    """Every value with its unit, some with another one."""
    decimal = rng.choice(".,")
    space = rng.choice(["", " ", "\u00a0", "\u202f"])
    name = {
        "ms": "ms",
        "s": rng.choice(["s", "sec", "Sek."]),
        "min": "min",
        "us": rng.choice(["µs", "μs", "us"]),
    }[unit]
    cells = [_text(number, decimal) + space + name for number in numbers]
    cells[2] = "1" + decimal + "5" + space + "s"
    right = sorted([*(n * UNITS[unit] for k, n in enumerate(numbers) if k != 2), 1_500])
    lines, kind = cells, "list"
    if rng.random() < 0.5:
        kind, lines = (
            "table",
            ["id;job;took", *(f"{n};x;{cell}" for n, cell in enumerate(cells, 1))],
        )
    return f"{kind} with units, {decimal!r} {space!r} {name}", lines, right, {"decimal": decimal}


def _drawn(rng: random.Random, unit: str, numbers: list[float]):
    """As databases and Markdown draw tables."""
    name = rng.choice([name for name in NAMES[unit] if "|" not in name])
    how = rng.choice(["psql", "mysql", "Markdown", "aligned"])
    rows = [("id", name), *((str(n), _text(number, ".")) for n, number in enumerate(numbers, 7))]
    lines = [f" {a:>5} | {b:>30} " for a, b in rows]
    if how == "psql":
        lines = [lines[0], "-" * 7 + "+" + "-" * 32, *lines[1:], f"({len(numbers)} rows)"]
    elif how == "mysql":
        rule = "+" + "-" * 7 + "+" + "-" * 32 + "+"
        lines = [
            rule,
            f"|{lines[0]}|",
            rule,
            *(f"|{line}|" for line in lines[1:]),
            rule,
            f"{len(numbers)} rows in set (0.01 sec)",
        ]
    elif how == "Markdown":
        lines = [f"|{lines[0]}|", "|---|---:|", *(f"|{line}|" for line in lines[1:])]
    else:
        lines = [f"{a:<8}{b:>30}" for a, b in rows]
    return (
        f"{how}, {name}",
        lines,
        _right(numbers, unit),
        {"column": name, "unit": unit, "decimal": "."},
    )


def _clocks(rng: random.Random, unit: str, numbers: list[float]):
    """HH:MM:SS, MM:SS, "1 min 12 s"."""
    seconds = [max(1, round(number * UNITS[unit] / 1_000)) for number in numbers]
    how = rng.choice(["h:m:s", "m:s", "words"])
    form = {
        "h:m:s": lambda s: f"{s // 3600:02}:{s // 60 % 60:02}:{s % 60:02}",
        "m:s": lambda s: f"{s // 60}:{s % 60:02}",
        "words": lambda s: f"{s // 60} min {s % 60} s",
    }[how]
    lines = ["id,took", *(f"{8_000 + n},{form(s)}" for n, s in enumerate(seconds))]
    if rng.random() < 0.4:
        lines = [form(s) for s in seconds]
    return f"clock {how}", lines, sorted(s * 1_000.0 for s in seconds), {"unit": "mm:ss"}


def _marked(rng: random.Random, unit: str, numbers: list[float]):
    """Rows whose number begins with the sign of a comment, or a summary at the end."""
    name = rng.choice(NAMES[unit])
    cells = [_text(number, ".") for number in numbers]
    lines = [f"job;{name}", *(f"{'#' * (n < 2)}{n + 1};{cell}" for n, cell in enumerate(cells))]
    if rng.random() < 0.5:
        lines += [
            f"Total;{_text(sum(numbers), '.')}",
            f"Average;{_text(sum(numbers) / len(numbers), '.')}",
            f"Max;{_text(max(numbers), '.')}",
        ]
    return f"marked, {name}", lines, _right(numbers, unit), {"unit": unit, "decimal": "."}


def _bad(rng: random.Random, unit: str, numbers: list[float]):
    """One run has no duration: it is never left out in silence, wherever it stands."""
    what = rng.choice(["timeout", "NaN", "-5", ">30000", "", "failed", "n/a", "0", "~300", "?"])
    cells = [_text(number, ".") for number in numbers]
    cells[place := rng.choice([0, 0, 3, len(cells) - 1])] = what
    how = rng.choice(["list", "table without names", "table"])
    if how == "list":
        lines = [cell for cell in cells if cell or how != "list"]
        what = what or "timeout"
        lines = cells if cells[place] else [*cells[:place], what, *cells[place + 1 :]]
    else:
        lines = [f"{chr(97 + n % 26)},{cell}" for n, cell in enumerate(cells)]
        lines[:0] = [f"job,{rng.choice(NAMES[unit])}"] * (how == "table")
    return f"bad entry {what!r} in line {place + 1}, {how}", lines, None, {}


def _objects(rng: random.Random, unit: str, numbers: list[float]):
    name = rng.choice([name for name in NAMES[unit] if '"' not in name])
    entries = [
        f'{{"job": "a", "attempt": 1, "context": {{"{name}": {_text(number, ".")}}}}}'
        for number in numbers
    ]
    lines = entries
    if rng.random() < 0.5:
        lines = ["[", *(f"  {entry}," for entry in entries[:-1]), entries[-1], "]"]
    return f"JSON, {name}", lines, _right(numbers, unit), {"unit": unit}


def _saved(rng: random.Random, lines: list[str]) -> tuple[str, bytes]:
    """The bytes, as editors and spreadsheets write them."""
    text = rng.choice(["\n", "\n", "\r\n"]).join(lines) + rng.choice(["\n", "", "\n\n"])
    how = rng.choice(["utf-8", "utf-8", "utf-8-sig", "utf-16", "cp1252"])
    if how == "cp1252" and re.search("[µéóçã’\u00a0]", text):
        how = "utf-8-sig"  # The durations or their header have these, and would be refused.
    try:
        return how, text.encode(how)
    except UnicodeEncodeError:
        return "utf-8", text.encode()


def judged(sample: Sample) -> tuple[str, str]:
    """What becomes of a file, and why. What is asked is answered, and has to be settled by that."""
    answers: dict[str, str] = {}
    while True:
        try:
            found = read_upload(sample.content, "runs.csv", **answers)
            output = " ".join(found.warnings)
        except LabkitError as error:
            found, output = None, str(error)
        asked = {*re.findall(r'\b(unit|decimal|column)="', output)} & sample.answers.keys()
        if found and (not output or asked <= answers.keys()):
            how = ASKED if answers else READ
            return how if _same(found.ordered, sample.right) else WRONG, f"{answers} {found}"
        if sample.right is None or asked <= answers.keys():
            return REFUSED, f"{answers} {output}"
        answers |= {name: sample.answers[name] for name in asked}


def _same(found, right: list[float] | None) -> bool:
    return (
        right is not None
        and len(found) == len(right)
        and all(abs(a - b) <= 1e-6 * b for a, b in zip(found, right, strict=True))
    )


if __name__ == "__main__":
    results = [(sample, *judged(sample)) for sample in samples(int(sys.argv[1]))]
    print(Counter(how for _, how, _ in results))
    for sample, how, why in results:
        if how in sys.argv[2:] or how == WRONG:
            print(f"\n{how}: {sample.kind}\n{sample.content[:300]!r}\n{why}\nright: {sample.right}")
