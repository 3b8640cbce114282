"""Files are written completely or not at all, and new files never replace existing ones."""

import errno
import os
import stat

import pytest

from locklab.engine.model.writing import write_atomically, write_new

posix = pytest.mark.skipif(os.name != "posix", reason="needs POSIX permissions, links and pipes")


def contents(folder) -> dict[str, str]:
    return {path.name: path.read_text() for path in folder.iterdir()}


def disk_full(*_):
    raise OSError(errno.ENOSPC, "No space left on device")


def test_a_failed_write_leaves_the_old_content(tmp_path, monkeypatch):
    write_atomically(tmp_path / "a", "old")
    monkeypatch.setattr(os, "fsync", disk_full)
    with pytest.raises(OSError, match="No space"):
        write_atomically(tmp_path / "a", "new")
    assert contents(tmp_path) == {"a": "old"}


def test_an_error_names_the_file_instead_of_the_temporary_one(tmp_path):
    with pytest.raises(FileNotFoundError, match=r"report\.md"):
        write_atomically(tmp_path / "missing" / "report.md", "text")


@posix
def test_a_replaced_file_keeps_its_permissions_and_symbolic_links(tmp_path):
    (tmp_path / "a").touch(0o700)
    (tmp_path / "link").symlink_to("a")
    write_atomically(tmp_path / "link", "new")
    assert contents(tmp_path) == {"a": "new", "link": "new"}
    assert stat.S_IMODE((tmp_path / "a").stat().st_mode) == 0o700


@posix
def test_a_pipe_is_written_to_instead_of_replaced(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with open(os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK)) as reader:
        write_atomically(tmp_path / "pipe", "text")
        assert reader.read() == "text"


def test_only_abandoned_temporary_files_are_removed(tmp_path):
    abandoned, active = (f".locklab-{digit * 16}.part" for digit in "01")
    for name in (abandoned, active, ".mine.part"):
        (tmp_path / name).touch()
        if name != active:
            os.utime(tmp_path / name, (0, 0))
    write_atomically(tmp_path / "a", "")
    assert set(contents(tmp_path)) == {"a", active, ".mine.part"}


def test_a_save_that_was_killed_halfway_can_be_repeated(tmp_path):
    texts = {tmp_path / "a": "first", tmp_path / "b": "second"}
    (tmp_path / "a").write_text("other")
    with pytest.raises(FileExistsError):
        write_new(texts)
    (tmp_path / "a").write_text("first")
    write_new(texts)
    assert contents(tmp_path) == {"a": "first", "b": "second"}


@pytest.mark.parametrize("hard_links", [True, False])
def test_a_file_that_appears_during_a_save_is_not_overwritten(tmp_path, monkeypatch, hard_links):
    link = os.link

    def link_late(temporary, path):
        (tmp_path / "b").write_text("theirs")
        if not hard_links:
            raise OSError(errno.EPERM, "Operation not permitted")
        link(temporary, path)

    monkeypatch.setattr(os, "link", link_late)
    with pytest.raises(FileExistsError):
        write_new({tmp_path / "a": "mine", tmp_path / "b": "mine"})
    assert contents(tmp_path) == {"b": "theirs"}
