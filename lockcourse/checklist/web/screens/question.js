// One question, or the fields that describe the stack.
import { UNKNOWN, data, own } from "../logic/data.js";
import { card, form, h, heading, prose, radioGroup } from "./elements.js";
import { neighboursView, situationBanner, viewAfter } from "./situation.js";

export function questionScreen(app, facts) {
  return h("div.question",
    situationBanner(app, facts[0]),
    facts[0].kind === "stack" ? stackForm(app, facts) : choiceList(app, facts[0]));
}

function choiceList(app, { id, question, help, choices }) {
  const unknown = { [UNKNOWN]: { label: data.strings.labels.unknown } };
  const last = { family: {}, problem: { other: data.facts.problem.choices.other } }[id] ?? unknown;
  const choose = (value) => app.answer({ [id]: value }, { view: id === "problem" ? viewAfter(value) : "" });
  const choice = ([value, { label, example }]) =>
    card(label, example, () => choose(value), { name: id, value, "aria-current": String(app.answers[id] === value) });
  return [
    heading(prose(question)),
    help && h("p.soft", prose(help)),
    h("div.choices", Object.entries({ ...choices, ...last }).map(choice), wayOut(app, id)),
  ];
}

// Only a recipe's first question has one.
function wayOut(app, fact) {
  const recipe = Object.values(data.recipes).find(({ questions }) => questions[0]?.fact.id === fact);
  return recipe && card(data.strings.labels.none, "", () => app.go({ view: neighboursView(recipe) }), { name: "neighbours" });
}

function stackForm(app, facts) {
  const group = ({ id, question, choices }) => {
    const labels = Object.entries(choices).map(([value, { label }]) => [value, label]);
    return radioGroup(id, question, [...labels, [UNKNOWN, data.strings.labels.unknown]], app.withStack[id] ?? app.facts[id]);
  };
  return [
    heading("What is your stack?"),
    h("p.soft", "This browser remembers your answer. You can change it above any result."),
    form((values) => app.chooseStack(values), h("div.stack", facts.map(group)), h("button.primary", "Continue")),
    facts.map(({ help }) => help && h("p.soft.actions", help)),
  ];
}

// Shows the stack for which a result or a pattern is written, and changes it.
export function stackSwitches(app) {
  const given = own(data.content, app.state.view) ? app.withStack : app.answers;
  const select = ({ id, question, choices }) => {
    const change = ({ target }) => app.chooseStack({ [id]: target.value }, { view: app.state.view || "result" }, id);
    // "I don't know" counts as the cautious choice, but the user has not said that.
    const isUnknown = given[id] === UNKNOWN;
    const unknown = isUnknown && { [UNKNOWN]: { label: `${question.split(" ")[0]}: unknown` } };
    const option = ([value, { label }]) => h("option", { value, selected: value === (isUnknown ? UNKNOWN : app.facts[id]) }, label);
    return h("select", { name: id, "aria-label": question, change }, Object.entries({ ...choices, ...unknown }).map(option));
  };
  const facts = Object.values(data.facts).filter((fact) => fact.kind === "stack");
  return h("div.switches", { role: "group", "aria-label": "Your stack" }, h("span.soft", "Your stack"), facts.map(select));
}
