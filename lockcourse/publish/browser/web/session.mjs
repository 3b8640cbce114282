// Runs cells of the course in a web worker. The build publishes this module as run/session.js.
// The page must check that the browser has WebAssembly JSPI.

const NOT_STARTED = "Python could not be started. Check your connection, and run the code again.";

/** One worker, from its start until it fails or is stopped. */
class Python {
  #worker = new Worker(new URL(WORKER_URL, import.meta.url), { type: "module" });
  #ready = Promise.withResolvers();
  #result = null;
  #queue = this.#ready.promise;
  /** The error that ended the worker, if any. */
  ended = null;

  constructor(onProgress) {
    this.#worker.onerror = () => this.end(new Error(NOT_STARTED));
    this.#worker.onmessage = ({ data }) => {
      if (data.progress) onProgress(data.progress);
      else if (data.ready) this.#ready.resolve();
      else if (data.result) this.#result.resolve(data.result);
      else this.end(new Error(data.failure));
    };
  }

  get ready() {
    return this.#ready.promise;
  }

  run(cell) {
    this.#queue = this.#queue.then(() => {
      if (this.ended) throw this.ended;
      this.#result = Promise.withResolvers();
      this.#worker.postMessage(cell);
      return this.#result.promise;
    });
    return this.#queue;
  }

  end(error) {
    this.ended = error;
    this.#worker.onmessage = null;
    this.#worker.terminate();
    this.#ready.reject(error);
    this.#result?.reject(error);
  }
}

export class Session {
  #onProgress;
  #python = null;

  /** `onProgress` receives {label, loaded, total}: bytes during a download, and otherwise zeros. */
  constructor({ onProgress = () => {} } = {}) {
    this.#onProgress = onProgress;
  }

  /** Starts Python ahead of the first run. A failure is left for that run to report. */
  async warmUp() {
    try {
      await this.#started().ready;
    } catch {
      // The run tries again.
    }
  }

  /**
   * Runs a cell after the runs before it. `definitions` has the sources of the earlier cells.
   * Resolves to {outputs, mark, progress}; see cells.py. Rejects with an AbortError after `stop`,
   * and with a message for the reader if Python could not be started or has crashed.
   */
  async run({ source, definitions = [] }) {
    return this.#started().run({ source, definitions });
  }

  /** Ends the current run and those that are waiting. The next run starts Python again. */
  stop() {
    this.#python?.end(new DOMException("The run was stopped.", "AbortError"));
  }

  #started() {
    if (!this.#python || this.#python.ended) {
      this.#onProgress({ label: "Downloading Python", loaded: 0, total: 0 });
      this.#python = new Python(this.#onProgress);
    }
    return this.#python;
  }
}
