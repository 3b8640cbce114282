"""Read the recordings of earlier commits, and list the notebooks and addresses of this one."""

import json
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any


def recorded(name: str) -> dict[str, Any]:
    """Return the contents of COMMIT/NAME.json, by commit."""
    paths = sorted(Path(__file__).parent.glob(f"*/{name}.json"))
    assert paths, f"no commit has a recording named {name}.json"
    return {path.parent.name: json.loads(path.read_text("utf-8")) for path in paths}


def distinct(recordings: dict[str, Any]) -> dict[str, Any]:
    """Keep the first of equal recordings, so that a release adds tests only for its changes."""
    kept: dict[str, Any] = {}
    for name, recording in recordings.items():
        if recording not in kept.values():
            kept[name] = recording
    return kept


def merged(recordings: Iterable[Any]) -> Any:
    """Unite nested mappings of lists, so that a slow test opens what commits share only once."""
    parts = list(recordings)
    keys = list(dict.fromkeys(key for part in parts for key in part))
    if isinstance(parts[0], list):
        return keys
    return {key: merged(part[key] for part in parts if key in part) for key in keys}


def notebooks(root: Path) -> dict[str, list[str]]:
    """Return the source of each notebook's code cells."""
    return {
        path.stem: [
            "".join(cell["source"])
            for cell in json.loads(path.read_text("utf-8"))["cells"]
            if cell["cell_type"] == "code" and cell["source"]
        ]
        for path in sorted(root.glob("notebooks/*.ipynb"))
    }


def site_addresses(folder: Path) -> list[str]:
    """List the entry pages, their anchors, and the addresses of the cases."""
    from lockcourse import bugs
    from lockcourse.publish.site.build_site import write_top_pages

    write_top_pages(folder)
    addresses = set()
    for page in folder.glob("*.html"):
        html = page.read_text("utf-8")
        addresses.add(page.name)
        addresses.update(f"{page.name}#{anchor}" for anchor in re.findall(r'id="([Fq]\d+)"', html))
        for link, fault in set(re.findall(r'href="(cases/(F\d+)\.html)"', html)):
            addresses.update([link, *(f"{link}#{case.name}" for case in bugs.of(fault))])
    return sorted(addresses)


def free_text(record: dict[str, Any]) -> dict[str, str]:
    """Return what the user typed into a decision record, without asking today's code."""
    return {key: text for key, text in record.items() if isinstance(text, str) and key != "format"}


def covering(choices: dict[str, list[str]]) -> list[dict[str, str]]:
    """Return the fewest sets of answers that together give every value of every question."""
    return [
        {key: values[index % len(values)] for key, values in choices.items()}
        for index in range(max(map(len, choices.values()), default=1))
    ]
