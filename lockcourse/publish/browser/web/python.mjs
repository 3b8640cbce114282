// Starts Pyodide with Lock Lab's packages, and with the functions that host.py describes.
import { loadPyodide } from "pyodide";
import createPyodideModule from "pyodide/pyodide.asm.mjs";
import { info } from "pyodide/pyodide-lock.json";
import { createLua } from "./lua.mjs";
import { createStacks } from "./stacks.mjs";
import { createTicker } from "./ticker.mjs";

/** Resolves to the function `lockcourse.publish.browser.cells.run_json`. */
export async function startPython(download, startPostgres) {
  const [pyodide, lua, library] = await Promise.all([
    Promise.all([download("pyodide.asm.wasm"), download("python_stdlib.zip")]).then(load),
    download("lua.wasm").then(createLua),
    download("library.tar"),
  ]);
  pyodide.registerJsModule("locklab_host", {
    stacks: createStacks(),
    lua,
    tickEvery: createTicker(pyodide),
    postgres: startPostgres,
  });
  untar(library, pyodide.FS, pyodide.runPython("import site; site.getsitepackages()[0]"));
  pyodide.runPython("import importlib; importlib.invalidate_caches()");
  pyodide.pyimport("lockcourse.publish.browser.startup").start();
  return pyodide.pyimport("lockcourse.publish.browser.cells").run_json;
}

/** Pyodide insists on fetching its two large files, so answer it with what has been downloaded. */
async function load([wasm, stdlib]) {
  const indexURL = new URL(".", import.meta.url).href;
  const responses = new Map([
    [`${indexURL}pyodide.asm.wasm`, new Response(wasm, { headers: { "Content-Type": "application/wasm" } })],
    [`${indexURL}python_stdlib.zip`, new Response(stdlib)],
  ]);
  const realFetch = globalThis.fetch;
  globalThis.fetch = async (url, options) => responses.get(String(url)) ?? realFetch(url, options);
  try {
    // Without packages in its lock file, Pyodide has nothing to request from another host.
    return await loadPyodide({ indexURL, createPyodideModule, lockFileContents: { info, packages: {} } });
  } finally {
    globalThis.fetch = realFetch;
  }
}

/** Unpacks the regular files of a ustar archive. Python's tarfile would take a second for it. */
function untar(archive, fs, folder) {
  const BLOCK = 512;
  const decoder = new TextDecoder();
  let offset = 0;
  const field = (start, length) =>
    decoder.decode(archive.subarray(offset + start, offset + start + length)).split("\0")[0];
  while (archive[offset]) {
    const [name, size, prefix] = [field(0, 100), parseInt(field(124, 12), 8), field(345, 155)];
    const path = [folder, prefix, name].filter(Boolean).join("/");
    offset += BLOCK;
    fs.mkdirTree(path.slice(0, path.lastIndexOf("/")));
    fs.writeFile(path, archive.subarray(offset, offset + size), { canOwn: true });
    offset += Math.ceil(size / BLOCK) * BLOCK;
  }
}
