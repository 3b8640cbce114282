"use strict";
/* The area below a cell: its saved output, or the result of the latest run. */
class CellOutput {
  static #MAX_CHARACTERS = 20_000;
  #element;
  #saved;
  #outputs = [];

  constructor(element) {
    this.#element = element;
    this.#saved = [...element.childNodes];
  }

  get isEmpty() {
    return !this.#element.firstElementChild;
  }

  /** The latest result, for a screen reader. It omits what was printed before a verdict or an error. */
  get summary() {
    const { type, alt } = this.#outputs.at(-1);
    const result = type === "text" ? this.#element : this.#element.lastElementChild;
    return alt ? CellOutput.#shorten(alt) : result.innerText.trim().slice(0, 400);
  }

  showSaved() {
    this.#element.replaceChildren(...this.#saved);
  }

  show(outputs) {
    this.#outputs = outputs;
    this.#element.replaceChildren(...outputs.map(CellOutput.#render));
  }

  static #render({ type, data }) {
    if (type === "html" || type === "svg") {
      // This is the markup of a mark or a timeline, in which Python has escaped the reader's text.
      const figure = document.createElement("div");
      figure.className = `lab-${type}`;
      figure.innerHTML = data;
      if (type === "svg") figure.tabIndex = 0; // it scrolls on a narrow screen
      return figure;
    }
    const listing = document.createElement("pre");
    listing.className = `lab-${type}`;
    listing.tabIndex = 0;
    listing.textContent = CellOutput.#shorten(data);
    return listing;
  }

  /** Keep both ends of a long text, because a traceback ends with its message. */
  static #shorten(text) {
    const excess = text.length - CellOutput.#MAX_CHARACTERS;
    if (excess <= 0) return text;
    const half = CellOutput.#MAX_CHARACTERS / 2;
    const gap = `[${excess.toLocaleString("en")} characters are not shown]`;
    return `${text.slice(0, half)}\n${gap}\n${text.slice(-half)}`;
  }
}
