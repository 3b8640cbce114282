"use strict";
/* Loads the editor and Python on demand, and runs a page's cells one at a time in one session. */
const cellRunner = new (class {
  #failedImports = 0;
  #session = null;
  #isWarm = false;
  /** The runs that have not ended. Only the first is in the session. */
  #queue = [];

  /** Import a module from the site's `run` folder. `description` begins the message of a failure. */
  async load(name, description) {
    // Browsers remember a failed import, so another attempt needs another URL.
    const attempt = this.#failedImports ? `&attempt=${this.#failedImports}` : "";
    const version = document.querySelector("lab-cell[data-runtime]").dataset.runtime;
    try {
      return await import(`../run/${name}?v=${version}${attempt}`);
    } catch (cause) {
      this.#failedImports += 1;
      const message = `${description} could not be downloaded. Check your connection and try again.`;
      throw new Error(message, { cause });
    }
  }

  /** Start Python in the background, once. If that fails, the next run tries again and reports it. */
  warmUp() {
    if (this.#isWarm) return;
    this.#isWarm = true;
    this.#open().then((session) => session.warmUp()).catch(() => {});
  }

  /** Return the result of `request`. Aborting `signal` stops the run and rejects the promise. */
  async run(request, { signal, onProgress }) {
    const { promise: ended, resolve: end } = Promise.withResolvers();
    const aborted = new Promise((_, reject) => signal.addEventListener("abort", reject));
    const unlessAborted = (promise) => Promise.race([aborted, promise]);
    const ahead = this.#queue.map((run) => run.ended);
    const entry = { ended, onProgress };
    this.#queue.push(entry);
    try {
      if (ahead.length) onProgress({ label: "Waiting for another cell to finish or be stopped" });
      await unlessAborted(Promise.all(ahead));
      onProgress({ label: this.#session ? "Running" : "Loading Python" });
      const session = await unlessAborted(this.#open());
      signal.addEventListener("abort", () => session.stop());
      return await session.run(request);
    } finally {
      this.#queue.splice(this.#queue.indexOf(entry), 1);
      end();
    }
  }

  async #open() {
    const { Session } = await this.load("session.js", "Python");
    this.#session ??= new Session({ onProgress: (step) => this.#queue[0]?.onProgress(step) });
    return this.#session;
  }
})();
