"""Derive the pytest markers of a catalogue case from its database and its recorded size."""

import pytest

from lockcourse.bugs.case import Case
from lockcourse.bugs.cases import mariadb, postgres

#: Case name -> the database server that it starts.
SERVERS = {case.name: "mariadb" for case in mariadb.CASES} | {
    case.name: "postgresql" for case in postgres.CASES
}
#: A search of up to this many schedules usually takes less than 0.1 s.
QUICK_SCHEDULES = 10


def marks_for(case: Case) -> list[pytest.MarkDecorator]:
    if case.name in SERVERS:
        return [pytest.mark.needs(SERVERS[case.name]), pytest.mark.slow]
    schedules = max(case.violation_counts[1], case.coverage_counts[1])
    return [pytest.mark.slow] if schedules > QUICK_SCHEDULES else []
