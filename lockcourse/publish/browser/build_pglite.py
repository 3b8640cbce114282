"""Write the files that web/pglite.mjs downloads: PGlite itself and a prepared data directory."""

import shutil
from pathlib import Path

from lockcourse.publish.browser import node

_PREPARE = Path(__file__).parent / "web" / "prepare_pglite.mjs"


def write(node_modules: Path, folder: Path) -> None:
    """Put the uncompressed files into a folder.

    Raises:
        node.Unavailable: if Node.js is missing or fails.
    """
    package = node_modules / "@electric-sql" / "pglite" / "dist"
    for name in ("pglite.wasm", "pglite.data"):
        shutil.copyfile(package / name, folder / name)
    module_url = (package / "index.js").resolve().as_uri()
    node.run([str(_PREPARE), module_url, "pgdata.tar"], cwd=folder)
