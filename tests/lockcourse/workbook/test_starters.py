"""The reader gets the PHP files, and never loses an answer written into one."""

import pytest

from lockcourse.workbook import copies
from tests.lockcourse.workbook.test_copies import Project

STARTER, SOLUTION = "php/01-spend.php", "php/solutions/01-spend.php"


@pytest.fixture
def project(tmp_path) -> Project:
    project = Project(tmp_path)
    project.publish(f"# Edit {STARTER}.")
    (project.source / "php" / "solutions").mkdir(parents=True)
    (project.source / STARTER).write_text("starter")
    (project.source / SOLUTION).write_text("solution")
    assert project.update() == []
    return project


def test_starters_and_solutions_are_copied(project):
    assert (project.copies / STARTER).read_text() == "starter"
    assert (project.copies / SOLUTION).read_text() == "solution"


def test_an_untouched_file_is_updated(project):
    (project.source / STARTER).write_text("better")
    assert project.update() == []
    assert (project.copies / STARTER).read_text() == "better"


@pytest.mark.parametrize("answer", ["mine", ""])
def test_an_edited_file_is_kept_and_a_new_version_is_announced(project, answer):
    (project.copies / STARTER).write_text(answer)
    assert project.update() == []
    assert f"{STARTER} was not reset" in project.reset()[-1]
    (project.source / STARTER).write_text("better")
    assert f"{STARTER} has a new version" in project.update()[-1]
    project.reset()
    assert (project.copies / STARTER).read_text() == answer


def test_a_file_of_unknown_origin_is_kept(project):
    (project.copies / copies.RECORD).unlink()
    (project.source / STARTER).write_text("better")
    project.update()
    assert (project.copies / STARTER).read_text() == "starter"


@pytest.mark.parametrize("action", [Project.update, Project.reset])
def test_a_deleted_file_comes_back(project, action):
    (project.copies / STARTER).unlink()
    action(project)
    assert (project.copies / STARTER).read_text() == "starter"


def test_a_reset_restores_the_files_that_its_chapter_names_whatever_their_numbers(project):
    moved = "php/00-moved-here.php"
    (project.source / moved).write_text("starter")
    project.publish(f"# Edit {moved}.")
    project.update()
    for name in (moved, STARTER):
        (project.copies / name).unlink()
    project.reset()
    assert (project.copies / moved).exists() and not (project.copies / STARTER).exists()


def test_a_former_exercises_file_goes_only_to_readers_who_had_it(project):
    (project.source / "php/01-former.php").write_text("starter")
    project.publish("# No exercise.")
    (project.copies / STARTER).unlink()
    project.update()
    assert [path.name for path in project.copies.glob("php/*.php")] == ["01-spend.php"]
