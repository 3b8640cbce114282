"use strict";
/* Follow the system's colour scheme, as the interactive pages do. */
document.body.dataset.theme = "auto";

/* Wide listings, tables and timelines scroll sideways, so keyboard users must be able to focus them. */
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

/* A heading in a cell's output ranks directly below the chapter's sections. */
for (const heading of document.querySelectorAll(".cell_output h4")) heading.ariaLevel = "3";
