// Downloads the runtime's large files, and reports the progress of all that are under way.
// They are stored gzipped, so their size does not depend on what the web server compresses.

// DOWNLOADS is defined by the build: {name: {url, size}}.

/** Returns a function that downloads a file by name, and resolves to its content. */
export function downloader(label, nextLabel, onProgress) {
  const batch = [];

  function report() {
    const sum = (field) => batch.reduce((total, file) => total + file[field], 0);
    if (batch.every((file) => file.finished)) onProgress({ label: nextLabel, loaded: 0, total: 0 });
    else onProgress({ label, loaded: sum("loaded"), total: sum("size") });
  }

  return async function download(name) {
    const file = { ...DOWNLOADS[name], loaded: 0, finished: false };
    batch.push(file);
    const counter = new TransformStream({
      transform(chunk, controller) {
        file.loaded = Math.min(file.loaded + chunk.length, file.size);
        report();
        controller.enqueue(chunk);
      },
    });
    try {
      const response = await fetch(new URL(file.url, import.meta.url));
      if (!response.ok) throw new Error(`HTTP status ${response.status}`);
      const content = await gunzip(await bytesOf(response.body.pipeThrough(counter)));
      file.finished = true;
      report();
      return content;
    } catch (error) {
      throw new DownloadError(`${name} could not be downloaded (${error.message}).`);
    }
  };
}

export class DownloadError extends Error {}

async function bytesOf(stream) {
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

function gunzip(bytes) {
  // Some servers send a .gz file with Content-Encoding, so that the browser has unpacked it.
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes;
  return bytesOf(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")));
}
