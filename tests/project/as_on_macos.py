"""Run Python on Linux so that the project's code sees macOS, also in child processes.

    .venv/bin/python -m tests.project.as_on_macos -m tests

The project's code gets macOS's names for the platform. It has no /proc, /sys or /dev/shm, and none
of the members that mypy's type stubs reserve for Linux. Installed packages still see Linux, because
they must run on it. The missing C functions, the limits on sockets and open files, and the long
temporary folder behind a symbolic link apply to them too.

This cannot simulate the kernel's behaviour, BSD's tools or a case-insensitive file system.
"""

import errno
import importlib
import os
import platform
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

MODULES = ("errno", "fcntl", "mmap", "os", "resource", "select", "signal", "socket", "time")
LINUX_FOLDERS = ("/proc/", "/sys/", "/dev/shm/", "/dev/full/")
LINUX_FUNCTIONS = ("inotify_", "prctl", "setns", "unshare")
STANDARD_LIBRARY = (os.path.dirname(os.__file__), "<frozen ")
SOCKET_PATH_BYTES, OPEN_FILES, TMPDIR_LENGTH = 104, 256, 48
ABSENT = object()


def is_project(filename: str) -> bool:
    return not filename.startswith(STANDARD_LIBRARY) and "-packages/" not in filename


def override(module: ModuleType, values: dict[str, object]) -> None:
    """Give the project's code other values for these attributes, unless a test patches them."""
    real = vars(module)

    def attribute(name: str, original: object) -> property:
        def get(_: ModuleType) -> object:
            value = real.get(name, ABSENT)
            if value is original and is_project(sys._getframe(2).f_code.co_filename):
                value = values[name]
            if value is ABSENT:
                raise AttributeError(name)
            return value

        return property(get, lambda _, value: real.update({name: value}), lambda _: real.pop(name))

    members = {name: attribute(name, real[name]) for name in values if name in real}
    # importlib creates every other module by calling type(sys).
    constructor = {"__new__": lambda _, *arguments: ModuleType(*arguments)}
    # Without its own lookup, Python would specialize the code that reads these, and skip them.
    lookup = {"__getattribute__": lambda self, name: ModuleType.__getattribute__(self, name)}
    module.__class__ = type("module", (ModuleType,), members | constructor | lookup)


def is_hidden(path: object) -> bool:
    """Whether only Linux has this path, and the project's code is asking for it."""
    if not isinstance(path, str | Path) or not f"{path}/".startswith(LINUX_FOLDERS):
        return False
    frame = sys._getframe()
    while frame.f_back and frame.f_code.co_filename.startswith((__file__, *STANDARD_LIBRARY)):
        frame = frame.f_back
    return is_project(frame.f_code.co_filename)


def audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("open", "os.listdir", "os.scandir", "os.mkdir") and is_hidden(arguments[0]):
        raise FileNotFoundError(errno.ENOENT, "No such file on macOS", arguments[0])
    if event == "ctypes.dlsym" and str(arguments[1]).startswith(LINUX_FUNCTIONS):
        raise AttributeError(f"macOS has no {arguments[1]}()")
    if event in ("socket.bind", "socket.connect"):
        match arguments[1]:
            case str(path) | bytes(path) if len(os.fsencode(path)) >= SOCKET_PATH_BYTES:
                raise OSError("AF_UNIX path too long")
            case (str(host), _) if host.startswith("127.") and host != "127.0.0.1":
                raise OSError(errno.EADDRNOTAVAIL, "Can't assign requested address")


def hiding_paths(function: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function that raises no audit event. The empty path never exists."""
    return lambda path, *rest, **named: function("" if is_hidden(path) else path, *rest, **named)


def install(linux_only: dict[str, list[str]]) -> None:
    """Start the simulation in this process."""
    for name, members in linux_only.items():
        override(importlib.import_module(name), dict.fromkeys(members, ABSENT))
    override(sys, {"platform": "darwin"})
    override(platform, {"system": lambda: "Darwin", "machine": lambda: "arm64"})
    for name in "stat", "access", "readlink":
        setattr(os, name, hiding_paths(getattr(os, name)))
    os.supports_follow_symlinks.add(os.stat)  # shutil looks it up there
    sys.addaudithook(audit)


def main(arguments: list[str]) -> int:
    import resource

    from tests.project.as_on_windows import public_names

    linux_only = {
        name: sorted(public_names(name, "linux") - public_names(name, "darwin")) for name in MODULES
    }
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (OPEN_FILES, hard_limit))
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        folder = Path(name)
        folder.chmod(0o755)  # root runs PostgreSQL as "nobody"
        code = f"{Path(__file__).read_text('utf-8')}\ninstall({linux_only})\n"
        (folder / "sitecustomize.py").write_text(code, "utf-8")
        link = Path(f"{folder}/".ljust(TMPDIR_LENGTH, "T"))
        target = folder / "private" / link.name
        target.mkdir(parents=True)
        link.symlink_to(target)
        environment = os.environ | {"PYTHONPATH": name, "TMPDIR": f"{link}/"}
        return subprocess.call([sys.executable, *arguments], env=environment)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
