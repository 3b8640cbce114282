"""The reader's copies are updated from the originals without losing the reader's work."""

import errno
import json
import os
import re
from pathlib import Path

import pytest

from lockcourse.installation import LAB_PY
from lockcourse.workbook import copies
from lockcourse.workbook.__main__ import main
from lockcourse.workbook.files import WorkbookError, find_by_number, originals
from tests.project.source import ROOT

NAME = "01-break-it.ipynb"


def notebook(code: str, *outputs: str) -> str:
    shown = [{"output_type": "stream", "name": "stdout", "text": [text]} for text in outputs]
    cell = {
        "cell_type": "code",
        "id": "a",
        "metadata": {},
        "source": [code],
        "execution_count": 1,
        "outputs": shown,
    }
    return json.dumps({"cells": [cell], "metadata": {}, "nbformat": 4, "nbformat_minor": 5})


class Project:
    """A folder with one original and, after `update`, the reader's copy of it."""

    def __init__(self, folder: Path) -> None:
        self.source, self.copies = folder / "notebooks", folder / "my-notebooks"
        self.source.mkdir()
        (folder / "lab.py").touch()
        (folder / "lockcourse" / "workbook").mkdir(parents=True)
        self.original, self.mine = self.source / NAME, self.copies / NAME
        self.publish("print(1)")

    def publish(self, code: str) -> None:
        self.original.write_text(notebook(code, "stored\n"))

    def update(self) -> list[str]:
        return copies.update(self.source, self.copies)

    def reset(self, number: str = "01") -> list[str]:
        return copies.reset(number, self.source, self.copies)

    def code(self) -> str:
        return json.loads(self.mine.read_text())["cells"][0]["source"][0]

    def aside(self) -> dict[str, str]:
        """What was set aside: name -> text."""
        return {path.name: path.read_text() for path in sorted(self.copies.glob("*.old-*.ipynb"))}


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)


def test_a_new_copy_has_no_outputs_or_execution_counts(project):
    assert project.update() == []
    (cell,) = json.loads(project.mine.read_text())["cells"]
    assert (cell["outputs"], cell["execution_count"]) == ([], None)
    assert (cell["source"], cell["id"]) == (["print(1)"], "a")


def test_a_second_update_changes_nothing(project):
    project.update()
    before = {path: path.read_bytes() for path in project.copies.iterdir()}
    assert project.update() == []
    assert {path: path.read_bytes() for path in project.copies.iterdir()} == before


def test_an_untouched_copy_is_updated(project):
    project.update()
    project.publish("print(2)")
    assert project.update() == [f"{NAME} was updated to the latest version."]
    assert project.code() == "print(2)"
    assert project.aside() == {}


@pytest.mark.parametrize(("source", "is_edit"), [([], False), (" \n", False), (["x"], True)])
def test_an_added_cell_is_an_edit_unless_it_is_empty(project, source, is_edit):
    project.update()
    content = json.loads(project.mine.read_text())
    content["cells"].append(content["cells"][0] | {"id": "b", "source": source})
    project.mine.write_text(json.dumps(content))
    project.publish("print(2)")
    project.update()
    assert project.code() == ("print(1)" if is_edit else "print(2)")


def test_the_fingerprint_is_the_one_that_earlier_releases_recorded():
    assert copies.fingerprint(notebook("print(1)")).startswith("cfcf3ee958287253")


def test_a_new_chapter_is_announced_last_and_only_once(project):
    project.update()
    project.publish("print(2)")
    (project.source / "00-new.ipynb").write_text(notebook("print(0)"))
    assert project.update()[1:] == ["New in your workbook: 00-new.ipynb."]
    (project.copies / "00-new.ipynb").unlink()
    assert project.update() == []


def test_a_copy_that_was_only_run_is_updated_and_backed_up(project):
    project.update()
    ran = notebook("print(1)", "my result\n")
    project.mine.write_text(ran)
    project.publish("print(2)")
    lines = project.update()
    assert project.code() == "print(2)"
    assert project.aside() == {"01-break-it.old-1.ipynb": ran}
    assert lines[-1] == "Your previous copy is saved as 01-break-it.old-1.ipynb."


def test_an_edited_copy_is_kept(project):
    project.update()
    edited = notebook("print('mine')")
    project.mine.write_text(edited)
    assert project.update() == []
    project.publish("print(2)")
    for _ in range(2):  # the notice repeats until the copy is reset
        (line,) = project.update()
        assert "yours is kept" in line
        assert f"{LAB_PY} reset 01" in line
        assert project.mine.read_text() == edited


def test_an_edited_copy_is_kept_when_the_checksum_record_is_damaged(project):
    project.update()
    edited = notebook("print('mine')")
    project.mine.write_text(edited)
    for lost in ("", "not json", "[1]"):
        (project.copies / copies.RECORD).write_text(lost)
        (line,) = project.update()
        assert "yours is kept" in line
        assert project.mine.read_text() == edited


@pytest.mark.parametrize("broken", ["", "{", "[]", '{"cells": 3}', "\x00\xff"])
def test_a_corrupt_notebook_is_kept_and_backed_up_on_reset(project, broken):
    project.update()
    project.mine.write_text(broken, encoding="utf-8")
    project.publish("print(2)")
    project.update()
    assert project.mine.read_text(encoding="utf-8") == broken
    project.reset()
    assert list(project.aside().values()) == [broken]
    assert project.code() == "print(2)"


def test_other_files_of_the_reader_are_left_alone(project):
    project.update()
    (project.copies / "notes.ipynb").write_text("mine")
    project.publish("print(2)")
    project.update()
    project.reset()
    assert (project.copies / "notes.ipynb").read_text() == "mine"


def test_a_deleted_copy_is_restored(project):
    project.update()
    project.mine.unlink()
    project.update()
    assert project.code() == "print(1)"


def test_each_reset_creates_a_new_backup(project):
    project.update()
    for version in ("first", "second"):
        project.mine.write_text(notebook(version))
        assert "Your previous copy is saved as" in project.reset()[-1]
        assert project.code() == "print(1)"
    assert list(project.aside()) == ["01-break-it.old-1.ipynb", "01-break-it.old-2.ipynb"]
    assert "first" in project.aside()["01-break-it.old-1.ipynb"]
    assert project.update() == []


def test_reset_of_an_untouched_copy_creates_no_backup(project):
    project.update()
    assert project.reset() == [f"my-notebooks/{NAME} was reset."]
    assert project.aside() == {}


def test_reset_works_before_there_is_a_copy(project):
    project.reset()
    assert project.code() == "print(1)"


@pytest.mark.parametrize("name", ["01", "1", NAME, "01-break-it"])
def test_a_notebook_is_found_by_number_or_name(project, name):
    assert find_by_number(name, originals(project.source)) == project.original


def test_a_chapters_letter_may_be_a_capital():
    notebook = Path("10b-review.ipynb")
    assert find_by_number("10B", [notebook]) == notebook


def test_an_unknown_number_lists_the_choices(project):
    with pytest.raises(WorkbookError, match=r"no notebook '7'. Choose from: 01\."):
        project.reset("7")


def test_the_command_line_reports_errors_without_a_traceback(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert main(["regenerate"]) == 1
    assert "Run this in the project folder" in capsys.readouterr().err


@pytest.mark.slow
def test_outside_the_project_the_packaged_notebooks_are_copied(tmp_path, monkeypatch, capsys):
    (tmp_path / "lab.py").touch()  # the reader's own file
    (tmp_path / "notebooks").mkdir()
    (tmp_path / "notebooks" / "01-of-somebody-else.ipynb").touch()
    monkeypatch.chdir(tmp_path)
    assert main(["copy"]) == 0
    mine = tmp_path / "my-notebooks" / "00-start-here.ipynb"
    mine.write_text(notebook("mine"))
    (tmp_path / "my-notebooks" / copies.RECORD).unlink()
    assert main(["copy"]) == 0
    assert "-m lockcourse.workbook reset 00" in capsys.readouterr().out
    assert "mine" in mine.read_text()
    assert not (tmp_path / "my-notebooks" / "01-of-somebody-else.ipynb").exists()


def test_reset_without_a_number_lists_the_choices(project, monkeypatch, capsys):
    monkeypatch.chdir(project.source.parent)
    assert main(["reset"]) == 1
    assert "which notebook? Choose from: 01." in capsys.readouterr().err


def test_the_command_line_copies_and_resets(project, monkeypatch, capsys):
    monkeypatch.chdir(project.source.parent)
    assert main(["copy"]) == 0
    project.mine.write_text(notebook("mine"))
    assert main(["reset", "1"]) == 0
    assert "01-break-it.old-1.ipynb" in capsys.readouterr().out


def test_the_copies_of_the_real_notebooks_have_the_same_code_and_show_only_questions(tmp_path):
    source = ROOT / "notebooks"
    copies.update(source, tmp_path)
    mine = {path.name: path.read_text("utf-8") for path in tmp_path.rglob("*.ipynb")}
    assert mine.keys() == {path.name for path in originals(source)}
    for original in originals(source):
        cells = json.loads(mine[original.name])["cells"]
        for cell in (cell for cell in cells if cell["cell_type"] == "code"):
            shown = ["".join(output["text"]).split()[0] for output in cell["outputs"]]
            assert shown == ["Predict."] * "".join(cell["source"]).count("predict(")


def links(folder: Path) -> list[tuple[Path, str]]:
    """Every relative link of the copies in a folder, with the notebook that it stands in."""
    return [
        (mine, target.partition("#")[0])
        for mine in sorted(folder.rglob("*.ipynb"))
        for cell in json.loads(mine.read_text("utf-8"))["cells"]
        if cell["cell_type"] == "markdown"
        for target in re.findall(r"\]\((?![a-z]+:|#)([^)\s]+)", "".join(cell["source"]))
    ]


@pytest.fixture
def reader(tmp_path: Path) -> Path:
    """The notebook folder of a reader who has no clone."""
    return tmp_path / "my-notebooks"


@pytest.mark.slow
def test_all_chapters_are_in_one_folder_and_their_links_work_outside_a_clone(reader):
    copies.update(ROOT / "notebooks", reader)
    assert {path.parent for path in reader.rglob("*.ipynb")} == {reader}
    targets = {target for _, target in links(reader)}
    assert {"manual/docs/trainers-guide.md", "voucher-challenge.html"} <= targets
    assert [target for target in targets if not (reader / target).exists()] == []
    assert copies.update(ROOT / "notebooks", reader) == []


def test_an_edited_example_survives_an_update(reader):
    copies.update(ROOT / "notebooks", reader)
    example = reader / "manual/examples/php/sell.php"
    example.write_text(example.read_text() + "// mine")
    copies.update(ROOT / "notebooks", reader)
    assert example.read_text().endswith("// mine")


def test_work_in_the_old_subfolder_is_kept_and_mentioned_once(project):
    old = project.copies / "more" / NAME
    old.parent.mkdir(parents=True)
    old.write_text(notebook("mine"))
    (project.copies / copies.RECORD).write_text(json.dumps({f"more/{NAME}": "checksum"}))
    (message,) = project.update()
    assert "more/ are unchanged" in message
    assert old.read_text() == notebook("mine") and project.code() == "print(1)"
    assert project.update() == []


def test_the_most_recently_edited_notebook_is_found(reader):
    assert copies.most_recently_used(reader) is None
    copies.update(ROOT / "notebooks", reader)
    assert copies.most_recently_used(reader) is None
    for number, name in enumerate(["00-start-here.ipynb", "09-test-and-watch.ipynb"]):
        (reader / name).write_text(notebook("mine"))
        os.utime(reader / name, (number, number))
    assert copies.most_recently_used(reader) == reader / "09-test-and-watch.ipynb"


def test_the_copied_manual_has_no_dead_links(reader):
    copies.update(ROOT / "notebooks", reader)
    dead = [
        f"{page.name}: {target}"
        for page in (reader / "manual").rglob("*.md")
        for target in re.findall(r"\]\((\.\./[^)#]+)", page.read_text("utf-8"))
        if not (page.parent / target).exists()
    ]
    assert dead == []


@pytest.mark.slow
def test_an_empty_page_is_restored(reader):
    copies.update(ROOT / "notebooks", reader)
    page = reader / "manual/docs/laravel.md"
    content = page.read_bytes()
    page.write_bytes(b"")
    copies.update(ROOT / "notebooks", reader)
    assert page.read_bytes() == content


@pytest.mark.slow
def test_an_up_to_date_folder_is_not_written_to(reader):
    copies.update(ROOT / "notebooks", reader)
    paths = [reader, *reader.rglob("*")]
    for path in paths:
        os.utime(path, (0, 0))
    copies.update(ROOT / "notebooks", reader)
    assert [path for path in paths if path.stat().st_mtime] == []


def test_a_page_is_still_updated_after_a_start_that_was_killed_before_recording_it(project):
    page, reader = project.source.parent / "docs" / "page.md", project.copies / "elsewhere"
    page.parent.mkdir()
    page.write_text("first")
    copies.update(project.source, reader)
    (reader / copies.RECORD).unlink()
    copies.update(project.source, reader)
    page.write_text("second")
    copies.update(project.source, reader)
    assert (reader / "manual/docs/page.md").read_text() == "second"


def test_a_file_in_place_of_the_folder_is_reported(project, monkeypatch, capsys):
    monkeypatch.chdir(project.source.parent)
    project.copies.write_text("mine")
    assert main(["copy"]) == 1
    assert "my-notebooks is a file, not a folder" in capsys.readouterr().err
    assert project.copies.read_text() == "mine"


def before_file_operation(monkeypatch, number: int, action) -> list[str]:
    """Call `action` before the operation with this number. Return the operations so far."""
    operations = []

    def intercept(name, original):
        def operation(*arguments):
            operations.append(name)
            if len(operations) == number:
                action()
            return original(*arguments)

        monkeypatch.setattr(os, name, operation)

    for name in ("fsync", "link", "rename", "replace"):
        intercept(name, getattr(os, name))
    return operations


@pytest.fixture(params=["hard links", "no hard links"])
def answers(project, request, monkeypatch) -> str:
    """The reader's edited copy of an outdated notebook, on each kind of file system."""

    def unsupported(*_):
        raise OSError(errno.EPERM, "Operation not permitted")

    if request.param == "no hard links":
        monkeypatch.setattr(os, "link", unsupported)
    project.update()
    project.publish("print(2)")
    project.mine.write_text(notebook("my answers"))
    return notebook("my answers")


#: A reset has at least this many file operations: two each for the copy, the backup and the record.
OPERATIONS = range(1, 7)


@pytest.mark.parametrize("number", OPERATIONS)
def test_a_concurrent_reset_cannot_destroy_the_answers(project, answers, monkeypatch, number):
    messages = []
    before_file_operation(monkeypatch, number, lambda: messages.extend(project.reset()))
    messages += project.reset()
    assert set(project.aside().values()) == {answers}
    assert set(re.findall(r"saved as (\S+)\.", " ".join(messages))) == set(project.aside())
    assert sum("was reset" in message for message in messages) == 2
    assert project.code() == "print(2)"


@pytest.mark.parametrize("number", [1, 2])
def test_a_concurrent_first_start_succeeds(project, monkeypatch, number):
    before_file_operation(monkeypatch, number, project.update)
    assert project.update() == []
    assert {path.name for path in project.copies.iterdir()} == {NAME, copies.RECORD}


@pytest.mark.parametrize("number", [1, 2, 3])
def test_work_that_is_saved_during_a_reset_is_backed_up(project, answers, monkeypatch, number):
    before_file_operation(monkeypatch, number, lambda: project.mine.write_text(notebook("newer")))
    message = project.reset()[-1]
    assert project.aside()[message.split()[-1].rstrip(".")] == notebook("newer")


@pytest.mark.parametrize("number", OPERATIONS)
def test_a_full_disk_gives_one_line_and_loses_nothing(
    project, answers, monkeypatch, capsys, number
):
    def fail():
        if operations[-1] != "link":  # which would only select the fallback
            raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.chdir(project.source.parent)
    operations = before_file_operation(monkeypatch, number, fail)
    failed = main(["reset", "01"])
    output = capsys.readouterr()
    assert failed == (operations[number - 1] != "link")
    assert output.err.count("\n") == output.err.count("No space left on device") == failed
    assert set(project.aside().values()) <= {answers}
    if project.mine.read_text() != answers:
        (backup,) = project.aside()
        assert backup in output.out + output.err
    assert list(project.copies.glob("*.part")) == []
