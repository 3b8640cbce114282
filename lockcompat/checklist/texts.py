"""The released line-wrapping helper."""

from lockcourse.checklist.view.text import wrapped

__all__ = ["wrapped"]
