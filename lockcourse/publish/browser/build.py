"""Write the folder `run/` of the website, with everything that a page needs to run code.

session.js     the interface for pages; see `web/session.mjs`
editor.js      the code editor
worker.js      the web worker, with the JavaScript of Pyodide and Lua
pglite.js      the JavaScript of PostgreSQL
*.gz           WebAssembly and data, which the worker downloads and unpacks
licenses.txt
"""

import gzip
import hashlib
import json
import shutil
import tempfile
from collections.abc import Callable
from pathlib import Path

from lockcourse.publish.browser import build_pglite, library, licenses, node
from lockcourse.publish.browser.cache import cached

_HERE = Path(__file__).parent
_WEB = _HERE / "web"
_ENTRY_POINTS = "session.js", "editor.js"
#: The WebAssembly files for Python and Lua, and where they are in `node_modules`.
_INTERPRETERS = {
    "pyodide.asm.wasm": "pyodide/pyodide.asm.wasm",
    "lua.wasm": "lua-wasm-bindings/dist/glue/glue-lua-5.1.5.wasm",
}


def build(site: Path) -> str:
    """Write SITE/run/. Return "", or a sentence about what was left out and why."""
    target = site / "run"
    shutil.rmtree(target, ignore_errors=True)
    try:
        node_modules = node.installed_packages()
    except node.Unavailable as reason:
        return f"The Run buttons were left out, because {reason}."
    for folder in _downloads(node_modules):
        shutil.copytree(folder, target, dirs_exist_ok=True)
    npm_packages = _write_scripts(node_modules, target)
    (target / "licenses.txt").write_text(licenses.text(node_modules, npm_packages), "utf-8")
    return ""


def version(site: Path) -> str:
    """Identify the scripts that a page imports. They name every other file with its own hash."""
    return _hash(b"".join((site / "run" / name).read_bytes() for name in _ENTRY_POINTS))


def _downloads(node_modules: Path) -> list[Path]:
    """Return the cached folders with the gzipped files."""

    def copy_interpreters(folder: Path) -> None:
        for name, path in _INTERPRETERS.items():
            shutil.copyfile(node_modules / path, folder / name)

    sources = library.sources()
    python = [item for name, data in sources.items() for item in (name.encode(), data)]
    python.append((_WEB / "precompile.mjs").read_bytes())
    pglite = [Path(build_pglite.__file__).read_bytes()]
    pglite += [path.read_bytes() for path in sorted(_WEB.glob("*pglite.mjs"))]
    return [
        _gzipped("interpreters", [], copy_interpreters),
        _gzipped("python", python, lambda folder: library.write(sources, node_modules, folder)),
        _gzipped("pglite", pglite, lambda folder: build_pglite.write(node_modules, folder)),
    ]


def _gzipped(name: str, inputs: list[bytes], write: Callable[[Path], None]) -> Path:
    def fill(folder: Path) -> None:
        with tempfile.TemporaryDirectory() as scratch:
            write(Path(scratch))
            for path in Path(scratch).iterdir():
                compressed = gzip.compress(path.read_bytes(), compresslevel=6, mtime=0)
                (folder / f"{path.name}.gz").write_bytes(compressed)

    return cached(name, [node.LOCK_FILE.read_bytes(), Path(__file__).read_bytes(), *inputs], fill)


def _write_scripts(node_modules: Path, target: Path) -> set[str]:
    """Bundle the scripts, and return the names of the npm packages that they contain."""

    def bundle(name: str, **constants: object) -> list[str]:
        paths = node_modules, _WEB / f"{name}.mjs", target / f"{name}.js"
        return node.run([_WEB / "bundle.mjs", *paths, json.dumps(constants)]).split()

    packages = bundle("editor") + bundle("pglite")
    downloads = {
        path.name.removesuffix(".gz"): {"url": _url(path), "size": path.stat().st_size}
        for path in [*sorted(target.glob("*.gz")), target / "pglite.js"]
    }
    packages += bundle("worker", DOWNLOADS=downloads)
    packages += bundle("session", WORKER_URL=_url(target / "worker.js"))
    return set(packages)


def _url(path: Path) -> str:
    """Include a hash, so that a browser's cache cannot mix the files of two editions."""
    return f"{path.name}?v={_hash(path.read_bytes())}"


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:12]
