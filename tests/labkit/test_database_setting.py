"""The reader chooses the exercises' database and language once."""

import pytest

from labkit import LabkitError, choose_database, database_setting, my_database, my_language
from lockcourse.exercises import readiness
from lockcourse.exercises.databases import Database
from lockcourse.workbook.files import MODE_VARIABLE


@pytest.fixture(autouse=True)
def readers_folder(tmp_path, monkeypatch):
    """An empty folder, on a machine that has everything except MariaDB."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    advice = {"mariadb": "Run <this>."}
    monkeypatch.setattr(Database, "how_to_install", lambda self: advice.get(self.key, ""))
    monkeypatch.setattr(
        readiness, "problem_in_subprocess", lambda chosen: advice.get(chosen.database, "")
    )


def choose(key, language="python"):
    _, databases, _, languages, status = choose_database().children
    databases.value, languages.value = key, language
    return status.value


def test_the_choice_is_kept_for_other_notebooks():
    assert (my_database(), my_language()) == ("postgresql", "python")
    assert "run in PHP on MySQL" in choose("mysql", "php")
    assert (my_database(), my_language()) == ("mysql", "php")
    assert [buttons.value for buttons in choose_database().children[1::2]] == ["mysql", "php"]


def test_a_choice_from_before_there_was_a_language_means_python():
    database_setting.FILE.write_text('{"database": "mysql"}')
    assert (my_database(), my_language()) == ("mysql", "python")


def test_a_missing_server_is_labelled_and_explained():
    assert choose_database().children[1].options[2][0] == "MariaDB (not installed)"
    assert "Run &lt;this&gt;." in choose("mariadb")


@pytest.mark.parametrize("mode", ["show", "update"])
def test_nbval_and_regeneration_ignore_the_choice(mode, monkeypatch):
    choose("mysql", "php")
    monkeypatch.setenv(MODE_VARIABLE, mode)
    assert (my_database(), my_language()) == ("postgresql", "python")


@pytest.mark.parametrize(
    "content",
    [b"", b"\xff", b"[]", b'{"database": "sqlite"}', b'{"database": "mysql", "language": []}'],
)
def test_a_damaged_file_is_reported_and_can_be_replaced(content):
    database_setting.FILE.write_bytes(content)
    with pytest.raises(LabkitError, match=r"my-database\.json, is damaged.*choose_database"):
        my_database()
    choose("postgresql")
    assert my_database() == "postgresql"


def test_a_choice_that_cannot_be_saved_says_so():
    database_setting.FILE.mkdir()
    assert "Not saved" in choose("mysql")
