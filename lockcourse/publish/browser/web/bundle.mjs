// Usage: node bundle.mjs NODE_MODULES ENTRY_POINT OUTPUT_FILE CONSTANTS_AS_JSON
// Bundles a module for the browser, and prints the npm packages in it, one per line.
import { createRequire } from "node:module";

const [nodeModules, entryPoint, outfile, constants] = process.argv.slice(2);
const esbuild = createRequire(import.meta.url)(`${nodeModules}/esbuild`);

// The packages use these modules only when they run in Node.js, so they may be empty.
const withoutNodeModules = {
  name: "without-node-modules",
  setup(build) {
    const filter = /^(node:.*|child_process|crypto|fs|path|ws)$/;
    build.onResolve({ filter }, ({ path }) => ({ path, namespace: "empty" }));
    build.onLoad({ filter, namespace: "empty" }, () => ({ contents: "module.exports = {};" }));
  },
};

const { metafile } = await esbuild.build({
  entryPoints: [entryPoint],
  outfile,
  nodePaths: [nodeModules],
  bundle: true,
  format: "esm",
  minify: true,
  keepNames: true, // Pyodide recognizes some of its classes by name
  loader: { ".lua": "text" },
  plugins: [withoutNodeModules],
  define: Object.fromEntries(
    Object.entries(JSON.parse(constants)).map(([name, value]) => [name, JSON.stringify(value)]),
  ),
  metafile: true,
  logLevel: "error",
});
for (const path of Object.keys(metafile.inputs)) {
  const [, name] = path.match(/node_modules\/((?:@[^/]+\/)?[^/]+)/) ?? [];
  if (name) console.log(name);
}
