// The start screen: search, problem families and the other entry points.
import { data } from "../logic/data.js";
import { checkSize } from "../logic/limits.js";
import { readRecord } from "../logic/records.js";
import { search } from "../logic/search.js";
import { card, form, h, heading, linkButton } from "./elements.js";

export function startScreen(app) {
  const { question, choices } = data.facts.family;
  const family = ([value, { label, example }]) => card(label, example, () => app.answer({ family: value }));
  return [
    heading(data.title),
    h("p.intro", data.description),
    searchBox(app),
    h("h2", question),
    h("div.tiles", Object.entries(choices).map(family)),
    h("div.actions",
      h("button", { click: () => app.go({ view: "review" }) }, "Review a lock I already have"),
      h("button", { click: () => app.go({ view: "catalogue" }) }, `Browse all ${Object.keys(data.content).length} patterns`),
      recordOpener(app)),
  ];
}

function searchBox(app) {
  const list = h("div.hits");
  const status = h("p.soft", { role: "status" });
  const row = ({ kind, id, title, detail }) =>
    h("button", { click: () => (kind === "pattern" ? app.go({ view: id }) : app.answer({ problem: id })) },
      h("span.tag", kind), h("b", title), h("span.soft", detail));
  const update = (query) => {
    app.query = query;
    const hits = search(query);
    list.replaceChildren(...hits.map(row));
    const count = hits.length === 1 ? "1 match" : `${hits.length || "No"} matches`;
    status.textContent = query.trim().length > 2 ? `${count}. You can also choose a kind of problem below.` : "";
  };
  update(app.query);
  const field = h("input", {
    type: "search",
    value: app.query,
    placeholder: "duplicate webhook, cache stampede, lost update …",
    input: ({ target }) => update(target.value),
  });
  const focusFirstHit = () => list.firstChild?.focus();
  return [form(focusFirstHit, h("label.field", "Search for a symptom or a pattern", field)), list, status];
}

function recordOpener(app) {
  const error = h("p.failed", { role: "alert" });
  const change = async ({ target }) => {
    const [file] = target.files;
    try {
      checkSize(file.size);
      app.go({ ...readRecord(await file.text()), view: "result" });
    } catch ({ message }) {
      error.textContent = `Cannot open ${file.name}. ${message}. Choose a JSON file saved by this checklist.`;
      target.value = "";
    }
  };
  const input = h("input", { type: "file", accept: ".json", hidden: true, change });
  return [linkButton("Open a saved record", () => input.click()), input, error];
}
