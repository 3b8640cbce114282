"use strict";
/* Follow the system's colour scheme, as the interactive pages do. */
document.body.dataset.theme = "auto";

/* Wide listings, tables and charts scroll sideways, so keyboard users must be able to focus them. */
const scrolling = new ResizeObserver((entries) => {
  for (const { target } of entries) {
    if (target.classList.toggle("scrolls", target.scrollWidth > target.clientWidth)) target.tabIndex = 0;
  }
});
for (const box of document.querySelectorAll("pre, .table-wrapper, .cell_output")) scrolling.observe(box);

/* The theme leaves its landmarks unnamed, and the sidebar's headings without a level. */
const landmarks = {
  ".announcement-content": "Site sections",
  ".sidebar-drawer": "Contents",
  ".toc-drawer": "On this page",
};
for (const [selector, name] of Object.entries(landmarks)) document.querySelector(selector).ariaLabel = name;
for (const caption of document.querySelectorAll(".caption[role=heading]")) caption.ariaLevel = "2";

/* Sphinx highlights the words of a search, and fails on text that a picture does not draw. This
   runs after the widgets have added their pictures, and before Sphinx's own listener. */
addEventListener("DOMContentLoaded", () => {
  for (const text of document.querySelectorAll("svg :is(title, desc, style)")) text.classList.add("nohighlight");
}, { capture: true });

/* An answered question opens the folds that follow it, up to the next question or heading. */
document.addEventListener("lab:answered", ({ target }) => {
  let next = target.closest(".question")?.nextElementSibling;
  for (; next && !next.matches(".question, section"); next = next.nextElementSibling) {
    if (next.matches("details.answer")) next.open = true;
  }
});

/* A link to a heading that has been renamed or moved leads to its successor. */
const formerAnchors = JSON.parse(document.querySelector("meta[name=former-anchors]")?.content ?? "{}");
function followFormerAnchor() {
  const anchor = location.hash.slice(1);
  if (Object.hasOwn(formerAnchors, anchor)) location.replace(formerAnchors[anchor]);
}
addEventListener("hashchange", followFormerAnchor);
followFormerAnchor();

/* Not every browser opens a fold when a link points into it. */
function unfoldTarget() {
  const target = document.getElementById(location.hash.slice(1));
  const fold = target?.closest("details:not([open])");
  if (!fold) return;
  fold.open = true;
  target.scrollIntoView();
}
addEventListener("hashchange", unfoldTarget);
unfoldTarget();
