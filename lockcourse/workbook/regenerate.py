"""Execute a notebook and save its outputs in a form that is reproducible byte for byte.

Execution times, widget IDs and the Python version are removed because they vary between runs. The
cells themselves must be deterministic.
"""

import os
from pathlib import Path
from tempfile import TemporaryDirectory

import nbformat
from nbclient import NotebookClient
from nbclient.exceptions import CellExecutionError, CellTimeoutError, DeadKernelError
from traitlets.config import Config

from lockcourse.workbook.files import MODE_VARIABLE, WorkbookError
from locklab.engine.model.writing import write_atomically

# A widget view contains a random ID, so only its text and HTML fallbacks are saved.
NOT_STORED = ("application/vnd.jupyter.widget-view+json",)
METADATA = {
    "kernelspec": {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"},
    "language_info": {"name": "python"},
}
SECONDS_PER_CELL = 300


def regenerate(path: Path) -> bool:
    """Execute and save a notebook. Return whether the file changed."""
    before = path.read_text(encoding="utf-8")
    after = rerun(before, path)
    if after == before:
        return False
    write_atomically(path, after)
    return True


def rerun(text: str, path: Path) -> str:
    """Execute the notebook JSON `text` in the directory of `path`, and return the new JSON."""
    notebook = nbformat.reads(text, as_version=4)
    _clear_outputs(notebook)
    try:
        with TemporaryDirectory() as sockets:
            _execute(notebook, path.parent, sockets)
    except (CellExecutionError, CellTimeoutError, DeadKernelError) as error:
        raise WorkbookError(f"{path.name} was not saved: a cell failed.\n{error}") from error
    _strip_volatile_data(notebook)
    nbformat.validate(notebook)
    return nbformat.writes(notebook, version=4).rstrip("\n") + "\n"


def _execute(notebook: nbformat.NotebookNode, folder: Path, sockets: str) -> None:
    NotebookClient(
        notebook,
        timeout=SECONDS_PER_CELL,
        kernel_name="python3",
        record_timing=False,
        coalesce_streams=True,  # the chunking of printed output depends on timing
        resources={"metadata": {"path": str(folder)}},
        config=_kernel_settings(sockets),
    ).execute(env=os.environ | {MODE_VARIABLE: "update"})


def _clear_outputs(notebook: nbformat.NotebookNode) -> None:
    for cell in notebook.cells:
        cell.metadata.pop("execution", None)
        if cell.cell_type == "code":
            cell.outputs, cell.execution_count = [], None


def _strip_volatile_data(notebook: nbformat.NotebookNode) -> None:
    for cell in notebook.cells:
        for output in cell.get("outputs", []):
            for mime in NOT_STORED:
                output.get("data", {}).pop(mime, None)
    # Also drops the state of widgets, which nbclient puts here.
    notebook.metadata = nbformat.from_dict(METADATA)
    notebook.nbformat, notebook.nbformat_minor = 4, 5


def _kernel_settings(sockets: str) -> Config:
    """Use Unix sockets where available, because the kernel prints a warning over TCP."""
    settings = Config()
    if os.name == "posix":
        settings.KernelManager.transport = "ipc"
        settings.KernelManager.ip = os.path.join(sockets, "kernel")
    return settings
