#!/usr/bin/env python3
"""Install Lock Lab's dependencies, then open the workbook or run a project task.

    python3 lab.py              open your copy of the notebooks in JupyterLab
    python3 lab.py --notebook   the same in Jupyter Notebook (works better with a screen reader)
    python3 lab.py --edit       open the originals, with their outputs, instead of your copy
    python3 lab.py reset 01     get a fresh copy of notebook 01, keeping yours as a backup
    python3 lab.py check        check the installation and print a report that is safe to share
    python3 lab.py test         linter, type checker, notebooks and tests; needs only Python
    python3 lab.py test --fast  the same without the notebooks and the server tests
    python3 lab.py test --full  also the slow tests and those that need PHP, MariaDB or Chromium
    python3 lab.py test --all   also brokers, other languages, Firefox and the newest packages
    python3 lab.py test ARGS    run pytest with these arguments (paths, -k, -x, ...)
    python3 lab.py notebooks    rerun the original notebooks and save their outputs
    python3 lab.py kit [FOLDER] write slides, solved notebooks, answers and a handout (to _kit)
    python3 lab.py app          open the checklist in a browser, without Jupyter
    python3 lab.py site         build the website (course, checklist, bugs and manual) in _site
    python3 lab.py lock         update requirements.lock after a change to pyproject.toml
    python3 lab.py lock NAMES   the same, and upgrade these packages

On Windows type "py" instead of "python3". Everything is installed into .venv, in this folder.
"""
# Use only the standard library and Python 3.6 syntax, so that an old interpreter can still print
# which version is required.

import hashlib
import importlib.util
import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

ROOT = Path(__file__).resolve().parent
VENV = ROOT / ".venv"
PYTHON = VENV / ("Scripts/python.exe" if os.name == "nt" else "bin/python")
STAMP = VENV / "lock-lab.stamp"
LOCK = ROOT / "requirements.lock"
ALL_PACKAGES = ["--require-hashes", "-r", str(LOCK)]
UV = "uv==0.13.9"
#: The versions for which the locked packages have prebuilt wheels, newest first.
SUPPORTED = ((3, 14), (3, 13), (3, 12), (3, 11))
#: These commands need only the workbook's packages. The others also install the development tools.
READER_COMMANDS = ("", "--edit", "--notebook", "check", "reset", "app")


def main() -> int:
    name, arguments = (sys.argv + [""])[1], sys.argv[2:]
    if name in ("-h", "--help", "help"):
        print(__doc__)
        return 0
    if name not in COMMANDS:
        known = ", ".join(filter(None, COMMANDS))
        return fail(f"there is no command '{name}'. Use no arguments, or one of: {known}.")
    if arguments and name not in ("reset", "notebooks", "test", "lock", "kit"):
        return fail(f"'{name}' takes no arguments, but got '{arguments[0]}'.")
    problem = python_problem()
    interpreter = find_supported_python() if problem else []
    if interpreter:
        return exec_program([*interpreter, str(ROOT / "lab.py"), *sys.argv[1:]])
    # Any newer Python may still work, for example if it can compile the missing packages.
    if sys.version_info[:2] < min(SUPPORTED):
        return fail(problem)
    return set_up(tools=name not in READER_COMMANDS) or COMMANDS[name](*arguments)


def fail(message: str) -> int:
    print("lab.py: " + message, file=sys.stderr)
    return 1


# -- Choosing a Python -----------------------------------------------------------------------------


def python_problem() -> str:
    """Return why this Python is not supported and what to do, or "" if it is supported."""
    versions = "Python {}.{} to {}.{}".format(*min(SUPPORTED), *max(SUPPORTED))
    if sysconfig.get_platform() == "win-arm64":
        return (
            "some of Lock Lab's packages have no build for Windows on ARM. Install the x86-64"
            f" build of {versions}, called '64-bit' on python.org, and run lab.py with it."
        )
    if sys.version_info[:2] not in SUPPORTED:
        current = "{}.{}".format(*sys.version_info)
        return (
            f"Lock Lab supports {versions}, but this is {current}. Install a supported version"
            " from python.org or with your package manager, then run this again."
        )
    return ""


def find_supported_python() -> "list[str]":
    """Return the command that starts a supported Python, or [] if none is installed."""
    # Run each candidate, because it may be a shim for another version, or for none.
    probe = ["-B", "-c", "import lab; raise SystemExit(lab.python_problem() != '')"]
    for version in ("{}.{}".format(*supported) for supported in SUPPORTED):
        for name, *options in (["python" + version], ["py", "-" + version]):
            program = shutil.which(name)
            if program and not subprocess.call(
                [program, *options, *probe],
                cwd=str(ROOT),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
            ):
                return [program, *options]
    return []


# -- Setup. Each step returns an exit code, so 0 means success. ------------------------------------


def set_up(tools: bool = True) -> int:
    """Create or update .venv from requirements.lock, unless it is already up to date.

    Args:
        tools: whether to include the packages for the tests, the website and the trainer's kit.
    """
    complete = fingerprint()
    expected = complete if tools else complete + " without tools"
    is_new = not PYTHON.exists()
    if not is_new and STAMP.exists() and STAMP.read_text() in (complete, expected):
        return 0
    if importlib.util.find_spec("ensurepip") is None:
        return fail(
            "this Python cannot create a virtual environment. On Debian and Ubuntu:"
            " sudo apt-get install python3-venv, then run this again."
        )
    size = "800 MB" if tools else "500 MB"
    print(
        f"Setting up .venv: one to three minutes and about {size}, first run only ..."
        if is_new
        else "Updating .venv ...",
        flush=True,
    )
    if is_new and subprocess.call([sys.executable, "-m", "venv", "--clear", str(VENV)]):
        return fail(f"{VENV} could not be created; see the error above.")
    if install_with_uv(tools) and install_with_pip():
        if is_new:  # let the next attempt use another Python
            shutil.rmtree(str(VENV), ignore_errors=True)
        return fail(
            python_problem()
            or "the packages could not be installed. If the error above is about a download, check"
            " your connection or proxy, then run this again. If it is about building a package,"
            " see 'Supported platforms' in docs/install.md."
        )
    # Build matplotlib's font cache now, so that its progress message does not appear in a notebook.
    python("-c", "import matplotlib.font_manager")
    STAMP.write_text(expected)
    return 0


def fingerprint() -> str:
    """Hash the inputs of .venv, including the project path, which an editable install records."""
    digest = hashlib.sha256(str(ROOT).encode())
    for path in (LOCK, ROOT / "pyproject.toml"):
        digest.update(path.read_bytes())
    return digest.hexdigest()


def install_with_uv(tools: bool) -> int:
    # uv takes both the versions and the hashes from a constraints file.
    extras = ["--extra=workbook", "--extra=servers"]
    workbook_only = ["hatchling", "-r", "pyproject.toml", *extras, "--constraints", LOCK.name]
    return python("-m", "pip", "install", "--quiet", UV) or install(
        ["-m", "uv", "pip", "install"], ALL_PACKAGES if tools else workbook_only
    )


def install_with_pip() -> int:
    """Install everything, because pip cannot select part of a lock file that has hashes."""
    print("uv failed; trying pip, which takes longer ...", flush=True)
    return install(["-m", "pip", "install"], ALL_PACKAGES)


def install(installer: "list[str]", packages: "list[str]") -> int:
    """Install the pinned packages, then build Lock Lab with the pinned version of hatchling."""
    return python(*installer, "--quiet", *packages) or python(
        *installer, "--quiet", "--no-deps", "--no-build-isolation", "-e", str(ROOT)
    )


def python(*arguments: str) -> int:
    """Run the Python of .venv in the project folder, in UTF-8 mode for the sake of Windows."""
    environment = dict(
        os.environ, VIRTUAL_ENV=str(VENV), UV_PYTHON_DOWNLOADS="never", PYTHONUTF8="1"
    )
    return subprocess.call([str(PYTHON), *arguments], cwd=str(ROOT), env=environment)


def exec_program(command: "list[str]") -> int:
    """Replace this process with `command`, so that it gets signals. On Windows, wait for it."""
    sys.stdout.flush()
    if os.name == "posix":
        os.execv(command[0], command)
    process = subprocess.Popen(command)
    while True:
        try:
            return process.wait()
        except KeyboardInterrupt:
            continue  # the child also received Ctrl-C, so let it shut down


# -- Commands --------------------------------------------------------------------------------------


def workbook(*arguments: str) -> int:
    """Switch to the workbook launcher, which opens a browser."""
    os.chdir(str(ROOT))
    return exec_program([str(PYTHON), "-m", "lockcourse.workbook", *arguments])


def kit(*arguments: str) -> int:
    """Write the trainer's kit. A relative folder refers to the caller's directory."""
    resolved = (word if word.startswith("-") else os.path.abspath(word) for word in arguments)
    return python("-m", "lockcourse.workbook", "kit", *resolved)


def lock(*upgrades: str) -> int:
    """Regenerate requirements.lock, upgrading the named packages."""
    return python(
        "-m",
        "uv",
        "pip",
        "compile",
        "pyproject.toml",
        "--quiet",
        "--all-extras",
        "--universal",
        "--python-version=3.11",
        "--generate-hashes",
        "--no-annotate",
        "--no-emit-index-url",
        "--no-emit-find-links",
        "--custom-compile-command=python3 lab.py lock",
        "--output-file=requirements.lock",
        *("--upgrade-package=" + name for name in upgrades),
    )


COMMANDS = {
    "": lambda: workbook("open"),
    "--edit": lambda: workbook("open", "--originals"),
    "--notebook": lambda: workbook("open", "--notebook"),
    "check": lambda: python("-m", "labkit"),
    "reset": lambda *numbers: python("-m", "lockcourse.workbook", "reset", *numbers),
    "notebooks": lambda *numbers: python("-m", "lockcourse.workbook", "regenerate", *numbers),
    "test": lambda *arguments: python("-m", "tests", *arguments),
    "app": lambda: exec_program([str(PYTHON), "-m", "locklab", "decide", "--page"]),
    "site": lambda: python("-m", "lockcourse.book", "_site"),
    "kit": kit,
    "lock": lock,
}

if __name__ == "__main__":
    sys.exit(main())
