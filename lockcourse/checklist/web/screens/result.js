// The result. Its overview fits one screen, and the details follow.
import { data } from "../logic/data.js";
import { denial } from "../logic/recommendation.js";
import { changedAdvice } from "../logic/records.js";
import { resultView } from "../logic/view.js";
import { fold, h, heading, linkButton, prose, topic } from "./elements.js";
import { keyCode, patternDetails } from "./pattern.js";
import { answersSection, recordSection } from "./record.js";

const VISIBLE_QUESTIONS = 2;

export function resultScreen(app) {
  const view = resultView(app.valid);
  const changed = changedAdvice(view.result, app.state.history) || acceptedEarlier(app.valid, view);
  return [
    h("div.overview",
      headline(view),
      changed && h("p.notice", changed),
      view.warnings.map((text) => h("p.notice", h("b", `${data.strings.labels.warning}: `), text)),
      view.refusal ? openQuestions(app, view) : overview(app, view)),
    view.parts.map((part, index) => patternDetails(app, part, index > 0)),
    answersSection(app),
    recordSection(app),
  ];
}

function headline(view) {
  let [status, label] = ["recommended", "Recommended pattern"];
  if (view.warnings.length) [status, label] = ["provisional", "Partial solution"];
  if (view.open_questions.length) [status, label] = ["provisional", data.strings.provisional];
  if (view.refusal) [status, label] = ["refused", ""];
  return h(`div.headline.${status}`,
    label && h("p.eyebrow", label),
    heading(view.title),
    h("p", prose(view.refusal || view.parts[0].summary)));
}

function overview(app, view) {
  const [main, ...companions] = view.parts;
  const assumption = ({ fact, text }) =>
    [`${text} `, linkButton("Not true", () => app.answer(denial(app.answers, fact)), { "aria-label": `Not true: ${text}` })];
  const other = view.runner_up;
  return h("div.columns.wide-first",
    h("div",
      topic("why", [main.why]),
      topic("steps", view.steps),
      keyCode(app, main),
      topic("companion", companions.map((part) => [h("b", `${part.name}. `), prose(part.summary)]))),
    h("div",
      openQuestions(app, view),
      topic("loser", [main.loser]),
      topic("limits", view.limits),
      topic("notes", view.notes),
      topic("assumptions", view.assumptions.map(assumption)),
      other && topic("runner_up", [[`${other.text} `, linkButton("That is my case", () => app.answer({ [other.fact]: other.value }))]])));
}

function openQuestions(app, view) {
  const buttons = view.open_questions.map(({ fact, text }) => linkButton(text, () => app.go({ ask: fact })));
  const rest = buttons.splice(VISIBLE_QUESTIONS);
  return buttons.length > 0 && h("div.notice",
    topic("open_questions", buttons),
    rest.length > 0 && fold(`${rest.length} more`, h("ul", rest.map((button) => h("li", button)))));
}

// A model 3 link stores no result, but it names the design that its author accepted.
function acceptedEarlier({ would_help: accepted = [] }, { result, title }) {
  if (!accepted.length || accepted.includes(`${result.design.slice(0, 3)} ${result.mode}`.trim())) return "";
  const old = `${data.strings.designs[accepted.at(-1).slice(0, 3)].name} [${accepted.at(-1)}]`;
  return `The advice has changed. These answers previously led to ${old}. The result is now: ${title}.`;
}
