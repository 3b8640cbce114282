"""The table of locks in third-party libraries and frameworks."""

import re

import pytest

from lockcompat.bugs.libraries import FREES, LOCKS, known_locks
from locklab import LabkitError


def test_every_row_is_complete_and_cites_a_source_file():
    for lock in LOCKS:
        assert all(lock), lock
        assert re.match(r"\S+/\S+: \S+\.\w+", lock.source), lock.source


def test_every_row_has_a_rung_and_only_low_rungs_release_a_successors_lock():
    for lock in LOCKS:
        rungs = re.findall(r"(?<!\d)[1-6](?!\d)", lock.rung)
        assert rungs, lock
        if lock.late_release.startswith(FREES):
            assert min(map(int, rungs)) <= 3


def test_popular_libraries_are_listed():
    text = str(known_locks())
    for name in ("Laravel", "Symfony", "Celery", "Django", "Spring", "redis-py", "ShedLock"):
        assert name in text


def test_filtering_by_name_is_case_insensitive():
    assert [line[0].split()[0] for line in known_locks("laravel").lines] == ["Laravel"] * 4


def test_html_has_column_headers_and_sources():
    shown = known_locks("symfony")._repr_html_()
    assert shown.count("<th ") == 6
    assert "symfony/lock: Store/RedisStore.php" in shown


def test_an_unknown_name_lists_the_known_locks():
    with pytest.raises(LabkitError, match='No lock matches "hibernate". Known locks: Laravel'):
        known_locks("hibernate")
