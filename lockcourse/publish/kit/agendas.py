"""Read `agendas.toml`, and give each activity of a workshop its start time.

`python -m lockcourse.publish.kit.agendas` prints the table for the trainer's guide.
"""

import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

Kind = Literal["talk", "discussion", "exercise", "buffer", "break"]


@dataclass(frozen=True, kw_only=True)
class Activity:
    """One row of an agenda. `start` is in minutes, and `agendas.toml` explains the other fields."""

    id: str
    start: int
    kind: Kind
    minutes: int
    title: str
    what: str
    checkpoint: str = ""
    optional: bool = False

    @property
    def end(self) -> int:
        return self.start + self.minutes

    @property
    def checkpoint_time(self) -> int:
        """Just after half time, so that the trainer can still help a pair that is stuck."""
        return self.start + self.minutes // 2 + 1


@dataclass(frozen=True, kw_only=True)
class Agenda:
    """A workshop. `length` is the advertised number of minutes, including breaks."""

    id: str
    title: str
    length: int
    covers: str
    activities: tuple[Activity, ...]

    def minutes(self, kind: Kind) -> int:
        return sum(activity.minutes for activity in self.activities if activity.kind == kind)


def load() -> list[Agenda]:
    data = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
    agendas = []
    for name, entry in data["agendas"].items():
        base = data["agendas"][entry["extends"]] if "extends" in entry else {}
        minutes = base.get("minutes", {}) | entry.get("minutes", {})
        closing = (data | base | entry)["closing"]
        activities: list[Activity] = []
        for key in [*base.get("activities", []), *entry["activities"], *closing]:
            fields = data["activities"][key] | ({"minutes": minutes[key]} if key in minutes else {})
            start = activities[-1].end if activities else 0
            activities.append(Activity(id=key, start=start, **fields))
        agendas.append(
            Agenda(
                id=name,
                title=entry["title"],
                length=entry["length"],
                covers=entry["covers"],
                activities=tuple(activities),
            )
        )
    return agendas


def clock(minutes: int) -> str:
    """Format the time since the start, such as "1:05"."""
    return f"{minutes // 60}:{minutes % 60:02}"


def guide_table() -> str:
    """Return an overview of the agendas as Markdown."""
    overview = [
        "| Agenda | Covers | Exercises | Discussion | Talk | Buffer | Breaks |",
        "|---|---|--:|--:|--:|--:|--:|",
    ]
    kinds: tuple[Kind, ...] = ("exercise", "discussion", "talk", "buffer", "break")
    for agenda in load():
        times = " | ".join(clock(agenda.minutes(kind)) for kind in kinds)
        overview.append(f"| {agenda.title} ({clock(agenda.length)}) | {agenda.covers} | {times} |")
    return "\n".join(overview)


if __name__ == "__main__":
    print(guide_table())
