"""Check a generated job as a user would, from the exit code and the printed report alone.

The command runs in this process, so that all jobs share one database server.
"""

import contextlib
import functools
import io
import re
import shlex
import subprocess
import traceback
from dataclasses import dataclass
from pathlib import Path
from unittest import mock

from locklab.command.commands import main
from tests.generated_jobs.generator import PATTERNS, Job

VERDICTS = {0: "holds", 1: "violated", 2: "undecided"}
MAX_RETRIES = 2
#: Advice to change the invariant, pauses, faults or workers would invalidate the job's label.
_ADVICE = re.compile(r"""(--(?:ignore|start|deadline|moves))[ =]('[^']*'|"[^"]*"|[^\s`'",;)]+)""")


@dataclass(frozen=True)
class Result:
    job: Job
    #: The verdict of each attempt, or "error" if the search could not be run.
    verdicts: list[str]
    report: str

    @property
    def grade(self) -> str:
        """Return "right", "wrong", "undecided" or "error" for the last attempt."""
        verdict = self.verdicts[-1]
        if verdict in ("undecided", "error"):
            return verdict
        return "right" if (verdict == "holds") == self.job.correct else "wrong"


def advised_options(report: str) -> list[str]:
    """Return the options that a report recommends, without those of its replay command."""
    text = "\n".join(line for line in report.splitlines() if "--replay" not in line)
    options = (
        f"{option}={shlex.split(value.rstrip('.'))[0]}" for option, value in _ADVICE.findall(text)
    )
    return list(dict.fromkeys(options))


def check(job: Job, output: Path) -> Result:
    """Check a job and follow any advice. Keep its files and report in a folder under `output`."""
    folder = output / job.name
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in job.files.items():
        (folder / name).write_text(text)
    arguments = ["explore", f"{php_command()} job.php", *job.arguments]
    verdicts = []
    transcript = f"{job.name} {job.features}\n{PATTERNS[job.pattern]['why']}\n"
    for _ in range(1 + MAX_RETRIES):
        verdict, report = _run(arguments, folder)
        verdicts.append(verdict)
        transcript += f"\n$ locklab {shlex.join(arguments)}\n{report}"
        if verdict != "undecided":
            break
        advice = [option for option in advised_options(report) if option not in arguments]
        if not advice:
            break
        arguments += advice
    (folder / "report.txt").write_text(transcript)
    return Result(job, verdicts, transcript)


@functools.cache
def php_command() -> str:
    """Return a PHP command that starts quickly by loading only the extensions that jobs need."""
    extensions = ("mysqlnd", "pdo", "pdo_mysql", "igbinary", "redis")
    command = ["php", "-n", *(f"-dextension={name}" for name in extensions)]
    probe = subprocess.run([*command, "-r", ""], capture_output=True, check=False)
    return "php" if probe.stdout or probe.stderr else shlex.join(command)


def _run(arguments: list[str], folder: Path) -> tuple[str, str]:
    report = io.StringIO()
    with (
        mock.patch("sys.argv", ["locklab", *arguments]),  # for the replay command
        contextlib.chdir(folder),
        contextlib.redirect_stdout(report),
        contextlib.redirect_stderr(report),
    ):
        try:
            status = main(arguments)
        except Exception, SystemExit:  # one crash must not discard the rest of a long run
            return "error", report.getvalue() + traceback.format_exc()
    if status == 130:
        raise KeyboardInterrupt
    if "report it as a bug" in report.getvalue():  # internal errors exit like "undecided"
        return "error", report.getvalue()
    return VERDICTS.get(status, "error"), report.getvalue()
