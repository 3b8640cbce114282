"use strict";
/* The script that this element loads is built from widgets/checklist_app.js. */
customElements.define("lab-checklist", class extends LazyElement {});
