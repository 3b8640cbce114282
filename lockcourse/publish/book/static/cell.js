"use strict";
/* <lab-cell>: a listing that the reader can edit and run. lockcourse/publish/book/runnable.py writes its HTML. */
{
  const workbook = (text) => `<a href="../docs/install.html">${text}</a>`;
  const INSTEAD = workbook("run the code in the workbook");
  const NOTICES = {
    noRuntime: `This copy of the site was built without Python, so it shows saved outputs. You can
      ${INSTEAD}, or <a href="../docs/trainers-guide.html#publish-the-website">build the site with Node.js installed</a>.`,
    file: `A page that is opened as a file cannot run code, so it shows saved outputs. Run
      <code>python3 -m http.server --bind 127.0.0.1</code> in the site's folder and open the address
      that it prints, or ${INSTEAD}.`,
    noJspi: `This browser cannot run the code, because it lacks WebAssembly JSPI, so the page shows saved
      outputs. Use Chrome or Edge 137, Firefox 153, Safari 27 or a later version, or ${INSTEAD}.
      On an iPhone or iPad, every browser needs iOS 27. The site is tested in WebKitGTK on
      Linux, which is not Safari.`,
    failure: `You can also ${INSTEAD}.`,
  };
  const CONTROLS = `
    <p class="lab-keys">Ctrl+Enter runs. Esc, then Tab, leaves the editor.</p>
    <div class="lab-controls">
      <button type="button" name="run">Run</button>
      <button type="button" name="stop" hidden>Stop</button>
      <button type="button" name="edit">Edit</button>
      <button type="button" name="reset">Reset</button>
      <button type="button" name="restore">Restore my edit</button>
      <button type="button" name="download">Download</button>
      <b class="lab-solved" hidden>✓ Solved before</b>
      <span class="lab-php">For PHP, ${workbook("use the workbook")}.</span>
    </div>
    <div class="lab-activity">
      <span role="status"><span class="lab-status"></span> <span class="lab-spoken"></span></span>
      <progress aria-label="Download" hidden></progress>
    </div>
    <p class="lab-unsaved" role="alert" hidden>Your browser could not save this edit, because its
      storage is full or blocked. Download your code before you leave the page.</p>
    <p class="lab-new-starter" hidden>The course's version of this code has changed since you edited it.
      Reset shows the new version, and you can restore yours afterwards.</p>
    <p class="lab-stale" hidden></p>`;
  const FOOTNOTES = `
    <p class="lab-unchecked" hidden>This says nothing about whether your code is right. Download it and
      ${workbook("run it in the workbook")}.</p>
    <p class="lab-edited-above" hidden>This run included your edit of <a href="#">an earlier cell</a>.</p>`;

  const cells = new Map();
  const chapterCode = JSON.parse(document.getElementById("chapter-code").textContent);

  /** The name of the notice that explains why this page cannot run code, or "". */
  const obstacle = (() => {
    if (!document.querySelector("lab-cell[data-runtime]")) return "noRuntime";
    if (location.protocol === "file:") return "file";
    return globalThis.WebAssembly?.Suspending ? "" : "noJspi";
  })();
  const canEdit = obstacle === "" || obstacle === "noJspi";

  /** The page has one notice, which moves to the cell that the reader tries to use. */
  const notice = Object.assign(document.createElement("p"), { className: "lab-notice" });

  class Cell {
    #root;
    #starter;
    #draft;
    #output;
    #editor = null;
    /** The code that produced the output, as returned by `#request`. */
    #shown;
    /** The AbortController of the current run. */
    #running = null;

    constructor(root) {
      this.#root = root;
      const { cell: id, key, exercise } = root.dataset;
      root.id ||= `code-${id}`;
      this.#starter = this.#part("code").textContent;
      this.#draft = new CellDraft(key, this.#starter, () => cells.forEach((cell) => cell.refresh()));
      this.#output = new CellOutput(this.#part("output"));
      this.#shown = this.#originalRequest();

      this.#part("code").insertAdjacentHTML("afterend", CONTROLS);
      root.insertAdjacentHTML("beforeend", FOOTNOTES);
      this.#part("keys").id = `keys-${id}`;
      this.#part("php").hidden = !("php" in root.dataset);
      this.#button("edit").hidden = !canEdit;
      if (exercise) this.#button("run").textContent = "Check my answer";
      this.#listen();
      labSaved.watch(() => this.#showSolved());
    }

    /** Bring the editor, the buttons and the labels up to date with the drafts. */
    refresh() {
      const draft = this.#draft;
      const listing = this.#part("code").querySelector("pre");
      if (this.#editor) this.#editor.text = draft.text;
      else if (listing.textContent !== draft.text) {
        listing.textContent = draft.text;
        if (canEdit) this.#openEditor();
      }
      this.#button("run").ariaDisabled = String(Boolean(obstacle || this.#running));
      this.#offer("stop", this.#running);
      this.#offer("reset", draft.isEdited);
      this.#offer("restore", draft.hasEarlier);
      this.#offer("download", draft.isEdited || this.#root.dataset.exercise);
      this.#part("unsaved").hidden = draft.isSaved;
      this.#part("new-starter").hidden = !draft.hasNewStarter;
      const staleness = this.#staleness();
      this.#part("stale").textContent = staleness;
      this.#part("stale").hidden = !staleness;
      this.#showSolved();
    }

    showNotice(name, reason = "") {
      notice.innerHTML = NOTICES[name];
      if (reason) notice.prepend(`${reason} `);
      this.#part("activity").after(notice);
    }

    /** Mark an exercise that the reader has solved, unless a newer grade is on the screen. */
    #showSolved() {
      const { exercise } = this.#root.dataset;
      const isSolved = exercise && labSaved.get(`progress:${exercise}.solved`);
      this.#part("solved").hidden = !(isSolved && this.#output.isEmpty);
    }

    #listen() {
      const actions = {
        run: () => this.#run(),
        stop: () => this.#running.abort(),
        edit: () => this.#edit(),
        reset: () => this.#reset(),
        restore: () => this.#restore(),
        download: () => this.#download(),
      };
      for (const [name, action] of Object.entries(actions)) {
        this.#button(name).addEventListener("click", action);
      }
      if (!canEdit) return;
      const listing = this.#part("code").querySelector("pre");
      listing.addEventListener("click", (event) => {
        if (!getSelection().isCollapsed) return; // the reader is selecting text to copy
        const { left, top } = listing.getBoundingClientRect();
        this.#edit({ x: event.clientX - left, y: event.clientY - top });
      });
    }

    async #edit(point) {
      await this.#openEditor();
      this.#editor?.focus(point);
    }

    async #openEditor() {
      let Editor;
      try {
        ({ Editor } = await cellRunner.load("editor.js", "The editor"));
      } catch (error) {
        return this.#explain("failure", error.message);
      }
      if (!obstacle) notice.remove();
      this.#editor ??= new Editor(this.#part("code").querySelector("pre"), {
        text: this.#draft.text,
        attributes: {
          "aria-label": this.#root.dataset.exercise ? "Your answer, in Python" : "Example, in Python",
          "aria-describedby": this.#part("keys").id,
        },
        onRun: () => this.#run(),
        onChange: (text) => {
          if (text === this.#draft.text) return;
          this.#draft.edit(text);
          if (!obstacle) cellRunner.warmUp();
        },
      });
    }

    async #run() {
      if (obstacle) return this.#explain(obstacle);
      if (this.#running) return;
      const request = this.#request();
      const { signal } = (this.#running = new AbortController());
      notice.remove();
      this.refresh();
      try {
        const onProgress = (step) => this.#showProgress(step);
        const result = await cellRunner.run(request, { signal, onProgress });
        this.#showResult(result, request);
        for (const detail of result.progress) {
          this.#root.dispatchEvent(new CustomEvent("lab:progress", { bubbles: true, detail }));
        }
      } catch (error) {
        if (signal.aborted) this.#say("Stopped.");
        else this.#explain("failure", error.message);
      } finally {
        this.#running = null;
        this.refresh();
      }
    }

    #reset() {
      this.#draft.reset();
      this.#output.showSaved();
      this.#shown = this.#originalRequest();
      this.#part("unchecked").hidden = this.#part("edited-above").hidden = true;
      this.refresh();
      this.#button("restore").focus();
      this.#say("", "The original code is back.");
    }

    #restore() {
      this.#draft.restore();
      this.#say("", "Your earlier version is back.");
    }

    #download() {
      const { file } = this.#root.dataset;
      const chapter = document.querySelector("article h1").firstChild.textContent;
      const header = [
        `# Lock Lab: ${chapter}`,
        "# In the workbook, run this chapter. Then paste this code into a cell, and run it.",
      ];
      const text = `${header.join("\n")}\n\n${this.#request().source}\n`;
      const link = document.createElement("a");
      link.href = `data:text/x-python;charset=utf-8,${encodeURIComponent(text.toWellFormed())}`;
      link.download = file;
      link.click();
    }

    #request() {
      const definitions = this.#earlierCode().map(({ id, source }) => {
        const cell = cells.get(id);
        return cell ? cell.#draft.text : source;
      });
      return { source: this.#complete(this.#draft.text), definitions };
    }

    #originalRequest() {
      const definitions = this.#earlierCode().map(({ source }) => source);
      return { source: this.#complete(this.#starter), definitions };
    }

    #earlierCode() {
      const index = chapterCode.findIndex(({ id }) => id === this.#root.dataset.cell);
      return chapterCode.slice(0, index).filter(({ source }) => source);
    }

    /** Add the hidden code, unless it is a grader's call and `text` has one, as a solution does. */
    #complete(text) {
      const { after, grader } = this.#root.dataset;
      const callsGrader = grader && `\n${text}`.includes(`\n${grader}(`);
      return after && !callsGrader ? `${text.trimEnd()}\n\n\n${after}` : text;
    }

    /** Say why the output may not match the code, or return "". */
    #staleness() {
      if (this.#output.isEmpty) return "";
      const { source, definitions } = this.#request();
      if (source !== this.#shown.source) return "Out of date: the code has changed since this output.";
      if (definitions.every((code, index) => code === this.#shown.definitions[index])) return "";
      return "Possibly out of date: an earlier cell has changed since this output.";
    }

    #showProgress({ label, loaded, total }) {
      this.#say(`${label}…`);
      if (!total) return;
      Object.assign(this.#root.querySelector("progress"), { hidden: false, max: total, value: loaded });
    }

    #showResult({ outputs, mark }, request) {
      this.#output.show(outputs);
      this.#shown = request;
      this.#part("unchecked").hidden = mark !== "cannot be checked";
      const edited = this.#earlierCode().findLast(({ id }) => {
        const cell = cells.get(id);
        return cell && cell.#draft.isEdited;
      });
      const footnote = this.#part("edited-above");
      footnote.hidden = !edited;
      if (edited) footnote.querySelector("a").hash = cells.get(edited.id).#root.id;
      if (this.#output.isEmpty) this.#say("Finished, with no output.");
      else this.#say("Finished.", this.#output.summary);
    }

    #explain(name, reason) {
      this.showNotice(name, reason);
      this.#say("", notice.innerText);
    }

    /** Set the status line. Only screen readers get `spoken`, which repeats what others can see. */
    #say(visible, spoken = "") {
      this.#root.querySelector("progress").hidden = true;
      for (const [name, text] of Object.entries({ status: visible, spoken })) {
        // Setting the same text again would announce it again, for every chunk of a download.
        if (this.#part(name).textContent !== text) this.#part(name).textContent = text;
      }
    }

    /** Show or hide a button, without losing the keyboard focus. */
    #offer(name, isOffered) {
      const button = this.#button(name);
      if (!isOffered && button === document.activeElement) {
        this.#button("run").focus({ preventScroll: true });
      }
      button.hidden = !isOffered;
    }

    #part(name) {
      return this.#root.querySelector(`:scope > .lab-${name}, :scope > :not(.lab-output) .lab-${name}`);
    }

    #button(name) {
      return this.#part("controls").querySelector(`[name=${name}]`);
    }
  }

  const roots = [...document.querySelectorAll("lab-cell")];
  for (const root of roots) cells.set(root.dataset.cell, new Cell(root));
  for (const cell of cells.values()) cell.refresh();
  if (obstacle) {
    const first = roots.find((root) => !root.closest("details")) ?? roots[0];
    cells.get(first.dataset.cell).showNotice(obstacle);
  }
}
