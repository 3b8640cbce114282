"""Crop a stored timeline to its lanes, so that it can be enlarged, and locate its steps."""

import re
from base64 import b64encode
from typing import NamedTuple
from xml.etree import ElementTree

_HEADER_HEIGHT = 44
_GRID_LINE = re.compile(r"M([\d.]+) ([\d.]+)V.*V([\d.]+)")
#: The classes of the texts under a worker's steps, including the badge of the decisive step.
_WORKER_TEXTS = ("label", "result", "strong said")
#: The largest type that keeps neighbouring labels apart. Python's return values are left out.
_PROJECTOR_STYLE = (
    "<style>.label,.result{font-size:15px}.strong.said{font-size:14px}"
    ".small.quiet:not(.code){display:none}</style>"
)


class Step(NamedTuple):
    number: int
    x: float
    text: str


class Row(NamedTuple):
    """The part of an image that shows one row of steps. Long timelines have two rows."""

    image_width: float
    image_height: float
    top: float
    height: float
    steps: list[Step]


def rows(svg: str) -> list[Row]:
    """Pair each step in the timeline's description with its vertical grid line."""
    root = ElementTree.fromstring(svg)
    width, height = map(float, root.attrib["viewBox"].split()[2:])
    lines = {
        (float(line[2]) - _HEADER_HEIGHT, float(line[3]), float(line[1]))
        for path in root.iterfind("{*}path")
        if path.get("class") in ("guide", "time")
        and (line := _GRID_LINE.fullmatch(path.attrib["d"]))
    }
    steps, *_notes = root.findtext("{*}desc", "").split("\n")
    texts = re.split(r"; (?![^(]*\))", steps.removesuffix("."))
    by_top: dict[float, Row] = {}
    for number, ((top, bottom, x), text) in enumerate(zip(sorted(lines), texts, strict=True), 1):
        row = by_top.setdefault(top, Row(width, height, top, bottom - top + 6, []))
        row.steps.append(Step(number, x, text))
    return list(by_top.values())


def worker_lanes(svg: str) -> Row:
    """Crop a timeline of one row to its workers, without the lanes of the keys and table rows."""
    (row,) = rows(svg)
    texts = ElementTree.fromstring(svg).iterfind(".//{*}text")
    last = max(float(text.attrib["y"]) for text in texts if text.get("class") in _WORKER_TEXTS)
    return row._replace(height=last + 8 - row.top)


def for_projector(svg: str) -> str:
    """Enlarge the labels of a timeline's steps."""
    return svg.replace("</svg>", _PROJECTOR_STYLE + "</svg>")


def data_url(svg: str) -> str:
    return "data:image/svg+xml;base64," + b64encode(svg.encode()).decode()
