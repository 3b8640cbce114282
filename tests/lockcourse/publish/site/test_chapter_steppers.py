"""The website's pages for the steppers in the chapters."""

import json
import re

import pytest

from labkit import shop
from lockcourse.publish.book.steppers import NUMBERED, be_the_scheduler
from lockcourse.publish.book.widgets import Place
from locklab import LabkitError
from tests.project.source import ROOT

CHECKOUT = {"setup": shop.store_credit, "check": shop.credit_adds_up}


def deduct(me):
    me.redis.set("credit", int(me.redis.get("credit")) - 30)


def buy(me):
    deduct(me)
    return True


def settings_in(html):
    return json.loads(re.search('<script type="application/json">(.*?)</script>', html)[1])


def test_a_published_stepper_keeps_its_address_and_a_new_one_uses_its_cell():
    published = be_the_scheduler(Place("00-start-here", "cell-18"), buy, **CHECKOUT)
    assert 'id="stepper-1"' in published.html
    assert "00-start-here.html#stepper-1" in published.files["steppers/00-start-here-1.html"]
    new = be_the_scheduler(Place("00-start-here", "new"), buy, goal="Pay <once>.", **CHECKOUT)
    assert "steppers/00-start-here-new.html" in new.files
    assert "<once>" not in new.html
    assert "deduct(me):" in new.html


def test_the_page_of_a_stepper_hides_nothing_and_records_the_same_progress():
    widget = be_the_scheduler(
        Place("07", "c"), buy, ["A", "B"], hide="server", progress_id="two-for-one", **CHECKOUT
    )
    inline, page = map(settings_in, (widget.html, widget.files["steppers/07-c.html"]))
    fields = ("schedules", "hidden", "progressId")
    assert [inline[name] for name in fields] == [["A", "B"], ["server"], "two-for-one"]
    assert [page[name] for name in fields] == [[""], [], "two-for-one"]


@pytest.mark.parametrize(
    ("chapter", "name"), [("05b-avoid-the-traps", "chapter 05b"), ("one-hour", "the hour")]
)
def test_the_page_of_a_stepper_names_its_chapter(chapter, name):
    widget = be_the_scheduler(Place(chapter, "c"), buy, **CHECKOUT)
    assert f">Stepper for {name}</h1>" in widget.files[f"steppers/{chapter}-c.html"]


def test_an_impossible_schedule_fails_the_build():
    with pytest.raises(LabkitError, match="cell c of 07 cannot start with its schedule. Step 3"):
        be_the_scheduler(Place("07", "c"), buy, "A A A", **CHECKOUT)


@pytest.mark.parametrize("chapter", NUMBERED)
def test_each_published_stepper_is_still_in_its_chapter(chapter):
    notebook = json.loads((ROOT / "notebooks" / f"{chapter}.ipynb").read_text("utf-8"))
    sources = {cell["id"]: "".join(cell["source"]) for cell in notebook["cells"]}
    assert all("be_the_scheduler(" in sources[cell] for cell in NUMBERED[chapter])
