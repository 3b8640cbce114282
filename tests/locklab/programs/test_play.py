"""`locklab explore --play`: the page's goal, data and wins, and the checks that give no page."""

import html
import json
import re
import shlex
import shutil
from pathlib import Path

import pytest

from tests.locklab.programs.test_page import typed  # noqa: F401 (a fixture)
from tests.project.source import ROOT


class Page:
    """Plays a saved page by its data, as its script does. A path is a list of options."""

    def __init__(self, file="play.html"):
        self.text = Path(file).read_text("utf-8")
        self.data = json.loads(re.search(r'"application/json">(.*?)</script>', self.text)[1])
        self.graph, self.goal = self.data["graph"], self.data["goal"]
        self.strings = self.graph["strings"]

    def play(self, clicks):
        path = []
        for click in clicks.split():
            (option,) = (e for e in self._options(path) if self.graph["moves"][e[0]][0] == click)
            path.append(option)
        return path

    def endings(self):
        """One path to each state in which no click is left."""
        paths, seen = [[]], set()
        for path in paths:
            for option in self._options(path):
                if option[2] not in seen:
                    seen.add(option[2])
                    paths.append([*path, option])
        return [path for path in paths if not self._options(path)]

    def message(self, path):
        """The winning message, or None."""
        index = max(path[-1][4], self._node(path)[1])
        return self.strings[index] if index >= 0 else None

    def stored(self, path):
        rows = self.graph["stores"][self._node(path)[0]]
        return {self.strings[row[3]]: self.strings[row[4]] for row in rows}

    def decisive(self, path):
        """The command and the label of the step that the timeline marks."""
        steps = (self.graph["steps"][option[3]] for option in reversed(path))
        return next((self.strings[e[1]], self.strings[e[9]]) for e in steps if self.strings[e[9]])

    def replay(self, path):
        """The arguments of the command that the page offers."""
        gap = r'id="replay"[^>]*>(.*?)<span data-prelude="(.*?)"></span>(.*?)</'
        before, prelude, after = map(html.unescape, re.search(gap, self.text, re.S).groups())
        steps = (self.strings[self.graph["steps"][option[3]][8]] for option in path)
        return shlex.split(before + " ".join([prelude, *steps]).strip() + after)[1:]

    def _node(self, path):
        return self.graph["nodes"][path[-1][2] if path else 0]

    def _options(self, path):
        return [option for option in self._node(path)[2] if len(option) > 2]


@pytest.fixture
def explored(typed, monkeypatch):  # noqa: F811
    """Check a function in place of a program, which would be started dozens of times."""

    def run(worker, *more):
        monkeypatch.setattr("locklab.command.workers.process", lambda *_, **options: worker)
        return typed(["explore", "php worker.php", "--play", "play.html", *more])

    return run


def sell(me):
    me.redis.get("banner")
    stock = int(me.redis.get("stock") or 5)
    me.redis.get("price")
    me.redis.set("stock", stock - 1)
    me.redis.incr("sold")


@pytest.mark.needs("php")
def test_a_win_of_sell_php_replays_as_the_same_failure(typed):  # noqa: F811
    shutil.copy(ROOT / "examples/php/sell.php", ".")
    output, code = typed(["explore", "php sell.php", "--set", "stock=5", "--play", "play.html"])
    assert code == 1 and "Saved the challenge: play.html" in output.err
    assert "contains source code" in output.err and "--play" not in output.out
    page = Page()
    assert page.goal.startswith('Leave the wrong value in "stock", which cannot happen')
    assert "Expired lease" in page.text and "Fix:" in page.text

    win = page.play("B B t A A A B B A")  # not the report's schedule
    assert page.message(win).startswith("stock is 4 at the end, but would be 3")
    assert page.stored(win) == {"stock": "4", "sold": "2"}
    assert page.decisive(win) == ("SET stock 4", "acts on a stale read")
    assert page.replay(win)[-2:] == ["--replay", "B B t A A A A B B B A"]
    output, code = typed(page.replay(win))
    assert code == 1 and f"FAILED: {page.message(win)}" in output.out

    harmless = page.play("A B A A A")
    assert (page.message(harmless), page.stored(harmless)) == (None, {"stock": "4", "sold": "1"})


@pytest.mark.slow
def test_every_ending_has_the_verdict_of_its_replay(explored, typed):  # noqa: F811
    explored(sell, "--goal", "Sell <two>, and count one.")
    page = Page()
    assert page.goal == "Sell <two>, and count one."
    assert page.replay(page.play("A B A B")) == [
        *("explore", "php worker.php", "--replay", "A B A A B B A A B B")
    ]
    verdicts = [(bool(page.message(e)), typed(page.replay(e))[1]) for e in page.endings()]
    assert set(verdicts) == {(True, 1), (False, 0)}


def test_a_violation_before_the_end_wins_at_once(explored, typed):  # noqa: F811
    def leased(me):
        if me.redis.set("lock", me.name, nx=True, px=100):
            with me.critical_section():
                me.redis.incr("n")
            me.redis.delete("lock")

    explored(leased, "--check", "mutual-exclusion")
    page = Page()
    assert page.goal.startswith("Violate the invariant")
    win = page.play("A t B")
    assert page.message(win) == "A and B are both in the critical section"
    assert typed(page.replay(win))[1] == 1
    explored(leased, "--check", "correct-lock")
    assert Page().goal.startswith('Make one worker release the lock "lock" while another holds it')


def test_each_winning_message_names_data_of_the_goal(explored):
    """The checker names "a" whenever both keys are wrong, but reports a schedule about "z"."""

    def add(me):
        me.redis.set("z", int(me.redis.get("z") or 0) + (1 if me.name == "A" else 10))
        if me.name == "A" and int(me.redis.get("z")) == 10:  # B has overwritten A's write.
            me.redis.set("a", 1)

    explored(add, "--replay", "A B B A A")
    page = Page()
    assert page.goal.startswith('Leave the wrong value in "z"')
    assert {page.message(e)[0] for e in page.endings() if page.message(e)} == {"z"}


def test_the_charge_is_decisive_and_a_number_that_never_changes_is_shown(explored):
    def pay(me):
        if not me.redis.get("paid"):
            me.redis.mget("price", "name")
            me.event("effect", key="charge")
            me.redis.incr("charges")
            me.redis.set("paid", 1)

    explored(pay, "--set", "price=30", "--set", "name=Mug", "--ignore", "charges")
    page = Page()
    assert page.goal.startswith('Make "charge" happen too often,')
    win = next(filter(page.message, page.endings()))
    assert page.stored(win).keys() == {"paid", "price", "charges"}
    assert page.decisive(win) == ("GET paid", "repeats the side effect")  # and not the later SET


RESERVE = """<?php
$db = new PDO(sprintf("mysql:host=%s;port=%s;dbname=%s", getenv("DB_HOST"), getenv("DB_PORT"),
    getenv("DB_DATABASE")), getenv("DB_USERNAME"), getenv("DB_PASSWORD"));
$db->query("SELECT * FROM shop WHERE id = 1");
$item = $db->query("SELECT * FROM item WHERE id = 1")->fetch();
if ($item["reserved"] < $item["stock"]) {
    $db->beginTransaction();
    $db->exec("UPDATE item SET reserved = reserved + 5 WHERE id = 1");
    $db->commit();
}
"""
ITEMS = """
CREATE TABLE shop (id INT PRIMARY KEY, name TEXT, owner_id INT, is_open INT, fee DECIMAL(4, 2));
CREATE TABLE item (id INT PRIMARY KEY, name TEXT, shop_id INT, stock INT, reserved INT);
INSERT INTO shop VALUES (1, 'Mugs', 7, 1, 1.5);
INSERT INTO item VALUES (1, 'Mug', 1, 5, 0), (2, 'Cup', 1, 9, 0);
"""


@pytest.mark.needs("php", "mariadb")
def test_a_row_shows_its_stock_and_a_blocked_update_can_win(typed):  # noqa: F811
    Path("reserve.php").write_text(RESERVE, "utf-8")
    Path("items.sql").write_text(ITEMS, "utf-8")
    typed(["explore", "php reserve.php", "--sql", "items.sql", "--play", "play.html"])
    page = Page()
    assert page.goal.startswith("Leave the wrong reserved in the table item,")
    win = page.play("A B A B A B")  # B's UPDATE waits for A's COMMIT.
    assert page.stored(win) == {"item (id 1)": "reserved 10, stock 5"}
    output, code = typed(page.replay(win))
    assert code == 1 and f"FAILED: {page.message(win)}" in output.out


def test_if_folding_hides_the_race_every_command_gets_a_click(explored, monkeypatch):
    monkeypatch.setattr("locklab.command.play.relevance.Relevance.matters", lambda *_: False)
    explored(sell)
    page = Page()
    assert page.message(page.play("A A B B A A A B B B"))


@pytest.mark.slow
def test_a_page_that_cannot_be_lost_is_a_walkthrough(explored):
    output, _ = explored(sell, "--check", "final:sold=1")
    assert "Saved the walkthrough" in output.err and "<title>Walkthrough: " in Page().text
    output, _ = explored(sell)
    assert "Saved the challenge" in output.err and "<title>Challenge: " in Page().text


def retry(me):
    try:
        me.redis.incr("n")
    except Exception:
        me.redis.incr("n")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("worker", "options", "reason", "exit_code"),
    [
        (retry, [], "the check passed", 0),
        (retry, ["--check", "mutual-exclusion"], "no schedule is known to fail", 2),
        (retry, ["--faults", "?", "--check", "final:n=2"], "the failure needs a fault (B?)", 1),
        ((retry, sell), [], "thread", 1),
    ],
)
def test_without_a_page_it_says_why_and_keeps_the_exit_code(
    explored, worker, options, reason, exit_code
):
    explored(sell)
    output, code = explored(worker, *options)
    assert code == exit_code and reason in output.err and "--html FILE" in output.err
    assert not Path("play.html").exists()  # It would pass for the page of this run.


@pytest.mark.needs("php")
def test_a_late_start_gives_no_page(typed, php):  # noqa: F811
    php('$now = time(); $redis->set("lock", 1, ["px" => 5000]); $redis->set("seen", $now);')
    options = "--check", "final:seen=", "--replay", "A t B+ B A B", "--play", "play.html"
    output, code = typed(["explore", "php worker.php", *options])
    assert code == 1 and "the failure needs a late start (B+)" in output.err


def test_too_many_states_give_no_page(explored, monkeypatch):
    monkeypatch.setattr("locklab.command.play.folding.STATES_MAX", 5)
    output, code = explored(sell, "--json")
    assert "would have more than 5 states" in output.err
    assert code == json.loads(output.out)["exit_code"] == 1


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--goal", "Sell it twice."], "Add --play FILE"),
        (["--play", "a.html", "--goal", " "], "--goal is empty"),
        (["--play", "none/a.html"], "there is no folder none"),
        (["--play", "a.svg"], "must end in .html"),
        (["--play", "mine.html"], "refusing to overwrite"),
        (["--play", "a.html", "--html", "./a.html"], "the report is saved there too"),
        (["--play", "a.html", "--dry-run"], "--dry-run cannot be combined"),
    ],
)
def test_wrong_options_are_refused_before_the_search(typed, options, message):  # noqa: F811
    Path("mine.html").write_text("<p>Notes</p>", "utf-8")
    output, code = typed(["explore", "no-such-program", *options])
    assert code == 3 and message in output.err
