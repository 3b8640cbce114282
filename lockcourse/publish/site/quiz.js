"use strict";
/* The code review quiz. quiz.py renders its markup. */

/* An answer is "yes" or the number of a faulty line, and data-right lists the correct ones. */
class PullRequest {
  answer = null;

  constructor(section, onAnswer) {
    this.section = section;
    this.key = `quiz:${section.dataset.title}`; // in labSaved
    this.right = section.dataset.right.split(" ");
    this.buttons = [...section.querySelectorAll("button")];
    this.lines = section.querySelector(".lines");
    this.prompt = section.querySelector(".prompt");
    for (const button of this.buttons) {
      button.onclick = ({ detail: clicks }) => {
        // After the first half of a double click, a line may have moved under the pointer.
        if (this.isFinal || (clicks > 1 && this.lines.contains(button))) return;
        this.select(button.value);
        onAnswer(this);
        this.#guide(button.value);
      };
    }
  }

  get isCorrect() {
    return this.right.includes(this.answer);
  }

  /* `value` is an answer, or "no" for a rejection that still lacks its line. Anything else clears the answer. */
  select(value) {
    const isKnown = this.buttons.some((button) => button.value === value);
    const isRejected = isKnown && value !== "yes";
    this.answer = isKnown && value !== "no" ? value : null;
    this.isRejected = isRejected;
    for (const button of this.lines.querySelectorAll("button")) button.hidden = !isRejected;
    for (const button of this.buttons) {
      button.setAttribute("aria-pressed", button.value === value || (button.value === "no" && isRejected));
    }
    this.#showPrompt();
  }

  /* The pressed buttons stay enabled, so that they keep the focus. */
  setFinal(isFinal) {
    this.isFinal = isFinal;
    for (const button of this.buttons) button.disabled = isFinal && button.getAttribute("aria-pressed") !== "true";
    this.#showPrompt();
  }

  setRevealed(isRevealed) {
    const mark = this.section.querySelector(".mark");
    const text = isRevealed ? this.#mark() : "";
    if (mark.textContent !== text) mark.textContent = text; // or a screen reader would repeat it
    for (const part of this.section.querySelectorAll(".answer")) part.hidden = !isRevealed;
    for (const line of this.lines.querySelectorAll(".line")) {
      line.classList.toggle("faulty", isRevealed && this.right.includes(line.dataset.label));
    }
  }

  setWarning(text) {
    const warning = this.section.querySelector(".warning");
    if (warning.textContent !== text) warning.textContent = text;
  }

  #showPrompt() {
    this.prompt.hidden = !this.lines.classList.toggle("choosing", Boolean(this.isRejected && !this.isFinal));
  }

  /* Bring the next thing into view: the lines to choose from, or the explanation if it has appeared. */
  #guide(value) {
    const parts = value === "no" ? [this.lines, this.prompt] : [this.section.querySelector(".answer")];
    for (const part of parts) part.scrollIntoView({ block: "nearest" });
    if (value === "no") this.prompt.focus({ preventScroll: true });
  }

  #mark() {
    if (!this.answer) return "Not answered.";
    if (this.isCorrect) return "✓ Correct.";
    const isWrongLine = this.answer !== "yes" && !this.right.includes("yes");
    return isWrongLine ? "✗ Right verdict, wrong line." : "✗ Not quite.";
  }
}

/* The first answer is final, because it reveals the explanation. */
customElements.define("lab-quiz", class extends HTMLElement {
  connectedCallback() {
    const sections = [...this.querySelectorAll("[data-right]")];
    const save = ({ key, answer }) => answer && labSaved.set(key, answer);
    this.questions = sections.map((section) => new PullRequest(section, save));
    this.score = this.querySelector(".score");
    this.resetButton = this.querySelector("[name=reset]");
    this.resetButton.onclick = () => this.#reset();
    labSaved.watch(() => this.#show());
  }

  #show() {
    for (const question of this.questions) {
      const saved = labSaved.get(question.key);
      if (saved || question.answer) question.select(saved); // a rejection that still lacks its line stays
      question.setFinal(Boolean(question.answer));
      question.setRevealed(Boolean(question.answer));
      question.setWarning(labSaved.isStored(question.key) ? "" : labSaved.warning);
    }
    const answered = this.questions.filter(({ answer }) => answer).length;
    const correct = this.questions.filter(({ isCorrect }) => isCorrect).length;
    const score = answered ? `You have answered ${answered} of ${this.questions.length}, with ${correct} correct.` : "";
    if (this.score.textContent !== score) this.score.textContent = score;
    this.resetButton.hidden = !answered;
  }

  #reset() {
    if (!confirm("Delete your answers on this page? Your answers in the chapters are kept.")) return;
    labSaved.remove((key) => this.questions.some((question) => question.key === key));
    this.questions[0].section.querySelector("[value=yes]").focus();
  }
});
