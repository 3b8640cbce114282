"use strict";
/* A prediction question. The first answer counts, and reveals the feedback on every choice. */
customElements.define("lab-prediction", class extends HTMLElement {
  connectedCallback() {
    this.key = `prediction:${this.dataset.key}`;
    this.form = this.querySelector("form");
    this.result = this.querySelector(".result");
    this.form.onsubmit = (event) => {
      event.preventDefault();
      if (!this.#savedChoice()) labSaved.set(this.key, this.form.elements.choice.value);
      this.result.focus({ preventScroll: true }); // the button has disappeared
    };
    labSaved.watch(() => this.#show());
  }

  /* A saved value that a later edition no longer offers counts as no answer. */
  #savedChoice() {
    return [...this.form.elements.choice].find((input) => input.value === labSaved.get(this.key));
  }

  #show() {
    const chosen = this.#savedChoice();
    if (chosen === this.shown) return;
    this.shown = chosen;
    for (const input of this.form.elements.choice) {
      input.checked = input === chosen;
      input.disabled = Boolean(chosen);
    }
    for (const feedback of this.querySelectorAll(".feedback")) feedback.hidden = !chosen;
    this.querySelector(".row").hidden = Boolean(chosen);
    this.result.textContent = chosen ? `${this.#verdict(chosen)} ${labSaved.warning}` : "";
    if (chosen) this.dispatchEvent(new CustomEvent("lab:answered", { bubbles: true }));
  }

  #verdict(chosen) {
    if (chosen.closest(".right")) return "✓ Correct.";
    const right = this.querySelector(".right label").textContent.replace(/\.$/, "");
    return `✗ Not quite. Answer: ${right}.`;
  }
});
