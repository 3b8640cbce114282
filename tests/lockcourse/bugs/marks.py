"""Derive the pytest markers of a catalogue case from its database."""

import pytest

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases import mariadb, postgres

#: Case name -> the database server that it starts.
SERVERS = {case.name: "mariadb" for case in mariadb.CASES} | {
    case.name: "postgresql" for case in postgres.CASES
}


def marks_for(case: Case) -> list[pytest.MarkDecorator]:
    return [pytest.mark.needs(SERVERS[case.name])] if case.name in SERVERS else []
