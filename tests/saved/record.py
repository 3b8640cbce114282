"""Record what a commit saves for its users. README.md in this folder gives the command."""

import json
import sys
import tempfile
from pathlib import Path
from typing import Any

import record_reviews
import record_saved
from recordings import notebooks, site_addresses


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
        write(destination / "addresses.json", site_addresses(Path(scratch)))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
