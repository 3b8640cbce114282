"use strict";
/* global labSaved, CellDraft */
/* Shows the reader's edits of cells that this chapter no longer has, or can no longer run. */
customElements.define("lab-former-code", class extends HTMLElement {
  connectedCallback() {
    labSaved.watch(() => this.#show());
  }

  #show() {
    const listings = this.#versions().map((textContent) => Object.assign(document.createElement("pre"), { textContent, tabIndex: 0 }));
    this.querySelector(".versions").replaceChildren(...listings);
    this.querySelector("details").hidden = !listings.length;
  }

  #versions() {
    const onPage = [...document.querySelectorAll("lab-cell")].map(({ dataset }) => dataset.key);
    const current = [...onPage, ...this.dataset.moved.split(" ")];
    const exercises = this.dataset.exercises.split(" ").map((id) => `locklab:code:${id}`);
    const belongsHere = (key) => key.startsWith(`locklab:code:${this.dataset.chapter}:`) || exercises.includes(key);
    try {
      return Object.keys(localStorage).filter((key) => belongsHere(key) && !current.includes(key)).sort().flatMap((key) => {
        const { text, earlier = [] } = CellDraft.parse(localStorage.getItem(key));
        return [text, ...earlier].filter(Boolean);
      });
    } catch {
      return []; // storage is blocked
    }
  }
});
