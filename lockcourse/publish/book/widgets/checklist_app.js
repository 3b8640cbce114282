// The checklist's entry point inside a chapter. It saves the fragment of the equivalent link to decide.html.
import { App } from "../../../checklist/web/app.js";
import { loadData } from "../../../checklist/web/logic/data.js";
import { fromFragment, publishedAddress, toFragment } from "../../../checklist/web/logic/links.js";
import { resumed } from "../../../checklist/web/resume.js";

const SAVED_CHECKLIST = "checklist";

export async function embed(element, packed, styles) {
  await loadData(packed);
  const link = element.querySelector("a");
  const root = document.createElement("div");
  const style = Object.assign(document.createElement("style"), { textContent: styles });
  element.querySelector(".app").attachShadow({ mode: "open" }).append(style, root); // shields it from the theme's styles
  const warning = Object.assign(document.createElement("p"), { role: "status", className: "note" });
  element.prepend(warning);
  let shown = null;
  const save = (state) => {
    shown = toFragment(state);
    labSaved.set(SAVED_CHECKLIST, shown);
  };
  const app = new App(root, { save, chapters: "{chapter}.html", manual: "../docs/{page}.html", address: publishedAddress(link) });
  labSaved.watch(() => {
    const fragment = labSaved.get(SAVED_CHECKLIST) ?? "";
    link.hash = fragment;
    setLiveText(warning, labSaved.warning);
    if (fragment !== shown) openSaved(app, fragment); // on loading, and after a change in another tab
    shown = fragment;
  });
}

function openSaved(app, fragment) {
  try {
    app.open(resumed(fromFragment(fragment)));
  } catch ({ message }) {
    app.open({}, `Cannot open your earlier answers. ${message}. Open the saved record instead, or start again below.`);
  }
}
