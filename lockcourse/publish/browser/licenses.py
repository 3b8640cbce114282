"""Write the notices and licences of the third-party software in `run/`."""

import importlib.metadata
import json
import sysconfig
from collections.abc import Iterable, Iterator
from pathlib import Path

from lockcourse.publish.browser.library import DEPENDENCIES

_RULE = "=" * 80
#: The licences that must accompany a package which does not include them.
_TEXTS = Path(__file__).with_name("license_texts")


def text(node_modules: Path, npm_packages: Iterable[str]) -> str:
    """Return `notices.txt`, followed by the licence files of each package."""
    sections = [
        Path(__file__).with_name("notices.txt").read_text("utf-8"),
        *(f"{path.stem}\n\n{path.read_text('utf-8')}" for path in sorted(_TEXTS.iterdir())),
        *_python(),
        *(_python_package(name) for name in DEPENDENCIES),
        *(_npm_package(node_modules / name) for name in sorted(npm_packages)),
    ]
    return f"\n\n{_RULE}\n".join(section.strip() for section in sections) + "\n"


def _python() -> Iterator[str]:
    """Pyodide's package lacks Python's licence, so take it from this installation."""
    for folder in ("stdlib", "data"):
        path = Path(sysconfig.get_path(folder), "LICENSE.txt")
        if path.is_file():
            yield f"Python\n\n{path.read_text('utf-8')}"
            return


def _python_package(name: str) -> str:
    package = importlib.metadata.distribution(name)
    texts = (file.read_text("utf-8") for file in package.files or () if _is_license(file.name))
    return "\n\n".join([f"{name} {package.version}", *texts])


def _npm_package(folder: Path) -> str:
    package = json.loads((folder / "package.json").read_bytes())
    texts = (path.read_text("utf-8") for path in sorted(folder.iterdir()) if _is_license(path.name))
    return "\n\n".join([f"{package['name']} {package['version']} ({package['license']})", *texts])


def _is_license(file_name: str) -> bool:
    return file_name.upper().startswith(("LICENSE", "LICENCE", "COPYING", "NOTICE"))
