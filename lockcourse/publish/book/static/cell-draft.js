"use strict";
/* The reader's version of one cell, kept in localStorage.

Later releases must be able to read the stored JSON object, so its fields cannot change:

  text      the edited code; absent if the cell is unedited
  starter   the original code from which `text` was made
  earlier   versions that were replaced by a reset or by another tab, oldest first

Unknown fields are preserved.
*/
class CellDraft {
  /** The records that exist only in this tab, because writing them failed, by their key. */
  static unsaved = new Map();
  #key;
  #starter;
  #record;

  /** `onChange` is called after every change, including one from another tab. */
  constructor(key, starter, onChange) {
    this.#key = key;
    this.#starter = starter;
    this.#record = this.#read();
    this.onChange = onChange;
    const follow = () => this.isSaved && this.#adopt(this.#read());
    addEventListener("storage", (event) => event.key === key && follow());
    addEventListener("lab:imported", follow);
  }

  /** Return the record in a stored text, without any field or version that is damaged. */
  static parse(json) {
    const isText = (value) => typeof value === "string";
    let record;
    try {
      record = JSON.parse(json);
    } catch {
      return {};
    }
    if (Object(record) !== record || Array.isArray(record)) return {};
    for (const field of ["text", "starter"]) if (!isText(record[field])) delete record[field];
    return { ...record, earlier: [record.earlier].flat().filter(isText) };
  }

  get isSaved() {
    return !CellDraft.unsaved.has(this.#key);
  }

  get text() {
    return this.#record.text ?? this.#starter;
  }

  get isEdited() {
    return this.text !== this.#starter;
  }

  get hasNewStarter() {
    return this.isEdited && this.#record.starter !== this.#starter;
  }

  get hasEarlier() {
    return this.#earlier.length > 0;
  }

  get #earlier() {
    return (this.#record.earlier ?? []).filter((version) => version !== this.text);
  }

  edit(text) {
    if (text !== this.text) this.#write(text, this.#earlier);
  }

  reset() {
    this.#write(this.#starter, [...this.#earlier, this.text]);
  }

  /** Bring back the latest earlier version. Repeating this cycles through all the versions. */
  restore() {
    this.#write(this.#earlier.at(-1), [this.text, ...this.#earlier]);
  }

  #read() {
    try {
      return CellDraft.parse(localStorage.getItem(this.#key));
    } catch {
      return {}; // If storage is blocked, the first edit reports it.
    }
  }

  #write(text, earlier) {
    const stored = this.#read();
    // A suspended tab misses storage events, so it must not overwrite what it has not seen.
    const known = [this.#record.text, ...this.#earlier];
    const unseen = [...(stored.earlier ?? []), stored.text].filter((old) => !known.includes(old));
    const versions = new Set([...earlier, ...unseen]);
    for (const redundant of [undefined, text, this.#starter]) versions.delete(redundant);
    const record = { ...stored, text, starter: this.#starter, earlier: [...versions] };
    if (text === this.#starter) delete record.text;
    else if (this.hasNewStarter) record.starter = this.#record.starter;
    try {
      localStorage.setItem(this.#key, JSON.stringify(record));
      CellDraft.unsaved.delete(this.#key);
    } catch {
      CellDraft.unsaved.set(this.#key, record);
    }
    this.#adopt(record);
  }

  #adopt(record) {
    this.#record = record;
    this.onChange();
  }
}
