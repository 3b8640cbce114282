"""The row lock protects what a reader writes in place of its comment."""

import re
from dataclasses import replace

import pytest

from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_laravel_and_another,
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import sweep
from tests.lockcourse.checklist.patterns.test_limits_and_bookings import run

PATTERN = "pessimistic_locking"
#: Each of these loses an update without the lock.
WORK = {
    "python": 'cursor.execute("SELECT seats FROM teams");'
    ' cursor.execute(f"UPDATE teams SET seats = {cursor.fetchone()[0] + 1}")',
    "php": "$seats = $db->query('SELECT seats FROM teams')->fetchColumn() + 1;"
    ' $db->exec("UPDATE teams SET seats = $seats");',
    "django": "team.seats += 1; team.save()",
    "laravel": "$team->seats++; $team->save();",
    "symfony": "$team->seats++;",
}
CONTROLLER = r"""<?php
function controller(\PDO $db, int|array $ids): void
{
    $em = \Harness\Driver::$doctrine;
    $em->find(Team::class, 1); // Symfony loads a route's entity before the lock.
    is_array($ids) ? changeTeams($em, $ids) : changeTeam($em, $ids);
}
"""


@pytest.mark.parametrize("variant", ["any_change", "several_rows"])
@pytest.mark.parametrize(
    "language, database",
    [pytest.param(*stack, marks=in_laravel_and_another(*stack)) for stack in stacks(PATTERN)],
)
def test_the_readers_change_is_not_lost(language, database, variant):
    function, ids, work = "change_team", 1, WORK[language]
    if variant == "several_rows":
        function, ids, work = "change_teams", [1], re.sub(r"\bteam\b", "teams[1]", work)
    function = "controller" if language == "symfony" else function
    code = render(PATTERN, language, database, variant)
    [comment] = re.findall(r"\S+ Read, check and write here.*", code.excerpt)
    case = replace(
        scenario(PATTERN)["ANY_CHANGE"],
        worker=lambda worker: worker.call(function, worker.db, ids),
        variant=variant,
        constants=dict.fromkeys(code.constants, 60),
    )
    with Lab(PATTERN, case, language, database, (comment, work)) as lab:
        if language == "symfony":
            lab.sources.append(CONTROLLER)
        sweep(lab, case.worker, ["switch"])
        with pytest.raises(
            CodeError, match="inside a transaction|already an active|durable atomic"
        ):
            lab.run(lab.in_callers_transaction)


@pytest.mark.parametrize("language", ["python", "django"])
@pytest.mark.parametrize(
    "pattern, function, arguments",
    [
        ("conditional_update", "take_stock", (1, 1.4)),
        ("conditional_update/wallet_debit", "debit", (1, "a", 1.4, None)),
        ("reservation", "reserve", ("a", 1, 1.4)),
    ],
)
def test_a_fraction_is_not_subtracted(pattern, function, arguments, language):
    def subtract(worker):
        with pytest.raises(CodeError, match="whole number"):
            worker.call(function, worker.db, *arguments)

    run(pattern, subtract, language, "sqlite")
