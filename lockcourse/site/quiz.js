"use strict";
/* Reveal the explanation after each answer, and update the score. */
const questions = [...document.querySelectorAll("[data-right]")];
for (const question of questions) {
  for (const button of question.querySelectorAll("button")) {
    button.onclick = () => {
      const correct = button.value === question.dataset.right;
      question.dataset.correct = correct;
      for (const other of question.querySelectorAll("button")) other.setAttribute("aria-pressed", String(other === button));
      question.querySelector(".mark").textContent = correct ? "✓ Correct." : "✗ Not quite.";
      question.querySelector(".answer").hidden = false;
      const score = questions.filter((item) => item.dataset.correct === "true").length;
      const answered = questions.filter((item) => item.dataset.correct).length;
      document.getElementById("score").textContent = `You have answered ${answered} of ${questions.length}, with ${score} correct.`;
    };
  }
}
