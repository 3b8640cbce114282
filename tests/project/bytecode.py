"""Reuse compiled modules in a new installation, where compiling takes longer than most tests."""

import struct
import sys
import sysconfig
from pathlib import Path

from tests.project.source import PACKAGES, ROOT

SITE_PACKAGES = Path(sysconfig.get_path("purelib"))


def site_packages(environment: Path) -> Path:
    return Path(sysconfig.get_path("purelib", "venv", {"base": str(environment)}))


def reuse_our_bytecode(environment: Path, project: Path) -> None:
    """`project` is the folder that has the new installation's copy of Lock Lab's packages."""
    reuse_bytecode(SITE_PACKAGES, site_packages(environment))
    for package in PACKAGES:
        reuse_bytecode(ROOT / package, project / package)


def reuse_bytecode(origin: Path, target: Path) -> None:
    """Copy the bytecode of each module that has the same source in both folders."""
    for compiled in origin.rglob(f"__pycache__/*.{sys.implementation.cache_tag}.pyc"):
        source = compiled.parents[1] / f"{compiled.name.partition('.')[0]}.py"
        twin = target / source.relative_to(origin)
        if not (source.is_file() and twin.is_file() and source.read_bytes() == twin.read_bytes()):
            continue
        code = compiled.read_bytes()
        if code[4:16] == _stamp(source):
            copy = target / compiled.relative_to(origin)
            copy.parent.mkdir(exist_ok=True)
            copy.write_bytes(code[:4] + _stamp(twin) + code[16:])


def _stamp(source: Path) -> bytes:
    """The part of a .pyc file's header that says for which source it is valid (PEP 552)."""
    status = source.stat()
    return struct.pack("<III", 0, int(status.st_mtime), status.st_size)
