"""`tests/windows.py` names real files, and leaves out those that Windows cannot import."""

import pytest

from tests.project.source import ROOT
from tests.windows import EXCEPT, SUPPORTED, is_supported


def test_every_listed_path_exists():
    assert [prefix for prefix in SUPPORTED + EXCEPT if not any(ROOT.glob(prefix + "*"))] == []


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("tests/lockcourse/", True),
        ("tests/lockcourse/exercises/test_ch01.py", True),
        ("tests/lockcourse/exercises/test_php.py", False),
        ("tests/browser/", False),  # Its conftest.py imports fcntl.
        ("tests/locklab/programs/", False),
    ],
)
def test_a_folder_is_entered_only_if_it_has_supported_tests(path, expected):
    assert is_supported(path) == expected
