"""The input and the result of the TTL chooser, independent of any widget."""

from functools import lru_cache
from typing import Any

from lockcourse.ttl.calculation import Row, TtlChoice, choose_ttl, example_durations
from lockcourse.ttl.files.durations import Durations, read_durations, read_upload
from lockcourse.ttl.files.typed import parse_duration, parse_number
from locklab.engine.model.errors import LabkitError

#: Each field's label and default. Numbers use text fields so that we can report invalid input.
FIELDS: dict[str, tuple[str, Any]] = {
    "text": ("Durations: paste numbers or a table", ""),
    "unit": ("Unit (if the data has none)", ""),
    "decimal": ("Decimal separator", ""),
    "column": ("Column (if there are several)", ""),
    "leave_out": ("Entries to skip, such as n/a, Total", ""),
    "runs_per_day": ("Runs per day", "20000"),
    "recover_ms": ("Acceptable wait after a crash (ms)", "5000"),
    "redis_p999_ms": ("Redis round trip, p99.9 (ms)", "5"),
    "final_write_p99_ms": ("Final write, p99 (ms)", "10"),
    "harm": ("Overlapping runs", True),
    "can_renew": ("The work", True),
}
#: The (label, value) options of each dropdown.
CHOICES: dict[str, tuple[tuple[str, Any], ...]] = {
    "unit": (
        *(("from the column name, otherwise ms", ""), ("ms", "ms"), ("s", "s"), ("minutes", "min")),
        *(("µs", "us"), ("ns", "ns"), ("minutes:seconds", "mm:ss"), ("hours:minutes", "hh:mm")),
    ),
    "decimal": (("detect automatically", ""), ("a point: 1,200.5", "."), ("a comma: 1.200,5", ",")),
    "harm": (
        ("damage data or cost money (correctness)", True),
        ("only waste work (efficiency)", False),
    ),
    "can_renew": (("can renew its lease between batches", True), ("cannot renew its lease", False)),
}
_NUMBERS = ("runs_per_day", "recover_ms", "redis_p999_ms", "final_write_p99_ms")
# Cache the parsed durations, so that editing a numeric field does not parse them again.
_parse_text, _parse_upload = lru_cache(2)(read_durations), lru_cache(2)(read_upload)


class Chooser:
    """The state of the form, independent of any widget.

    Attributes:
        fields: the raw input, by field name.
        file: the name and content of the latest upload. Editing the pasted durations clears it.
        choice: the recommendation for the last valid input.
        error: why the current input is invalid, or "" if it is valid.
        warnings: warnings about the data. They block a new result until `confirm` is called.
    """

    def __init__(self, **initial: Any) -> None:
        unknown = initial.keys() - FIELDS.keys()
        if unknown:
            raise LabkitError(
                f"Unknown argument {sorted(unknown)[0]!r}. Use one of: {', '.join(FIELDS)}."
            )
        self.fields = {name: default for name, (_, default) in FIELDS.items()} | initial
        for name, options in CHOICES.items():
            if self.fields[name] not in [value for _, value in options]:
                possible = ", ".join(repr(value) for _, value in options)
                raise LabkitError(f"{name}={self.fields[name]!r}: expected one of {possible}.")
        self.file: tuple[str, bytes] | None = None
        self.error = ""
        self.choice: TtlChoice | None = None
        self._numbers: dict[str, Any] = {}
        self.warnings = self._confirmed = tuple[str, ...]()
        self._recalculate()

    def set(self, field: str, value: Any) -> None:
        """Update one field and recalculate."""
        self.fields[field] = value
        if field == "text":
            self.file = None
        self._recalculate()

    def upload(self, name: str, content: bytes) -> None:
        """Use the durations from a file. Any pasted text is kept but ignored."""
        self.file = name, content
        self._recalculate()

    def confirm(self) -> None:
        """Accept the current warnings. Different warnings will need a new confirmation."""
        self._confirmed = self.warnings
        self._recalculate()

    @property
    def durations(self) -> Durations:
        """The durations from the upload, the pasted text or the sample data, in that priority."""
        options = {
            name: self.fields[name].strip() or None for name in ("unit", "decimal", "column")
        }
        skipped = tuple(entry.strip() for entry in self.fields["leave_out"].split(","))
        if self.file is not None:
            name, content = self.file
            return _parse_upload(content, name, **options, leave_out=skipped)
        if self.fields["text"].strip():
            # The newline marks this as data, so a file name is never read and cached.
            return _parse_text(self.fields["text"] + "\n", **options, leave_out=skipped)
        return example_durations()

    def costs(self, ttl_ms: int) -> Row:
        """Estimate what a TTL would cost, for the input behind `choice`."""
        assert self.choice is not None
        rows = choose_ttl(self.choice.durations, ttls_ms=[ttl_ms], **self._numbers).rows
        return next(row for row in rows if row.ttl_ms == ttl_ms)

    def _recalculate(self) -> None:
        self.warnings, self.error = (), ""
        try:
            numbers: dict[str, Any] = {
                name: _parse_number(name, self.fields[name]) for name in _NUMBERS
            }
            durations = self.durations
            if durations.warnings != self._confirmed:
                self.warnings = durations.warnings
            if not self.warnings:
                work = {name: self.fields[name] for name in ("harm", "can_renew")}
                self.choice = choose_ttl(durations.confirmed(), **work, **numbers)
                self._numbers = numbers
        except LabkitError as error:
            self.error = str(error)


def _parse_number(name: str, text: Any) -> float:
    """Parse a number, with an optional unit for times. Reject ambiguous input like "20.000"."""
    parsed = parse_duration(str(text)) if name.endswith("_ms") else parse_number(str(text))
    if isinstance(parsed, str):
        label, default = FIELDS[name]
        raise LabkitError(
            f'{label}: "{text}" is ambiguous or not a number. Use digits only, such as {default}.'
        )
    return float(parsed)
