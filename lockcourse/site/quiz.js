"use strict";
/* An answer is "yes" or the number of a faulty line, and data-right lists the correct ones.
   The first answer is final, because it reveals the explanation. */
const questions = [...document.querySelectorAll("[data-right]")];

function choose(question, button) {
  if (question.dataset.correct) return;
  for (const other of button.parentElement.querySelectorAll("button")) {
    other.setAttribute("aria-pressed", String(other === button));
  }
  question.querySelector(".lines").hidden = button.value === "yes";
  if (button.value !== "no") reveal(question, button.value);
}

function reveal(question, answer) {
  const right = question.dataset.right.split(" ");
  const correct = right.includes(answer);
  const wrongLine = answer !== "yes" && !right.includes("yes");
  const mistake = wrongLine ? "✗ Right verdict, wrong line." : "✗ Not quite.";
  question.dataset.correct = correct;
  question.querySelector(".mark").textContent = correct ? "✓ Correct." : mistake;
  question.querySelector(".answer").hidden = false;
  for (const other of question.querySelectorAll("button:not([aria-pressed=true])")) other.disabled = true;
  const score = questions.filter((item) => item.dataset.correct === "true").length;
  const answered = questions.filter((item) => item.dataset.correct).length;
  document.getElementById("score").textContent = `You have answered ${answered} of ${questions.length}, with ${score} correct.`;
}

for (const question of questions) {
  for (const button of question.querySelectorAll("button")) button.onclick = () => choose(question, button);
}
