"use strict";
/* global labSaved, CellDraft */
/* Export and import everything that the site has saved. Later releases must be able to read the file:

     {"format": "locklab-saved-work", "version": 1, "exported": DATE, "entries": {KEY: VALUE, ...}}

   A key is one of localStorage. Its value is the stored text, except that a draft (see cell-draft.js) is an object.
   Entries have no timestamps, so an import cannot tell which side is newer, and only ever adds to the browser's. */
{
  const FORMAT = "locklab-saved-work";
  const VERSION = 1;
  const MAX_BYTES = 20e6; // more than the export of a full localStorage
  /* The checklist's cases (see lockcourse/checklist/web/drafts.js), and the one that is open in the chapters. */
  const CASE_KEY = "lock-lab-draft";
  const OPEN_CASE_KEY = "locklab:checklist";
  const plural = (noun) => (count) => `${count} ${noun}${count === 1 ? "" : "s"}`;
  /* The kinds of entry. The first one whose `start` matches the key counts. The report counts what the reader
     has made, which can take several entries, so `identify` names that thing, or returns "" if there is none. */
  const KINDS = [
    { start: "locklab:code:", describe: plural("edited cell") },
    {
      start: "locklab:progress:",
      identify: ({ key }) => key.replace(/\.(tried|solved)$/, ""),
      describe: (count) => `progress on ${count} ${count === 1 ? "challenge or exercise" : "challenges or exercises"}`,
    },
    { start: "locklab:prediction:", describe: plural("prediction") },
    { start: "locklab:quiz:", describe: plural("quiz answer") },
    { start: [CASE_KEY, OPEN_CASE_KEY], identify: ({ value }) => caseIn(value), describe: plural("checklist draft") },
    { start: "", describe: plural("setting") },
  ];

  /* Other sites can share the host name, and therefore the storage. */
  const isOurs = (key) => /^(locklab:|lock-lab-)/.test(key);
  const isDraft = (key) => key.startsWith("locklab:code:");
  const isCase = (key) => key.startsWith(CASE_KEY) || key === OPEN_CASE_KEY;
  const kindOf = (key) => KINDS.find(({ start }) => [start].flat().some((text) => key.startsWith(text)));
  const isObject = (value) => Object(value) === value && !Array.isArray(value);
  const element = (tag, textContent, more = {}) => Object.assign(document.createElement(tag), { textContent, ...more });

  /* The fragment of a checklist's link, without the parameters that only choose the screen. */
  function caseIn(fragment) {
    const parameters = new URLSearchParams(fragment);
    for (const name of ["view", "ask", "current"]) parameters.delete(name);
    return parameters.toString();
  }

  /* Include what the browser has refused to store, because an export is then the only way to keep it. */
  function savedEntries() {
    let stored = [];
    try {
      stored = Object.keys(localStorage).filter(isOurs).sort().map((key) => [key, localStorage.getItem(key)]);
    } catch {
      // Storage is blocked.
    }
    const entries = [...stored, ...labSaved.unsaved].map(([key, text]) => [key, isDraft(key) ? CellDraft.parse(text) : text]);
    return Object.fromEntries([...entries, ...CellDraft.unsaved]);
  }

  /* Return the file's entries. Like the functions that it calls, it throws an error whose message is meant for the reader. */
  async function readEntries(file) {
    if (file.size > MAX_BYTES) throw new Error(`It is larger than ${MAX_BYTES / 1e6} MB, so it cannot be an export of this site.`);
    const buffer = await file.arrayBuffer().catch(() => {
      throw new Error("The browser cannot read it.");
    });
    const content = parse(decode(new Uint8Array(buffer)).trim());
    if (content?.format !== FORMAT) {
      if (isObject(content?.answers)) throw new Error('It is a decision record. Open it in the checklist, with "Open a saved record".');
      throw new Error("It is JSON, but not an export of this site. Look for a file whose name starts with lock-lab-saved-work.");
    }
    if (Number.isInteger(content.version) && content.version > VERSION) {
      throw new Error(`It has format version ${content.version}, and this page reads only version ${VERSION}. Reload the page, or use the site that exported it.`);
    }
    if (content.version !== VERSION) throw new Error('Its "version" is missing or invalid.');
    if (!isObject(content.entries)) throw new Error('Its "entries" are missing or invalid.');
    const entries = Object.entries(content.entries);
    for (const [key, value] of entries) {
      const problem = problemWith(key, value);
      if (problem) throw new Error(`Its entry "${key.slice(0, 100)}" ${problem}. Correct or remove that entry.`);
    }
    return entries;
  }

  /* TextDecoder must be told which encoding a byte order mark stands for. FileReader need not, but it turns invalid
     bytes into U+FFFD, which saved work may also really contain. */
  function decode(bytes) {
    const encoding = { 0xff: "utf-16le", 0xfe: "utf-16be" }[bytes[0]] ?? "utf-8";
    try {
      // With `stream`, a file that ends inside a character is reported as cut off.
      return new TextDecoder(encoding, { fatal: true }).decode(bytes, { stream: true });
    } catch {
      throw new Error("It is not UTF-8 or UTF-16 text. Save it as UTF-8.");
    }
  }

  function parse(text) {
    if (!text) throw new Error("It is empty.");
    try {
      return JSON.parse(text);
    } catch (cause) {
      if (!text.startsWith("{")) throw new Error("It is not JSON. Look for a file whose name starts with lock-lab-saved-work.", { cause });
      const lastLine = text.slice(text.lastIndexOf("\n") + 1);
      const isClosed = /^(}|{.*})$/.test(lastLine); // an indented brace closes only an entry
      throw new Error(isClosed ? `Its JSON is damaged (${cause.message}).` : "It is cut off. Copy or export it again.", { cause });
    }
  }

  function problemWith(key, value) {
    const isText = (one) => typeof one === "string";
    if (!isOurs(key)) return "does not belong to this site";
    if (!isDraft(key)) return isText(value) ? "" : "must be a string";
    if (!isObject(value)) return "must be an object";
    const { text = "", starter = "", earlier = [] } = value;
    if (!isText(text) || !isText(starter)) return 'must have strings as its "text" and "starter"';
    return Array.isArray(earlier) && earlier.every(isText) ? "" : 'must have a list of strings as its "earlier"';
  }

  /* Return what happens to an entry ("added", "both", "kept" or "same"), and the text to store, if any. */
  function merge(key, value) {
    const stored = localStorage.getItem(key);
    if (!isDraft(key)) {
      const own = labSaved.unsaved.get(key) ?? stored;
      if (!value || own === value) return { outcome: "same" };
      return own ? { outcome: "kept" } : { outcome: "added", text: value };
    }
    const versions = ({ earlier = [], text }) => (text === undefined ? earlier : [...earlier, text]);
    const own = CellDraft.parse(stored);
    const known = new Set(versions(own));
    const unknown = [...new Set(versions(value))].filter((version) => !known.has(version));
    if (!unknown.length) return { outcome: "same" };
    if (!known.size) return { outcome: "added", text: JSON.stringify(value) };
    return { outcome: "both", text: JSON.stringify({ ...own, earlier: [...(own.earlier ?? []), ...unknown] }) };
  }

  const casesAmong = (entries) => new Set(entries.filter(([key]) => isCase(key)).map(([, value]) => caseIn(value)));

  /* Like `merge`, but a case whose key is in use gets another, because the checklist keeps any number of them.
     `known` has the cases from before the import. */
  function mergeCase(key, value, known) {
    const outcome = known.has(caseIn(value)) ? "same" : "added";
    const own = labSaved.unsaved.get(key) ?? localStorage.getItem(key);
    if (value && !own) return { outcome, text: value };
    const listed = casesAmong(Object.entries(localStorage).filter(([other]) => other !== OPEN_CASE_KEY));
    if (outcome === "same" || !caseIn(value) || listed.has(caseIn(value))) return { outcome };
    let time = Date.now();
    while (localStorage.getItem(`${CASE_KEY}:${time}`) !== null) time += 1;
    return { outcome, text: value, target: `${CASE_KEY}:${time}` };
  }

  /* Store all the entries or none, and return them with their outcomes. */
  function store(entries) {
    const replaced = [];
    try {
      const known = casesAmong(Object.entries(savedEntries()));
      return entries.map(([key, value]) => {
        const { outcome, text, target = key } = isCase(key) ? mergeCase(key, value, known) : merge(key, value);
        if (text !== undefined) {
          const old = localStorage.getItem(target);
          localStorage.setItem(target, text);
          replaced.push([target, old]);
        }
        return { key, value, outcome };
      });
    } catch (cause) {
      for (const [key, old] of replaced.reverse()) { // in this order, each old value fits again
        if (old === null) localStorage.removeItem(key);
        else localStorage.setItem(key, old);
      }
      throw new Error(cause.name === "QuotaExceededError"
        ? "It does not fit into this browser's storage for the site. Keep the file, and import it in another browser."
        : "This browser does not let the site save it. Allow the site to store data, or use another browser.", { cause });
    }
  }

  /* For example, "2 edited cells and 1 prediction", or "" if the entries hold nothing. */
  function counted(entries) {
    const parts = KINDS.flatMap((kind) => {
      const ofThisKind = entries.filter(({ key }) => kindOf(key) === kind);
      const things = new Set(ofThisKind.map(kind.identify ?? (({ key }) => key)).filter(Boolean));
      return things.size ? [kind.describe(things.size)] : [];
    });
    return new Intl.ListFormat("en-GB").format(parts);
  }

  function report(results) {
    const sentences = {
      added: (what) => `Added ${what}.`,
      both: (what) => `The file has other code for ${what}. This browser's code stays, and "Restore my edit" shows the file's.`,
      kept: (what) => `The file differs in ${what}, so this browser's version was kept.`,
    };
    const lines = Object.entries(sentences).flatMap(([wanted, sentence]) => {
      const what = counted(results.filter(({ outcome }) => outcome === wanted));
      return what ? [sentence(what)] : [];
    });
    if (results.some(({ key, value, outcome }) => outcome === "added" && isCase(key) && caseIn(value))) {
      lines.push("The checklist's start page lists your drafts.");
    }
    if (!lines.length) lines.push("This browser already has everything that is in the file.");
    return lines.map((line) => element("p", line));
  }

  customElements.define("lab-backup", class extends HTMLElement {
    connectedCallback() {
      const input = this.querySelector("input");
      this.querySelector("[name=export]").onclick = () => this.#export();
      this.querySelector("[name=import]").onclick = () => input.click();
      input.onchange = async () => {
        if (input.files.length) await this.#import(input.files[0]);
        input.value = ""; // so that the same file can be chosen again
      };
      labSaved.watch(() => this.querySelector("[role=status]").replaceChildren()); // any change outdates a report
    }

    #export() {
      const entries = savedEntries();
      const what = counted(Object.entries(entries).map(([key, value]) => ({ key, value })));
      if (!what) return this.#say(element("p", "This browser has saved nothing yet, so there is nothing to export."));
      const exported = new Date().toISOString();
      const text = `${JSON.stringify({ format: FORMAT, version: VERSION, exported, entries }, null, 2)}\n`;
      const download = `lock-lab-saved-work-${exported.slice(0, 10)}.json`;
      const href = URL.createObjectURL(new Blob([text], { type: "application/json" }));
      element("a", "", { href, download }).click();
      setTimeout(() => URL.revokeObjectURL(href), 60_000);
      this.#say(element("p", `Exported ${what} as ${download}.`));
    }

    async #import(file) {
      let results;
      try {
        results = store(await readEntries(file));
      } catch ({ message }) {
        return this.#say(element("p", `Cannot import ${file.name}. ${message} Nothing has been changed.`, { className: "bad" }));
      }
      dispatchEvent(new Event("lab:imported")); // a tab gets no storage events for its own changes
      this.#say(...report(results));
    }

    #say(...paragraphs) {
      const status = this.querySelector("[role=status]");
      status.replaceChildren(...paragraphs);
      status.scrollIntoView({ block: "nearest" });
    }
  });
}
