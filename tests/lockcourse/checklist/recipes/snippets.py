"""Read snippets from the recipes, so that tests run what the reader sees."""

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.shared_texts import shared_text


def snippet_replacing(listing, framework, database):
    """The source that replaces a listing on this stack. All its fixes must show the same one."""
    stack = {"stack_framework": framework, "stack_database": database}
    [source] = {
        snippet.source
        for recipe in catalogue().recipes.values()
        for fix in recipe.fixes
        if fix.code == listing and (snippet := fix.snippet_for(stack))
    }
    return source


def lock_inside_a_task():
    """The PHP that two steps give in place of `withoutOverlapping()`, around `$work()`."""
    steps = shared_text("task_lock") + shared_text("task_release")
    acquire, release = (one for one in steps.split("`") if "$" in one)
    return f"{acquire} try {{ $work(); }} finally {{ {release} }}"
