"""Measure the memory of a learner who leaves each notebook running, for docs/jupyterhub.md.

    python benchmarks/learner_memory.py mysql

It runs the notebooks in reading order, and prints the total after each. That is the proportional
set size (PSS) of the kernels and their servers, plus the data that MySQL keeps in /dev/shm.
Jupyter's own server is not included. It needs Linux.
"""

import json
import shutil
import sys
import tempfile
from contextlib import ExitStack, suppress
from pathlib import Path

import nbformat
import psutil
from jupyter_client.manager import start_new_kernel

from lockcourse.exercises.databases import CHOICES
from lockcourse.exercises.settings import FILE

NOTEBOOKS = Path(__file__).resolve().parents[1] / "notebooks"


def memory_bytes() -> int:
    total, files = 0, set[Path]()
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            total += process.memory_full_info().pss
            if (folder := Path(process.cwd())).is_relative_to("/dev/shm"):
                files.update(folder.rglob("*"))
    return total + sum(file.lstat().st_blocks * 512 for file in files)


def run_and_keep(notebook: Path, kernels: ExitStack) -> None:
    manager, client = start_new_kernel(cwd=notebook.parent)
    kernels.callback(manager.shutdown_kernel)
    kernels.callback(client.stop_channels)
    for cell in nbformat.read(notebook, as_version=4).cells:
        if cell.cell_type == "code":
            reply = client.execute_interactive(cell.source, output_hook=lambda _: None)["content"]
            if reply["status"] != "ok":
                sys.exit(f"Cell {cell.id} of {notebook.name} failed: {reply['evalue']}")


def main(database: str) -> None:
    with tempfile.TemporaryDirectory() as temporary, ExitStack() as kernels:
        folder = Path(shutil.copytree(NOTEBOOKS, f"{temporary}/notebooks"))
        (folder / FILE).write_text(json.dumps({"database": database}), "utf-8")
        for notebook in [folder / "one-hour.ipynb", *sorted(folder.glob("[0-9]*.ipynb"))]:
            run_and_keep(notebook, kernels)
            print(f"{memory_bytes() / 1e9:.2f} GB after {notebook.stem}", flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in CHOICES:
        sys.exit(f"Name one database: {', '.join(CHOICES)}.")
    main(sys.argv[1])
