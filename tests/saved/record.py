"""Record what a commit offers and saves. README.md in this folder gives the command."""

import json
import re
import runpy
import sys
import tempfile
from pathlib import Path
from typing import Any

import interfaces
import python_api
import record_reviews
import record_saved
from recordings import notebooks

#: Documents that name internal modules, or the paths of earlier releases.
NOT_THE_MANUAL = (
    *("CHANGELOG.md", "CONTRIBUTING.md", "docs/architecture.md"),
    *("docs/earlier-releases.md", "docs/upgrading.md"),
)


def documents(root: Path) -> list[str]:
    """Return the texts from which users copy code."""
    paths = [*root.glob("*.md"), *root.glob("docs/*.md")]
    paths += [*root.glob("examples/**/*.md"), *root.glob("examples/**/*.py")]
    excluded = {root / name for name in NOT_THE_MANUAL}
    texts = [path.read_text("utf-8") for path in paths if path not in excluded]
    for path in root.glob("notebooks/*.ipynb"):
        cells = json.loads(path.read_text("utf-8"))["cells"]
        texts.append("\n".join("".join(cell["source"]) for cell in cells))
    return texts


def external_interfaces(root: Path, scratch: Path) -> dict[str, Any]:
    from locklab.command.commands import COMMANDS
    from locklab.command.invariants import INVARIANTS
    from locklab.programs.markers import EVENTS

    commands = [f"{package} {name}" for package in ("labkit", "locklab") for name in COMMANDS]
    commands += [f"lockcourse.workbook {name}" for name in ("open", "copy", "reset", "regenerate")]
    paths = [path for package in python_api.PACKAGES for path in (root / package).rglob("*.py")]
    source = "\n".join(path.read_text("utf-8") for path in paths)
    return {
        "version": interfaces.version(),
        "flags": {command: interfaces.flags(command) for command in commands},
        "python -m": ["labkit", "lockcourse.workbook", "locklab"],
        "lab.py": sorted(runpy.run_path(str(root / "lab.py"))["COMMANDS"]),
        "invariants": sorted(INVARIANTS),
        "worker events": sorted(EVENTS),
        "environment": sorted(set(re.findall(r'"(LABKIT_\w+|MYSQL_PWD|REDIS_URL)"', source))),
        "worker environment": interfaces.worker_environment(scratch),
        "database environment": interfaces.database_environment(),
        "explore": {
            name: interfaces.explore([mode], *options)
            for name, (mode, *options) in interfaces.RUNS.items()
        },
        "site": interfaces.site_addresses(scratch),
    }


def checklist() -> dict[str, Any]:
    """Return every possible answer, one saved record, and the link with the same answers."""
    from lockcourse.checklist import decide, record
    from lockcourse.checklist.migration.vocabulary import vocabulary
    from lockcourse.checklist.model import catalogue
    from lockcourse.checklist.view.document import link

    answers = {"problem": "oversell", "writes": "database", "stack_framework": "laravel"}
    while questions := decide(answers).questions:  # an unfinished link opens at its next question
        answers |= {fact.id: fact.typical for fact in questions}
    name = "The last item in stock"
    return {
        "choices": vocabulary()["choices"]
        | {key: list(fact.choices) for key, fact in catalogue().facts.items()},
        "numbers": list(vocabulary()["numbers"]),
        "record": json.loads(record(decide(answers), name=name).json),
        "link": link(answers | {"name": name}),
    }


def write(path: Path, data: Any) -> None:
    path.write_text(json.dumps(data, indent=1, sort_keys=True) + "\n", "utf-8")


def main(destination: Path) -> None:
    import locklab

    root = Path.cwd()
    if not Path(locklab.__file__).resolve().is_relative_to(root):
        sys.exit(f"locklab was imported from {locklab.__file__}. Set PYTHONPATH to {root}.")
    destination.mkdir(exist_ok=True)
    write(destination / "python.json", python_api.public_api(documents(root)))
    results = python_api.results().items()
    write(
        destination / "results.json", {key: python_api.describe_result(one) for key, one in results}
    )
    write(destination / "notebooks.json", notebooks(root))
    write(destination / "checklist.json", checklist())
    write(destination / "recipes.json", record_saved.recipes())
    write(destination / "links.json", record_saved.finished_links())
    with tempfile.TemporaryDirectory() as scratch:
        write(destination / "files.json", record_saved.files(root, Path(scratch)))
        site = Path(scratch, "site")
        write(destination / "website.json", record_saved.website(site))
        write(destination / "reviews.json", record_reviews.reviews(site, Path(scratch)))
    with tempfile.TemporaryDirectory() as scratch:
        write(destination / "interfaces.json", external_interfaces(root, Path(scratch)))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
