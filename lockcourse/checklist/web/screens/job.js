// The other operations of a job: the offer to add a second rule, and the fixes that have been found so far.
import { caseOf } from "../logic/case.js";
import { RECIPE, data, isStack } from "../logic/data.js";
import { checkAnswers, migrate } from "../logic/migration.js";
import { nestingWarnings, replacement } from "../logic/rules.js";
import { resultView } from "../logic/view.js";
import { card, h, linkButton, namedFold, optionList, prose } from "./elements.js";
import { leadSection } from "./lead.js";

const viewOf = ({ answers }) => resultView(checkAnswers(answers).valid);
const recipeOf = ({ answers }) => caseOf(migrate(checkAnswers(answers).valid)).recipe;

export const problemOf = (operation) => viewOf(operation).problem;

// Whether an operation has any answer besides the stack and "None of these".
export function isStarted(operation) {
  const describesIt = (key) => key !== RECIPE && !isStack(key);
  return Boolean(recipeOf(operation)) || Object.keys(operation.answers).some(describesIt);
}

export const operationName = (operation) => operation.typed.name || (isStarted(operation) ? viewOf(operation).title : "another operation");

// A sentence that names the fix to use instead of this operation's, or "".
export const replacementOf = (app, operation) => replacement(viewOf(operation), [app.state, ...app.state.others].filter(isStarted).map(viewOf));

export function replacementNotice(app, operation) {
  const text = app.state.others.length > 0 && replacementOf(app, operation);
  return text && h("p.notice", prose(text));
}

export function secondRule(app, related) {
  const added = app.state.others.filter(isStarted).map(viewOf).flatMap((view) => (view.case ? [view.case.recipe, ...view.case.replaces] : []));
  const offer = ({ recipe, text }) => card(text, "", () => app.addOperation({ [RECIPE]: recipe }));
  return app.canAddOperation && namedFold("second-rule", data.strings.labels.related, false,
    h("p.soft", "Each fix enforces only its own invariant. Add anything else that can go wrong, and you get the fixes together."),
    optionList(
      related.filter(({ recipe }) => !added.includes(recipe)).map(offer),
      card("Add another situation…", "", () => app.addOperation())));
}

export function otherFixes(app) {
  const others = app.state.others.filter(isStarted);
  return others.length > 0 && [
    h("h2.section", "The other rules of this operation"),
    nestingWarnings([...others, app.state].map(viewOf)).map((text) => h("p.notice", prose(text))),
    h("p.soft", data.strings.combined),
    others.map((other) => otherFix(app, other)),
  ];
}

function otherFix(app, operation) {
  const view = viewOf(operation);
  return h("div.other-fix",
    h(view.open_questions.length || view.warnings.length ? "div.headline.provisional" : "div.headline",
      view.open_questions.length > 0 && h("p.eyebrow", "Provisional: its full result has open questions."),
      h("h2", operation.typed.name && `${operation.typed.name}: `, prose(view.lead.title)),
      h("p", prose(`${view.problem} `), linkButton("Show its full result", () => app.switchTo(operation)))),
    replacementNotice(app, operation) || leadSection(app, view));
}
