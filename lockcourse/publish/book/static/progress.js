"use strict";
/* The summary line, the list of items, and the buttons to copy the line and to start again. */
class ProgressPanel extends HTMLElement {
  static #WORDS = { solved: "✓ solved", tried: "tried, not solved yet" };

  connectedCallback() {
    this.querySelector("[name=copy]").onclick = () => this.#copy();
    this.querySelector("[name=reset]").onclick = () => this.#reset();
    labSaved.watch(() => this.#show());
  }

  /* The list is also the catalogue of items. */
  get chapters() {
    const ordered = [...this.querySelectorAll("[data-chapter]")].sort((a, b) => a.dataset.position - b.dataset.position);
    return ordered.map((chapter) => {
      const all = [...chapter.querySelectorAll("[data-item]")].map((entry) => {
        const id = entry.dataset.item;
        return { id, entry, state: PROGRESS_STATES.find((state) => labSaved.get(`progress:${id}.${state}`)) };
      });
      // An old item takes its successor's place for a reader who has started only the old one.
      for (const old of all.filter(({ entry }) => entry.dataset.replacedBy)) {
        const successor = all.find(({ id }) => id === old.entry.dataset.replacedBy);
        successor.entry.hidden = Boolean(old.state && !successor.state);
        old.entry.hidden = !successor.entry.hidden;
      }
      const items = all.filter(({ entry }) => !entry.hidden);
      const withState = (wanted) => items.filter(({ state }) => state === wanted).map(({ id }) => id);
      const solved = withState("solved").length;
      const score = solved === items.length ? "✓" : `${solved}/${items.length}`;
      return { number: chapter.dataset.chapter, items, solved, score, tried: withState("tried") };
    });
  }

  /* Must equal `format_line` in lockcourse/workbook/progress.py. */
  get line() {
    const parts = this.chapters
      .filter(({ solved, tried }) => solved || tried.length)
      .map(({ number, score, tried }) => `${number} ${score}${tried.length ? ` (tried: ${tried.join(", ")})` : ""}`);
    return `Lock Lab: ${parts.join(" | ") || "nothing tried yet"}`;
  }

  #show() {
    const items = this.chapters.flatMap((chapter) => chapter.items);
    const solved = items.filter(({ state }) => state === "solved").length;
    for (const { entry, state } of items) {
      entry.className = state ?? "";
      entry.querySelector(".state").textContent = ProgressPanel.#WORDS[state] ?? "";
    }
    this.querySelector(".total").textContent = `You have solved ${solved} of ${items.length} challenges and exercises.`;
    this.querySelector("samp").textContent = this.line;
    const { warning } = labSaved;
    setLiveText(this.querySelector(".unsaved"), warning && `${warning} To keep your progress, export it.`);
    this.#say("");
  }

  async #copy() {
    try {
      await navigator.clipboard.writeText(this.line);
      this.#say("Copied.");
    } catch { // for example on a classroom server without HTTPS
      getSelection().selectAllChildren(this.querySelector("samp"));
      this.#say("The browser does not let this page copy. The line is selected, so you can copy it yourself.");
    }
  }

  #reset() {
    if (!confirm("Delete your progress, predictions and quiz answers on all pages? Your code and your checklist are kept.")) return;
    labSaved.remove((key) => /^(progress|prediction|quiz):/.test(key));
    this.#say("Your progress, predictions and quiz answers have been deleted.");
  }

  #say(message) {
    setLiveText(this.querySelector(".message"), message);
  }
}
customElements.define("lab-progress", ProgressPanel);

/* A button with this chapter's score, which opens the panel in a dialog. */
customElements.define("lab-progress-button", class extends HTMLElement {
  connectedCallback() {
    const dialog = this.querySelector("dialog");
    // On a phone, a floating button would cover the text, so widgets.css shows the one in the theme's header.
    const buttons = [this, document.querySelector(".mobile-header .header-right")].map((parent) => {
      const button = Object.assign(document.createElement("button"), { className: "progress-button", ariaHasPopup: "dialog" });
      button.onclick = () => dialog.showModal();
      parent.prepend(button);
      return button;
    });
    dialog.onclick = ({ target }) => target.closest("a") && dialog.close();
    labSaved.watch(() => {
      const chapter = this.querySelector("lab-progress").chapters.find(({ number }) => number === this.dataset.chapter);
      for (const button of buttons) button.textContent = `Progress ${chapter?.score ?? ""}`;
    });
  }
});
