"""Open, copy, reset or regenerate the notebooks, show your progress, or write the trainer's kit."""

import argparse
import sys
from collections.abc import Iterable
from pathlib import Path

from lockcourse.workbook import copies, opening, progress
from lockcourse.workbook.files import WorkbookError, find_by_number, originals, source

SOURCE, COPIES = Path("notebooks"), Path("my-notebooks")


def main(arguments: list[str] | None = None) -> int:
    """Run a subcommand and return its exit code."""
    parser = argparse.ArgumentParser(prog="python -m lockcourse.workbook", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    open_ = commands.add_parser("open", help=f"update {COPIES}/ and open it in JupyterLab")
    open_.add_argument(
        "--notebook",
        dest="program",
        action="store_const",
        const="notebook",
        default="jupyterlab",
        help="use Jupyter Notebook instead of JupyterLab",
    )
    open_.add_argument("--originals", action="store_true", help=f"edit the originals in {SOURCE}/")
    commands.add_parser("copy", help=f"create or update {COPIES}/ in the current directory")
    reset = commands.add_parser("reset", help=f"reset notebooks in {COPIES}/, keeping backups")
    reset.add_argument("numbers", nargs="*", metavar="NN")
    commands.add_parser("progress", help=f"print one line about what is solved in {COPIES}/")
    regenerate = commands.add_parser(
        "regenerate", help=f"run the notebooks in {SOURCE}/ and save their outputs"
    )
    regenerate.add_argument("numbers", nargs="*", metavar="NN")
    kit = commands.add_parser("kit", help="write slides, solved notebooks, answers and a handout")
    kit.add_argument("folder", nargs="?", type=Path, default="_kit", help="default: %(default)s")
    options = parser.parse_args(arguments)
    try:
        for line in _run(options):
            print(line, flush=True)
    except (WorkbookError, OSError) as error:
        print(f"lockcourse.workbook: {error}", file=sys.stderr)
        return 1
    if options.command == "open":
        opening.notebooks(SOURCE if options.originals else COPIES, options.program)
    return 0


def _run(options: argparse.Namespace) -> Iterable[str]:
    if options.command == "open" and options.originals:
        originals(SOURCE)  # raises if there are no notebooks
        yield "These are the originals: Git tracks your changes, which may conflict with updates."
    elif options.command in ("copy", "open"):
        yield from copies.update(source(), COPIES)
    elif options.command == "reset":
        for number in options.numbers or [""]:
            yield from copies.reset(number, source(), COPIES)
    elif options.command == "progress":
        yield progress.for_stdout(progress.summary_line(COPIES))
    elif options.command == "regenerate":
        yield from _regenerate(options.numbers)
    elif options.command == "kit":
        yield f"The trainer's kit is ready. Open {_build_kit(options.folder).resolve()}"


def _build_kit(folder: Path) -> Path:
    from locklab.command.install_hints import install_command
    from locklab.engine.model.errors import NoServer

    try:
        from lockcourse.publish.kit.build import build

        return build(source(), folder)
    except (ModuleNotFoundError, NoServer) as error:
        raise WorkbookError(
            f"{error}\nTo install what the kit needs:\n{install_command('workbook,servers,kit')}"
        ) from error


def _regenerate(numbers: list[str]) -> Iterable[str]:
    from lockcourse.workbook.regenerate import regenerate  # loads Jupyter, which `copy` never needs

    notebooks = originals(SOURCE)
    for path in [find_by_number(number, notebooks) for number in numbers] or notebooks:
        yield f"{path}: {'changed' if regenerate(path) else 'unchanged'}"


if __name__ == "__main__":
    sys.exit(main())
