// The entry point of the notebook widget, which shares its state with Python.
import { App } from "./app.js";
import { equal, loadData } from "./logic/data.js";

const SHARED = ["answers", "typed", "history", "others"];

async function render({ model, el }) {
  await loadData(model.get("data").packed);
  let saving = false;
  const save = (state) => {
    saving = true;
    for (const key of SHARED) model.set(key, state[key]);
    model.save_changes();
    saving = false;
  };
  const app = new App(el, { save, chapters: "./{chapter}.ipynb" });
  const update = () => {
    if (saving || SHARED.every((key) => equal(model.get(key), app.state?.[key]))) return;
    app.open(Object.fromEntries(SHARED.map((key) => [key, model.get(key)])));
  };
  el.dataset.lmSuppressShortcuts = "true"; // or JupyterLab treats keys as notebook commands
  update();
  model.on("change", update);
  return () => model.off("change", update);
}

export default { render };
