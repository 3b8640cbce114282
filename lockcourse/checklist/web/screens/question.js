// One question, or the fields that describe the stack.
import { data } from "../logic/data.js";
import { UNKNOWN } from "../logic/selection.js";
import { card, form, h, heading, radioGroup } from "./elements.js";

export function questionScreen(app, facts) {
  const problem = data.facts.problem.choices[app.answers.problem];
  return h("div.question",
    problem && h("p.eyebrow", problem.label),
    facts[0].kind === "stack" ? stackForm(app, facts) : choiceList(app, facts[0]));
}

function choiceList(app, { id, question, help, choices }) {
  const last = id === "problem" ? { other: data.facts.problem.choices.other } : { [UNKNOWN]: { label: data.strings.labels.unknown } };
  const choice = ([value, { label, example }]) =>
    card(label, example, () => app.answer({ [id]: value }), { name: id, value, "aria-current": String(app.answers[id] === value) });
  return [heading(question), help && h("p.soft", help), h("div.choices", Object.entries({ ...choices, ...last }).map(choice))];
}

function stackForm(app, facts) {
  const group = ({ id, question, choices }) => {
    const labels = Object.entries(choices).map(([value, { label }]) => [value, label]);
    return radioGroup(id, question, [...labels, [UNKNOWN, data.strings.labels.unknown]], app.answers[id] ?? app.facts[id]);
  };
  return [
    heading("What is your stack?"),
    form((values) => app.answer(values), h("div.stack", facts.map(group)), h("button.primary", "Continue")),
  ];
}
