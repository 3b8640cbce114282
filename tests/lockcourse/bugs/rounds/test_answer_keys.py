"""The checker confirms each answer of the practice rounds, on the code that the learner sees."""

from collections.abc import Callable
from dataclasses import dataclass, field

import pytest

from lockcourse.bugs.rounds import LANGUAGES, ROUNDS
from lockcourse.bugs.snippets import CLOSING, OPENING, RETIRED
from locklab import explore, replay, simulate
from locklab.engine.report import HOLDS
from locklab.stores import mysql
from tests.lockcourse.bugs.rounds.workers import Provider, php_worker, python_worker


@dataclass(frozen=True, kw_only=True)
class Scenario:
    """The smallest situation in which a pull request's requirement is at stake.

    Attributes:
        variables: the inputs of each worker that runs the pull request.
        other_writer: worker B, if it runs other code.
        broken: whether the final state breaks the requirement.
        done: whether an undisturbed run has had the intended effect.
        moves: for unsafe code, the checker's steps for each displayed step, separated by "|".
        mutant: for safe code, a replacement in each language that must make it fail.
    """

    schema: tuple[str, ...]
    variables: dict[str, dict]
    broken: Callable
    done: Callable
    other_writer: Callable | None = None
    faults: str = "!"
    moves: str = ""
    mutant: dict[str, tuple[str, str]] = field(default_factory=dict)


def value(lab, query):
    return lab.shared.db.execute(query).value


def effects(lab):
    return len(lab.shared.PROVIDER.done())


def upgrade(me):
    me.shared.db.execute("UPDATE teams SET plan = 'pro' WHERE id = 1")


def lost_the_upgrade(lab):
    return "B" in lab.returned and value(lab, "SELECT plan FROM teams WHERE id = 1") != "pro"


def lost_the_newer_scan(lab):
    row = lab.shared.db.execute("SELECT location, last_scan FROM parcels").rows[0]
    return "B" in lab.returned and row != ("Porto", 2)


ADMINS = "SELECT COUNT(*) FROM members WHERE role = 'admin'"
CANCELLED = "SELECT cancelled FROM rewards"
APPROVED_DAYS = "SELECT COALESCE(SUM(days), 0) FROM leaves WHERE approved = 1"
DUPLICATES = "SELECT COUNT(license_id) - COUNT(DISTINCT license_id) FROM orders"
MESSAGES = "SELECT COUNT(*) FROM messages"

SCENARIOS = {
    "end-trials": Scenario(
        schema=(
            "CREATE TABLE teams (id INT PRIMARY KEY, plan VARCHAR(9), created_at DATETIME)",
            "INSERT INTO teams VALUES (1, 'trial', '2025-01-01'), (2, 'trial', '2025-01-01')",
        ),
        variables={"A": {}},
        other_writer=upgrade,
        broken=lost_the_upgrade,
        done=lambda lab: value(lab, "SELECT plan FROM teams WHERE id = 2") == "free",
        moves="A A | B | A A A",
    ),
    "track-parcel": Scenario(
        schema=(
            "CREATE TABLE parcels (id INT PRIMARY KEY, location VARCHAR(9), last_scan INT)",
            "INSERT INTO parcels VALUES (1, '', 0)",
        ),
        variables={
            "A": {"scan": {"parcel_id": 1, "number": 1, "location": "Lisbon"}},
            "B": {"scan": {"parcel_id": 1, "number": 2, "location": "Porto"}},
        },
        broken=lost_the_newer_scan,
        done=lambda lab: value(lab, "SELECT location FROM parcels") == "Porto",
        mutant={
            "php": ("->where('last_scan', '<', $scan->number)", ""),
            "python": ("last_scan < ?", "0 < ?"),
        },
    ),
    "leave-workspace": Scenario(
        schema=(
            "CREATE TABLE workspaces (id INT PRIMARY KEY)",
            "INSERT INTO workspaces VALUES (1)",
            "CREATE TABLE members (id INT PRIMARY KEY, workspace_id INT, user_id INT, "
            "role VARCHAR(9), UNIQUE (workspace_id, user_id))",
            "INSERT INTO members VALUES (1, 1, 1, 'admin'), (2, 1, 2, 'admin')",
        ),
        variables={"A": {"workspace_id": 1, "user_id": 1}, "B": {"workspace_id": 1, "user_id": 2}},
        broken=lambda lab: value(lab, ADMINS) == 0,
        done=lambda lab: value(lab, ADMINS) == 1,
        moves="A A A | B B B | A A | B B",
    ),
    "send-gift-card": Scenario(
        schema=(
            "CREATE TABLE rewards (id INT PRIMARY KEY, email VARCHAR(30), cancelled BOOL)",
            "INSERT INTO rewards VALUES (1, 'ana@example.test', 0)",
        ),
        variables={"A": {"id": 1}, "B": {"id": 1}},
        faults="?~!",
        broken=lambda lab: effects(lab) + value(lab, CANCELLED) > 1,
        done=lambda lab: effects(lab) == 1,
        moves="A A? | A",
    ),
    "buy-label": Scenario(
        schema=(
            "CREATE TABLE shipments (id INT PRIMARY KEY, label_url VARCHAR(30))",
            "INSERT INTO shipments VALUES (1, NULL)",
        ),
        variables={"A": {"id": 1}, "B": {"id": 1}},
        broken=lambda lab: effects(lab) > 1,
        done=lambda lab: effects(lab) == 1 and value(lab, "SELECT label_url FROM shipments"),
        mutant={
            "php": ('"label-$id"', "getenv('LABKIT_WORKER')"),
            "python": ('f"label-{id}"', "None"),
        },
    ),
    "approve-leave": Scenario(
        schema=(
            "CREATE TABLE employees (id INT PRIMARY KEY, allowance INT)",
            "INSERT INTO employees VALUES (1, 25)",
            "CREATE TABLE leaves (id INT PRIMARY KEY, employee_id INT, days INT, approved BOOL)",
            "INSERT INTO leaves VALUES (1, 1, 15, 0), (2, 1, 15, 0)",
        ),
        variables={"A": {"id": 1}, "B": {"id": 2}},
        broken=lambda lab: int(value(lab, APPROVED_DAYS)) > 25,
        done=lambda lab: int(value(lab, APPROVED_DAYS)) == 15,
        moves="A A | B B B B B B | A A | A A",
    ),
    "assign-license": Scenario(
        schema=(
            "CREATE TABLE licenses (id INT PRIMARY KEY, sold BOOL)",
            "INSERT INTO licenses VALUES (1, 0), (2, 0)",
            "CREATE TABLE orders (id INT PRIMARY KEY, license_id INT)",
            "INSERT INTO orders VALUES (1, NULL), (2, NULL)",
        ),
        variables={"A": {"order_id": 1}, "B": {"order_id": 2}},
        broken=lambda lab: value(lab, DUPLICATES) > 0,
        done=lambda lab: value(lab, "SELECT COUNT(DISTINCT license_id) FROM orders") == 2,
        moves="A A A | t | B B B B B B B | A A A A",
    ),
    "limit-messages": Scenario(
        schema=(
            "CREATE TABLE accounts (id INT PRIMARY KEY, used INT, quota INT)",
            "INSERT INTO accounts VALUES (1, 0, 1)",
            "CREATE TABLE messages (id INT AUTO_INCREMENT PRIMARY KEY, account_id INT, body TEXT)",
        ),
        variables={"A": {"id": 1, "text": "Hi"}, "B": {"id": 1, "text": "Hi"}},
        broken=lambda lab: value(lab, MESSAGES) > 1,
        done=lambda lab: value(lab, MESSAGES) == 1,
        mutant={
            "php": ("$account->refresh();", ""),
            "python": ("used, quota = db.execute(query, id).rows[0]\n    if", "used += 1\n    if"),
        },
    ),
}


def each(condition=lambda snippet: True, *, languages_are_stacks=False):
    """Run a test for these pull requests, in both languages."""
    needs = {"python": ["mysql"], "php": ["mysql", "current-php", "virtual-time"]}
    cases = [
        pytest.param(
            snippet,
            id=f"{snippet.key}-{key}",
            marks=[
                pytest.mark.needs(*needs[key]),
                *[pytest.mark.stack(key)] * languages_are_stacks,
            ],
        )
        for practice in ROUNDS.values()
        for key, snippets in practice.snippets.items()
        for snippet in snippets
        if condition(snippet)
    ]
    return pytest.mark.parametrize("snippet", cases)


class Program:
    """A pull request's scenario, in which the workers run `code`."""

    def __init__(self, snippet, code, folder):
        self.scenario = SCENARIOS[snippet.key]
        self.provider = Provider()
        self.workers = {
            name: php_worker(code, variables, folder, self.provider)
            if snippet.language == "PHP"
            else python_worker(code, variables)
            for name, variables in self.scenario.variables.items()
        }
        if self.scenario.other_writer:
            self.workers["B"] = self.scenario.other_writer

    def setup(self, lab):
        lab.shared.db = mysql(*self.scenario.schema)
        lab.shared.PROVIDER = self.provider

    def requirement(self, lab):
        return "the requirement is broken" if self.scenario.broken(lab) else None

    def search(self, **bounds):
        return explore(self.workers, setup=self.setup, check=self.requirement, **bounds)


@each()
def test_safe_and_fixed_code_meets_the_requirement(snippet, tmp_path):
    """PHP is slower, so only the Python version is also crashed at every step."""
    program = Program(snippet, snippet.fixed_code or snippet.code, tmp_path)
    faults = program.scenario.faults
    result = program.search(faults=faults.replace("!", "") if snippet.language == "PHP" else faults)
    assert result.verdict == HOLDS, str(result)


@each(languages_are_stacks=True)
def test_safe_and_fixed_code_does_its_job(snippet, tmp_path):
    program = Program(snippet, snippet.fixed_code or snippet.code, tmp_path)

    def done(lab):
        if len(lab.returned) < len(program.workers) or not program.scenario.done(lab):
            return "the work is not done"

    trace = simulate(program.workers, setup=program.setup, check=done)
    assert trace.complete and not trace.broken, str(trace)


@each(lambda snippet: snippet.safe, languages_are_stacks=True)
def test_safe_code_fails_without_its_decisive_part(snippet, tmp_path):
    old, new = SCENARIOS[snippet.key].mutant[snippet.language.lower()]
    assert snippet.code.count(old) == 1
    result = Program(snippet, snippet.code.replace(old, new), tmp_path).search(first=True)
    assert result.verdict == "violated", str(result)


@each(lambda snippet: not snippet.safe, languages_are_stacks=True)
def test_the_same_search_finds_the_bug_before_the_fix(snippet, tmp_path):
    program = Program(snippet, snippet.code, tmp_path)
    result = program.search(faults=program.scenario.faults, first=True)
    assert result.verdict == "violated", str(result)


@each(lambda snippet: not snippet.safe)
def test_the_displayed_schedule_breaks_the_requirement(snippet, tmp_path):
    program = Program(snippet, snippet.code, tmp_path)
    moves = program.scenario.moves
    workers = {name: worker for name, worker in program.workers.items() if name in moves}
    trace = replay(workers, moves.replace("|", ""), setup=program.setup, check=program.requirement)
    assert trace.broken == "the requirement is broken", str(trace)
    executed = iter(trace.steps)
    for shown, group in zip(snippet.schedule, moves.split("|"), strict=True):
        assert {move[0] for move in group.split()} <= {shown.worker, "t"}
        commands = [next(executed).command for _ in group.split()]
        if shown.line:
            assert f"/* line {shown.line} */" in " ".join(commands), str(trace)


def test_every_line_that_a_fix_removes_may_be_blamed_but_not_every_line():
    for snippet in (s for r in ROUNDS.values() for key in LANGUAGES for s in r.snippets[key]):
        assert snippet.safe == (not snippet.faulty_lines) == (not snippet.diff), snippet.key
        assert set(snippet.faulty_lines) < set(snippet.statements), snippet.key
        removed = {line[1:].strip() for line in snippet.diff if line.startswith("-")}
        assert removed <= {snippet.statements[line] for line in snippet.faulty_lines}, snippet.key
        assert all(line[0] in "-+ " for line in snippet.diff), snippet.key


def test_the_code_fits_a_phone():
    for snippet in (s for r in ROUNDS.values() for key in LANGUAGES for s in r.snippets[key]):
        assert len(snippet.code.splitlines()) <= 15, snippet.key
        assert max(map(len, f"{snippet.code}\n{snippet.fixed_code}".splitlines())) <= 60


def test_titles_are_unique_because_the_website_saves_answers_under_them():
    new = [snippet for practice in ROUNDS.values() for snippet in practice.snippets["php"]]
    titles = [snippet.title for snippet in (*new, *OPENING, *CLOSING, *RETIRED)]
    assert len(set(titles)) == len(titles)
    assert all(snippet.case for snippet in new)
