"""Find PHP functions in the library notes' listings, for the slides that show them."""

import re
from pathlib import Path

from lockcourse.workbook.files import WorkbookError


class LibraryNotes:
    """Stands in for a `Chapter` in the macro `php`. `path` is the folder of the listings."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._text = "".join(file.read_text("utf-8") for file in path.glob("*.php"))

    def php(self, name: str) -> str:
        matches = re.findall(rf"^function {name}\(.*?^\}}", self._text, re.MULTILINE | re.DOTALL)
        if len(matches) != 1:
            raise WorkbookError(
                f"the kit expects one match for {name!r} in {self._path.name}, but found "
                f"{len(matches)}. Update the quotation in lockcourse/publish/kit/outlines."
            )
        return matches[0]
