"""The README's picture shows what the chapter's code does."""

import re

import pytest

from lockcourse.publish.book.readme_picture import PICTURE, draw
from tests.project.source import ROOT


@pytest.mark.slow
def test_the_picture_and_its_description_are_current():
    picture = draw()
    assert PICTURE.read_text("utf-8") == picture.svg, (
        "run: python -m lockcourse.publish.book.readme_picture"
    )
    readme = (ROOT / "README.md").read_text("utf-8")
    (description,) = re.findall(rf"!\[(.+)\]\(docs/pictures/{PICTURE.name}\)", readme)
    totals = r"\d+ builds?|\d+ s of work"
    assert re.findall(totals, description) == re.findall(totals, picture.alt) != []
