// The web worker behind session.mjs. It starts Python at once, and runs one cell per message.
// It posts {progress}, {ready}, {result} and {failure}. After a failure, it must be terminated.
import { DownloadError, downloader } from "./downloads.mjs";
import { startPython } from "./python.mjs";

const onProgress = (progress) => postMessage({ progress });
const announce = (label) => onProgress({ label, loaded: 0, total: 0 });

function fail(error) {
  const failure =
    error instanceof DownloadError
      ? `${error.message} Check your connection, and run the code again.`
      : `Python has crashed (${error?.message ?? error}). The next run starts it again.`;
  postMessage({ failure });
}

async function startPostgres() {
  try {
    const { start } = await import(new URL(DOWNLOADS["pglite.js"].url, import.meta.url)).catch(() => {
      throw new DownloadError("PostgreSQL could not be downloaded.");
    });
    const postgres = await start(downloader("Downloading PostgreSQL", "Starting PostgreSQL", onProgress));
    announce("Running");
    return postgres;
  } catch (error) {
    fail(error);
    return new Promise(() => {}); // a grader would blame an exception on the reader's answer
  }
}

const python = startPython(downloader("Downloading Python", "Starting Python", onProgress), startPostgres);
python.then(() => postMessage({ ready: true }), fail);

addEventListener("message", async ({ data: cell }) => {
  const run = await python;
  announce("Running");
  postMessage({ result: JSON.parse(await run.callPromising(JSON.stringify(cell))) });
});
// This also catches a crash on another greenlet's stack, which would leave the cell waiting.
addEventListener("unhandledrejection", (event) => fail(event.reason));
