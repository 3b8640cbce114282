"""The page's data is rendered again only if the checklist's files have changed."""

import itertools

import pytest

from lockcourse.checklist.web.stored_data import FILE_NAME, stored


@pytest.fixture
def load(tmp_path):
    (tmp_path / "web").mkdir()
    (tmp_path / "recipe.toml").write_text("a")
    renderings = itertools.count(1)
    return lambda: stored(lambda: f"data {next(renderings)}", tmp_path)


def test_it_is_rendered_once_for_the_same_files(load, tmp_path):
    assert load() == "data 1"
    (tmp_path / "__pycache__").mkdir()
    (tmp_path / "__pycache__/data.pyc").write_text("")
    assert load() == "data 1"


def test_an_edited_or_renamed_file_is_noticed(load, tmp_path):
    load()
    (tmp_path / "recipe.toml").write_text("b")
    assert load() == "data 2"
    (tmp_path / "recipe.toml").rename(tmp_path / "other.toml")
    assert load() == "data 3"


def test_a_truncated_file_is_replaced(load, tmp_path):
    load()
    path = tmp_path / "web" / FILE_NAME
    path.write_text(path.read_text()[:-3])
    assert [load(), load()] == ["data 2"] * 2


def test_it_works_where_the_file_cannot_be_written(load, tmp_path):
    (tmp_path / "web" / FILE_NAME).mkdir()
    assert [load(), load()] == ["data 1", "data 2"]
    assert [path.name for path in (tmp_path / "web").iterdir()] == [FILE_NAME]
