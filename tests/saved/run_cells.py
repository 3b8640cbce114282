"""Run notebooks without a kernel. Standard input has their cells by name, as JSON."""

import gc
import json
import sys
import traceback

from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config


def main() -> None:
    gc.set_threshold(50_000)  # as in tests/conftest.py
    shell = InteractiveShell.instance(config=Config(HistoryManager={"enabled": False}))
    errors, initial_names = [], dict(shell.user_ns)
    # IPython reports an error in a value's rich display without marking the cell as failed.
    shell.showtraceback = lambda *args, **kwargs: errors.append(traceback.format_exc())
    for name, cells in json.load(sys.stdin).items():
        shell.user_ns.clear()
        shell.user_ns.update(initial_names)
        for number, source in enumerate(cells, 1):
            if not shell.run_cell(source, store_history=True).success or errors:
                sys.exit("\n\n".join([f"Code cell {number} of {name} failed:", source, *errors]))


if __name__ == "__main__":
    main()
