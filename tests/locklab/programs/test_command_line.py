"""Parsing worker commands, and diagnosing encodings and line endings in worker files."""

import os
import shlex

import pytest

from locklab import replay
from locklab.engine.model.errors import LabkitError
from locklab.programs.command_line import parse_command
from locklab.programs.worker import process

PYTHON = b"#!/usr/bin/env python3\nprint('labkit: enter')\n"


@pytest.fixture
def worker(tmp_path):
    """A worker file in a folder with a space and an umlaut."""

    def write(name, content, mode=0o644):
        file = tmp_path / "Büro Aufgaben" / name
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(content)
        file.chmod(mode)
        return file

    return write


@pytest.mark.parametrize("start", [b"", b"\xef\xbb\xbf"])
@pytest.mark.parametrize("end", [b"\n", b"\r\n"])
def test_source_with_a_bom_or_crlf_runs(worker, start, end):
    file = worker("a.py", start + PYTHON.replace(b"\n", end))
    assert parse_command(f"sh '{file}'") == parse_command(["sh", str(file)]) == ("sh", str(file))


def test_quoting_mistakes_are_explained(worker):
    file = worker("a.py", PYTHON)
    with pytest.raises(LabkitError, match="has a space in it") as error:
        process(f"sh {file} --fast")
    right = str(error.value).rpartition("quotation marks: ")[2]
    assert parse_command(right) == ("sh", str(file), "--fast") and right == shlex.join(
        parse_command(right)
    )
    with pytest.raises(LabkitError, match="“ is a typographic quote"):
        process(f"sh “{file}”")
    with pytest.raises(LabkitError, match="every quote is closed"):
        process("sh 'worker.sh")


def test_tilde_is_expanded(worker, monkeypatch):
    file = worker("a.py", PYTHON)
    monkeypatch.setenv("HOME", str(file.parent))
    assert parse_command("sh ~/a.py") == ("sh", str(file))
    assert parse_command(["sh", "~/a.py"]) == ("sh", "~/a.py"), "a list is taken as it is"


@pytest.mark.parametrize(
    ("name", "content", "part"),
    [
        ("a.py", PYTHON.replace(b"\n", b"\r\n"), "Windows line endings.*or write: python3 '"),
        ("a.php", b"\xef\xbb\xbf#!/usr/bin/env php\n", "begins with a byte-order mark.*php '"),
        ("a.sh", b"#!/bin/sh\r\n", r"Windows line endings.*\(LF\)\.$"),
    ],
)
def test_a_shebang_with_a_bom_or_crlf_is_reported(worker, name, content, part):
    with pytest.raises(LabkitError, match=part):
        process([str(worker(name, content, 0o755))])


@pytest.mark.parametrize(
    ("content", "part"),
    [
        ("<?php echo 1;".encode("utf-16"), "saved in UTF-16.*Save it as UTF-8"),
        (b"\xef\xbb\xbf<?php\ndeclare(strict_types=1);", "declare must precede all output"),
        (b"\xef\xbb\xbf<?php\r\nnamespace App;", "namespace must precede all output"),
    ],
)
def test_utf_16_or_a_harmful_bom_is_reported(worker, content, part):
    with pytest.raises(LabkitError, match=part):
        process(["sh", str(worker("a.php", content))])


def test_a_non_executable_file_gets_an_interpreter_hint(worker):
    file = worker("a.py", PYTHON)
    with pytest.raises(LabkitError) as error:
        process([str(file)])
    assert f"write \"python3 '{file}'\"" in str(error.value)
    assert os.path.exists(file)


def test_a_worker_does_not_inherit_database_credentials(php, monkeypatch):
    monkeypatch.setenv("LABKIT_MYSQL_URL", "mysql://root:secret@localhost")
    worker = php('$redis->set("url", getenv("LABKIT_MYSQL_URL") ?: "unset");')
    assert replay(worker, "A", workers="A").steps[0].command == "SET url unset"
