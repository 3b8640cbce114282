// The entry point of the notebook widget, which shares its state with Python.
import { App } from "./app.js";
import { equal, loadData } from "./logic/data.js";
import { resumed } from "./resume.js";
import { h } from "./screens/elements.js";
import { isDraftUnstored } from "./storage.js";

const SHARED = ["answers", "typed", "history", "others"];
const UNSTORED = "This browser does not let the checklist save anything, so download your record before you run this cell again.";

async function render({ model, el }) {
  await loadData(model.get("data").packed);
  const [warning, root] = [h("p", { role: "status" }), h("div")];
  el.append(warning, root);
  let saving = false;
  const save = (state) => {
    saving = true;
    for (const key of SHARED) model.set(key, state[key]);
    model.save_changes();
    saving = false;
    if (isDraftUnstored()) warning.textContent ||= UNSTORED;
  };
  const app = new App(root, { save, chapters: "./{chapter}.ipynb", errata: model.get("data").errata });
  const update = () => {
    if (saving || SHARED.every((key) => equal(model.get(key), app.state?.[key]))) return;
    app.open(resumed(Object.fromEntries(SHARED.map((key) => [key, model.get(key)]))));
  };
  el.dataset.lmSuppressShortcuts = "true"; // or JupyterLab treats keys as notebook commands
  update();
  model.on("change", update);
  return () => model.off("change", update);
}

export default { render };
