"""Prints the manual's page "Why did my lock fail?", in which a cause's ID is its anchor."""

from dataclasses import asdict

from lockcourse.checklist.review.documents import finding_markdown
from lockcourse.checklist.review.loading import Cause, causes, opening
from lockcourse.checklist.review.result import ANY_LOCK
from lockcourse.checklist.view.markdown import join_blocks

_INTRODUCTION = """\
# Why did my lock fail?

Find what you see in the table, and check its causes in order. Under each cause, open your library \
for its own fix. [The checklist](checklist.md#review-a-lock) shows only the causes for your library.

**If an overlap does lasting damage, these fixes only make it rarer.** Even a correct lock can \
expire while its holder still works, so [choose a design](checklist.md) that protects the data. \
Do that before you add or shorten a TTL. On phpredis or redis-py, a lock also needs the one-time \
setup in the [library notes](library-notes.md). Without it, phpredis can \
[take a late reply for the next command's](library-notes.md#phpredis), and grant a busy lock."""


def page() -> str:
    blocks = [_INTRODUCTION, _symptoms()]
    for cause in causes().values():
        blocks += [f'<a id="{cause.id}"></a>', f"## {cause.title}"]
        blocks += [*finding_markdown(asdict(cause)), *_libraries(cause)]
    return join_blocks(blocks)


def _symptoms() -> str:
    rows = ["| What you see | Causes, the likeliest first |", "|---|---|"]
    ranking = opening().locks[ANY_LOCK].ranking
    for name, symptom in opening().symptoms.items():
        links = [f"[{causes()[key].title}](#{key})" for key in ranking[name]]
        if links:
            rows.append(f"| {symptom.label} | {'<br>'.join(links)} |")
    return "\n".join(rows)


def _libraries(general: Cause) -> list[str]:
    """A fold with what each library adds. Libraries that add the same share one."""
    names: dict[str, list[str]] = {}
    for lock in opening().locks.values():
        own = asdict(lock.causes.get(general.id, general))
        added = {key: text for key, text in own.items() if text != getattr(general, key)}
        if text := join_blocks(finding_markdown(added)).strip():
            names.setdefault(text, []).append(lock.name)
    return [
        f"<details><summary>{'; '.join(locks)}</summary>\n\n{text}\n\n</details>"
        for text, locks in names.items()
    ]


if __name__ == "__main__":
    print(page(), end="")
