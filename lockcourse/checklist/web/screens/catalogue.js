// The list of patterns, and the entry for one of them.
import { data } from "../logic/data.js";
import { patternView } from "../logic/view.js";
import { card, h, heading, linkButton, prose, topic } from "./elements.js";
import { keyCode, patternDetails } from "./pattern.js";

export function catalogueScreen(app) {
  const patterns = Object.keys(data.content).map((id) => data.patterns[id]);
  patterns.sort((a, b) => a.name.localeCompare(b.name, "en"));
  const entry = ({ id, name }) => card(name, data.content[id].summary, () => app.go({ view: id }));
  return [heading("Pattern catalogue"), h("div.tiles", patterns.map(entry))];
}

export function patternScreen(app, id) {
  const part = patternView(id, app.facts);
  const check = (problem) => h("li", linkButton(data.facts.problem.choices[problem].label, () => app.answer({ problem })));
  return [
    h("div.headline", h("p.eyebrow", "Catalogue entry"), heading(part.name), h("p", prose(part.summary))),
    h("div.columns.wide-first",
      h("div", keyCode(app, part)),
      h("div",
        h("div.topic", h("h2", "When it fits"), h("p", prose(part.why))),
        topic("loser", [part.loser]),
        topic("steps", part.steps),
        topic("limits", part.limits),
        topic("notes", part.notes),
        h("div.topic.box", h("h2", "Check that it fits: what is your problem?"), h("ul", data.content[id].problems.map(check))))),
    patternDetails(app, part),
  ];
}
