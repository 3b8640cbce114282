"use strict";
/* global labSaved, labLanguage */
/* A practice round, which has a `lab-review` for each language. All rounds share the choice of language. */
{
  customElements.define("lab-practice", class extends HTMLElement {
    connectedCallback() {
      const buttons = this.querySelectorAll("[name=language]");
      for (const button of buttons) {
        button.onclick = () => {
          const { top } = button.getBoundingClientRect();
          labLanguage.choose(button.value);
          // The round above this one changes its height too.
          scrollBy({ top: button.getBoundingClientRect().top - top, behavior: "instant" });
        };
      }
      labSaved.watch(() => {
        const language = labLanguage.current;
        for (const button of buttons) button.setAttribute("aria-pressed", button.value === language);
        for (const fold of this.querySelectorAll("[data-language]")) {
          fold.open = fold.dataset.language === language;
          fold.hidden = !fold.open;
        }
      });
    }
  });
}
