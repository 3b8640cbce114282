"use strict";
/* The home page contains a pre-rendered timeline for each pause length. Show the one that the
   slider selects. */
const pause = document.getElementById("pause"), runs = [...document.querySelectorAll("[data-pause]")];

function show() {
  for (const run of runs) run.hidden = run.dataset.pause !== pause.value;
  const verdict = runs.find((run) => !run.hidden).querySelector(".verdict").lastChild.textContent.trim();
  document.querySelector("output").textContent = `${pause.value} ms`;
  pause.setAttribute("aria-valuetext", `${pause.value} ms: ${verdict}`);
}

pause.addEventListener("input", show);
show(); // the browser may have restored the slider's value after a reload

/* Redirect old links such as index.html#F04 to the bug catalogue. */
if (/^#F\d\d$/.test(location.hash)) location.replace(`faults.html${location.hash}`);
