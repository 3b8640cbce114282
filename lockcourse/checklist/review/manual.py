"""Prints the manual's page "Why did my lock fail?", in which a cause's ID is its anchor."""

from collections import Counter
from dataclasses import asdict

from lockcourse.checklist.review.documents import finding_markdown, step_numbers
from lockcourse.checklist.review.loading import Cause, causes, opening
from lockcourse.checklist.review.result import ANY_LOCK, View
from lockcourse.checklist.view.markdown import join_blocks

_INTRODUCTION = """\
# Why did my lock fail?

Find what you see in the table, and check its causes in order. Under each cause, open your library \
for its own fix. [The checklist](checklist.md#review-a-lock) shows only the causes for your library.

**If an overlap does lasting damage, these fixes only make it rarer.** Even a correct lock can \
expire while its holder still works, so [choose a design](checklist.md) that protects the data. \
Do that before you add or shorten a TTL. The [library notes](library-notes.md) have the setup \
that your Redis client needs, especially in long-running workers."""
#: Shorter code is repeated, because it is quicker to read than a link is to follow.
_MIN_LINKED_LINES = 4


def page() -> str:
    """Each listing appears where it is first needed, and steps that recur appear at the end."""
    folds = {key: _libraries(cause) for key, cause in causes().items()}
    additions = [added for libraries in folds.values() for _, added in libraries]
    uses = Counter(step for added in additions for step in added.get("steps", []))
    shared_steps = [step for step, count in uses.items() if count > 1]
    code_links: dict[str, str] = {}
    blocks = [_INTRODUCTION, _symptoms()]
    for cause in causes().values():
        blocks += [f'<a id="{cause.id}"></a>', f"## {cause.title}"]
        blocks += finding_markdown(asdict(cause))
        for names, added in folds[cause.id]:
            code = added.get("code", "")
            blocks += _fold(names, added, code_links.get(code, ""), shared_steps)
            if len(code.splitlines()) >= _MIN_LINKED_LINES:
                link = f"Use the code for {names[0]} under [{cause.title}](#{cause.id})."
                code_links.setdefault(code, link)
    numbered = "\n".join(f"{number}. {step}" for number, step in enumerate(shared_steps, start=1))
    return join_blocks([*blocks, "## Shared steps", "Follow those that your fix names.", numbered])


def _symptoms() -> str:
    rows = ["| What you see | Causes, the likeliest first |", "|---|---|"]
    ranking = opening().locks[ANY_LOCK].ranking
    for name, symptom in opening().symptoms.items():
        links = [f"[{causes()[key].title}](#{key})" for key in ranking[name]]
        if links:
            rows.append(f"| {symptom.label} | {'<br>'.join(links)} |")
    return "\n".join(rows)


def _libraries(general: Cause) -> list[tuple[list[str], View]]:
    """What each library adds to a cause, with the names of all those that add the same."""
    groups: dict[str, tuple[list[str], View]] = {}
    for lock in opening().locks.values():
        own = asdict(lock.causes.get(general.id, general))
        added = {key: text for key, text in own.items() if text != getattr(general, key)}
        if text := join_blocks(finding_markdown(added)).strip():
            names, _ = groups.setdefault(text, ([], added))
            names.append(lock.name)
    return list(groups.values())


def _fold(names: list[str], added: View, code_link: str, shared_steps: list[str]) -> list[str]:
    steps = added.get("steps", [])
    own_steps = [step for step in steps if step not in shared_steps]
    *texts, code, bullets = finding_markdown({**added, "steps": own_steps})
    numbers = [number for number, step in enumerate(shared_steps, start=1) if step in steps]
    summary = f"<details><summary>{'; '.join(names)}</summary>"
    return [summary, *texts, code_link or code, bullets, _steps_link(numbers), "</details>"]


def _steps_link(numbers: list[int]) -> str:
    if not numbers:
        return ""
    return f"**This fix also needs [shared {step_numbers(numbers)}](#shared-steps).**"


if __name__ == "__main__":
    print(page(), end="")
