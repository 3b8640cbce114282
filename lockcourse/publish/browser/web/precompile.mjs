// Usage: node precompile.mjs NODE_MODULES FOLDER
// Runs bytecode.py in Pyodide, because bytecode is specific to the version of Python.
import { createRequire } from "node:module";
import { createStacks } from "./stacks.mjs";

const [nodeModules, folder] = process.argv.slice(2);
const { loadPyodide } = createRequire(import.meta.url)(`${nodeModules}/pyodide`);

const pyodide = await loadPyodide();
pyodide.mountNodeFS("/build", folder);
// Bytecode contains its file name, so the packages must be where they are in the browser.
pyodide.mountNodeFS(pyodide.runPython("import site; site.getsitepackages()[0]"), `${folder}/library`);
// Modules are only imported here, so the host needs neither Lua nor a timer.
pyodide.registerJsModule("locklab_host", {
  stacks: createStacks(),
  lua: { setCallback() {} },
  tickEvery() {},
});
try {
  pyodide.runPython(`
import importlib, sys
importlib.invalidate_caches()
sys.dont_write_bytecode = False
from lockcourse.publish.browser import bytecode
bytecode.precompile("/build/python_stdlib.zip")
`);
} catch (error) {
  console.error(error.message); // Node would also print a megabyte of minified source
  process.exitCode = 1;
}
