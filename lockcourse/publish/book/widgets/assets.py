"""The scripts and styles that the widgets have in common."""


def shared_and(*names: str) -> tuple[str, ...]:
    """Return the assets that every widget needs, followed by `names`."""
    return ("widgets.css", "saved.js", "widgets.js", *names)
