"use strict";
/* The code review quiz inside a chapter, built on `PullRequest` from site/quiz.js. Answers can be changed
   until the round is complete. Only the closing round, which has a comparison, reveals any results.
   In a practice round, however, each answer is final and is explained at once. */
customElements.define("lab-review", class extends HTMLElement {
  connectedCallback() {
    const round = (name) =>
      [...this.querySelectorAll(`.${name} [data-right]`)].map((section) => new PullRequest(section, (question) => this.#save(question)));
    this.current = round("current");
    this.retired = round("retired");
    this.earlier = [...round("opening"), ...this.retired];
    this.comparison = this.querySelector(".comparison");
    this.isPractice = Boolean(this.closest("lab-practice"));
    labSaved.watch(() => this.#show());
  }

  #save({ key, answer }) {
    labSaved.set(key, answer ?? "no");
  }

  #show() {
    for (const question of [...this.current, ...this.earlier]) question.select(labSaved.get(question.key));
    const isComplete = this.current.every(({ answer }) => answer);
    for (const question of this.current) {
      const isExplained = this.isPractice && Boolean(question.answer);
      question.setFinal(isComplete || isExplained);
      if (this.isPractice) question.setRevealed(isExplained);
    }
    if (this.comparison && this.comparison.hidden === isComplete) this.#reveal(isComplete);
    setLiveText(this.querySelector(".result"), `${isComplete ? this.#outcome() : this.#count()} ${labSaved.warning}`);
  }

  #reveal(isRevealed) {
    this.comparison.hidden = !isRevealed;
    for (const question of this.current) question.setRevealed(isRevealed);
    for (const question of this.earlier) {
      question.setFinal(true);
      question.setRevealed(isRevealed);
    }
    for (const question of this.retired) question.section.hidden = !question.answer;
  }

  #count() {
    const answered = this.current.filter(({ answer }) => answer).length;
    const lacksLine = this.current.findIndex(({ key }) => labSaved.get(key) === "no");
    const request = lacksLine < 0 ? "" : ` Choose the faulty line of pull request ${lacksLine + 1}.`;
    const note = this.isPractice ? "" : " You can change your answers until you have given them all.";
    return `You have answered ${answered} of ${this.current.length}.${request}${note}`;
  }

  #outcome() {
    const score = (questions) => `${questions.filter(({ isCorrect }) => isCorrect).length} of ${questions.length}`;
    if (this.isPractice) return `You scored ${score(this.current)}.`;
    if (!this.comparison) return "You have answered them all. In chapter 10b, you will see which answers were correct, and why.";
    const before = this.earlier.filter(({ answer }) => answer);
    const comparison = before.length ? ` In chapter 00, you scored ${score(before)}.` : "";
    return `You scored ${score(this.current)}.${comparison} Each pull request above now has its explanation.`;
  }
});
