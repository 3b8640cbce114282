"""Follow container/Containerfile without a container engine, into a folder.

A virtual environment replaces /usr/local, and uv replaces pip. The base image's Python, PHP and
MySQL come from this machine, so the commands that install those are not run.
"""

import os
import shlex
import shutil
import subprocess
from pathlib import Path

from locklab.stores.mysql.installation import MYSQL, find
from tests.project.bytecode import reuse_our_bytecode
from tests.project.source import ROOT
from tests.project.test_images import empty_environment, instructions, uv

HOME = "/home/reader"


class Image:
    """The files of the workbook's image. `home` stands for /home/reader."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.home = folder, folder / "home"
        self._project = self.home / "lock-lab"
        self._project.mkdir(parents=True)
        (self.home / "work").mkdir()
        self._python = empty_environment(folder / "local")
        self.environment = {
            "HOME": str(self.home),
            "LANG": "C.UTF-8",
            "PATH": f"{folder}/local/bin:{os.defpath}",
            # The image has no MariaDB, so MySQL also runs the cells that ask for MariaDB.
            "LABKIT_MYSQLD": find(MYSQL).path,
        }

    def build(self) -> None:
        arguments: dict[str, str] = {}
        for name, rest in instructions():
            for variable, value in arguments.items():
                rest = rest.replace(f"${variable}", value)
            if name == "ARG":
                arguments.update([rest.split("=")])
            elif name == "COPY" and not rest.startswith(("--from=", "requirements.lock")):
                self._copy(*rest.split())
            elif name == "RUN" and rest.startswith("python -m pip install"):
                self._install(shlex.split(rest.split("&&")[0])[4:])
                if "--editable" in rest:  # the last installation
                    reuse_our_bytecode(self.folder / "local", self._project)
            elif name == "RUN" and rest.startswith("python -c"):
                command = shlex.split(rest)
                subprocess.run(command, cwd=self._project, env=self.environment, check=True)

    def _copy(self, *paths: str) -> None:
        *patterns, destination = paths
        target = self._project / destination.replace("/usr/local", f"{self.folder}/local")
        target.mkdir(exist_ok=True)
        ignored = shutil.ignore_patterns("node_modules", "__pycache__")
        for source in (path for pattern in patterns for path in ROOT.glob(pattern)):
            if source.is_dir():
                shutil.copytree(source, target, ignore=ignored, dirs_exist_ok=True)
            else:
                shutil.copy(source, target)

    def _install(self, options: list[str]) -> None:
        """Use the package index instead of /wheels, which test_images.py covers."""
        offline = ("--no-cache-dir", "--no-index", "--find-links=/wheels")
        lock = str(ROOT / "requirements.lock")
        options = [
            word.replace("/requirements.lock", lock) for word in options if word not in offline
        ]
        result = uv("pip", "install", "--python", self._python, *options, cwd=self._project)
        assert result.returncode == 0, result.stderr
