"""Generate the Markdown pages that have no source file.

Sphinx lists and searches only its own documents. Each interactive page therefore gets a text
version here, whose HTML `lockcourse.publish.site.build_site` later overwrites.
"""

import posixpath
import re
from collections.abc import Iterable
from pathlib import Path

from lockcourse import bugs as faults
from lockcourse.bugs.snippets import OPENING
from lockcourse.bugs.symptoms import SYMPTOMS
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.mechanisms import pattern_groups
from lockcourse.checklist.model.loading import catalogue
from lockcourse.checklist.web.data import DESCRIPTION
from lockcourse.workbook.files import ONE_HOUR

APPENDIX = ("examples/README.md", "container/README.md", "CHANGELOG.md", "CONTRIBUTING.md")
#: The chapters send readers to these files, so a site without a link to GitHub must have them too.
LISTINGS = ("examples/listings/[!.]*", "lockcourse/checklist/code/includes/mariadb_transaction.php")
#: Pages that earlier releases published, and where their subject is now. Their addresses must work.
MOVED_PAGES = {
    "docs/database-server.md": "databases.md#use-your-own-server",
    "docs/earlier-releases.md": "../CHANGELOG.md#earlier-releases",
    "docs/errata.md": "../CHANGELOG.md#earlier-releases",
    "docs/lock-store.md": "command-line.md#check-a-redis-server",
    "docs/measuring.md": "benchmarks.md#measure-a-change",
    "docs/publishing.md": "trainers-guide.md#publish-the-website",
    "docs/upgrading.md": "install.md#update",
    "docs/website.md": "workbook.md#on-the-website",
}
_ORPHAN = "---\norphan: true\n---\n"


def pages(root: Path) -> dict[str, str]:
    """Return each generated page by its file name."""
    parts = {
        "Course": [f"notebooks/{ONE_HOUR}", "notebooks/*"],
        "Tools": ["decide", "patterns", "faults", "quiz"],
        **manual_groups(root / "docs"),
    }
    listed = {page for entries in parts.values() for page in entries}
    parts["Appendix"] = [page for page in APPENDIX if page not in listed]
    return {
        "index.md": _page("Lock Lab", (_toctree(*part) for part in parts.items())),
        "decide.md": _page("Checklist", [DESCRIPTION]),
        "patterns.md": _patterns(),
        "faults.md": _page("Bug catalogue", ["Find a bug by its symptom."]),
        "quiz.md": _page("Code review quiz", (snippet.title for snippet in OPENING)),
        **{page: _moved(target) for page, target in MOVED_PAGES.items()},
        **{f"cases/{fault}.md": _bug_class(fault) for fault in faults.FAULTS},
        **{
            f"{file.relative_to(root).as_posix()}.md": _listing(file.relative_to(root), root)
            for pattern in LISTINGS
            for file in sorted(root.glob(pattern))
        },
    }


def manual_groups(docs: Path) -> dict[str, list[str]]:
    """Group the manual's pages as the lists under the headings of its README.md do.

    The first group has README.md itself and any page that it does not list.
    """
    _, *sections = (docs / "README.md").read_text("utf-8").split("\n## ")
    groups = {
        section.partition("\n")[0]: [
            posixpath.normpath(f"docs/{link}")
            for link in re.findall(r"(?m)^- \[.+?\]\(([^)#]+)", section)
        ]
        for section in sections
    }
    listed = {"docs/README.md"}.union(*groups.values())
    names = sorted(f"docs/{path.relative_to(docs).as_posix()}" for path in docs.rglob("*.md"))
    others = [name for name in names if name not in listed and "/." not in name]
    return {"Manual": ["docs/README.md", *others], **groups}


def _page(title: str, paragraphs: Iterable[str]) -> str:
    return "\n\n".join([f"# {title}", *paragraphs])


def _toctree(caption: str, entries: list[str]) -> str:
    return "\n".join(["```{toctree}", f":caption: {caption}", ":glob:", *entries, "```"])


def _moved(target: str) -> str:
    notice = _page("This page has moved", [f"[Continue to its new place]({target})."])
    return f"---\norphan: true\nnosearch: true\n---\n{notice}"


def _bug_class(fault: str) -> str:
    cases = (f"{case.text}: {', '.join(SYMPTOMS[case.name])}." for case in faults.of(fault))
    return _ORPHAN + _page(f"{fault}: {faults.FAULTS[fault][0]}", cases)


def _listing(file: Path, root: Path) -> str:
    index = "../" * len(file.parent.parts) + "examples/README.md#the-chapters-in-php"
    source = f"This belongs to [the chapters' listings in PHP]({index})."
    code = f"```{file.suffix.removeprefix('.')}\n{(root / file).read_text('utf-8')}```"
    return _ORPHAN + _page(file.name, [source, code])


def _patterns() -> str:
    paragraphs = ["Each pattern has preconditions. The [checklist](decide.md) finds one that fits."]
    for group in pattern_groups():
        paragraphs += [f"## {group.title}", group.summary]
        for key in group.patterns:
            paragraphs += _pattern(key)
    return _page("Pattern catalogue", paragraphs)


def _pattern(key: str) -> list[str]:
    pattern, text = catalogue().patterns[key], load_text(key)
    variants = [
        f"[{variant.name}](decide.md#view={variant.id})" for variant in catalogue().variants_of(key)
    ]
    return [
        f"### {pattern.name}",
        f"{text.summary} {text.why}",
        f"Related terms: {', '.join(pattern.synonyms)}.",
        *([f"Variants: {', '.join(variants)}."] if variants else []),
        f"[Code, limits and timeline](decide.md#view={key}) · "
        f"[Chapter {text.chapter.split('-')[0]}](notebooks/{text.chapter}.ipynb)",
    ]
