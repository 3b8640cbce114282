"""ESLint's recommended rules hold in every JavaScript file that the config does not exempt."""

import json
import subprocess

import pytest

from tests.project.source import ROOT, project_files
from tests.requirements import ESLINT

pytestmark = pytest.mark.needs("js-linter")

CONFIG = ROOT / "tests/project/javascript/eslint.config.mjs"


def lint(root, files):
    command = [ESLINT, "--config", CONFIG, "--no-warn-ignored", "--max-warnings=0", *files]
    return subprocess.run(command, cwd=root, capture_output=True, encoding="utf-8")


def javascript_files():
    files = [path for path in project_files() if path.suffix in (".js", ".mjs", ".cjs")]
    return [path.relative_to(ROOT).as_posix() for path in files]


def test_eslint_reports_no_problem():
    result = lint(ROOT, javascript_files())
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize(
    ("name", "defined", "undefined"),
    [
        ("lockcourse/publish/site/new.js", "document", "process"),  # beside exempt files
        ("lockcourse/publish/browser/web/new.mjs", "document, process", "misspelled"),
        ("examples/node/new.js", "require", "document"),
        ("new/new.cjs", "process", "document"),
    ],
)
def test_a_new_file_with_a_mistake_fails(tmp_path, name, defined, undefined):
    (tmp_path / name).parent.mkdir(parents=True)
    (tmp_path / name).write_text(f"console.log({defined}, {undefined});\n")
    result = lint(tmp_path, [name])
    assert result.returncode == 1, result.stdout + result.stderr
    assert f"'{undefined}' is not defined" in result.stdout and "1 problem" in result.stdout


def test_every_exempt_file_exists():
    script = f'import("{CONFIG.as_uri()}").then(({{ exempt }}) => console.log("%j", exempt))'
    exempt = json.loads(subprocess.check_output(["node", "--eval", script]))
    assert set(exempt) - set(javascript_files()) == set(), f"Remove these from {CONFIG.name}."
