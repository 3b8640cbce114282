"""The repository's layout, the length of functions, and forbidden file contents."""

import pytest

from tests.project.source import (
    PACKAGES,
    ROOT,
    long_functions,
    modules,
    project_files,
)

NEEDED = {*PACKAGES, "notebooks", "tests", "binder", "environment.yml", "README.md"}
ALLOWED = NEEDED | {
    *(".ci", ".github", ".gitattributes", ".gitignore", "benchmarks", "container"),
    *("CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "conftest.py", "docs", "lab.py"),
    *("action.yml", "examples", "pyproject.toml", "requirements.lock"),
}
HOSTS = ("pypi" + ".org", "python" + "hosted.org", "registry." + "npmjs", "deb." + "debian.org")
#: A function should fit on one screen.
FUNCTION_LINES = 60


def test_the_top_level_has_only_the_expected_entries():
    top = {path.relative_to(ROOT).parts[0] for path in project_files()}
    assert top - ALLOWED == set(), "new at the top level: put it into a folder, or allow it here"
    assert NEEDED - top == set(), "missing at the top level"


def test_no_file_names_a_package_registry():
    files = {path: path.read_bytes().decode("utf-8", "replace") for path in project_files()}
    named = [f"{path}: {host}" for path, text in files.items() for host in HOSTS if host in text]
    assert not named


def test_no_file_has_windows_line_endings():
    crlf = [p for p in project_files() if p.suffix != ".png" and b"\r\n" in p.read_bytes()]
    assert not crlf


@pytest.mark.slow
def test_functions_are_short():
    long = [
        f"{module.relative_to(ROOT)}: {function}"
        for module in [*modules(), ROOT / "lab.py", ROOT / "conftest.py"]
        for function in long_functions(module.read_text("utf-8"), FUNCTION_LINES)
    ]
    assert not long
