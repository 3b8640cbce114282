// The record for a pull request, and the answers behind it.
import { data, isEmpty, pick } from "../logic/data.js";
import { toFragment } from "../logic/links.js";
import { pullRequest } from "../logic/markdown.js";
import { checkAnswers, isCurrent } from "../logic/migration.js";
import { changedAdvice, writeRecord } from "../logic/records.js";
import { REJECTED } from "../logic/selection.js";
import { resultView } from "../logic/view.js";
import { codeBlock } from "./code.js";
import { fold, h, linkButton } from "./elements.js";

function jobMarkdown(app) {
  const operation = ({ answers, typed, history = [] }) => {
    const { valid } = checkAnswers(answers);
    const view = resultView(valid);
    return pullRequest(view, typed, `${app.address}#${toFragment({ answers: valid })}`, changedAdvice(view.result, history));
  };
  return [app.state, ...app.state.others].filter(({ answers }) => !isEmpty(answers)).map(operation).join("\n");
}

function downloadButton(name, content) {
  const click = () => {
    const href = URL.createObjectURL(new Blob([content()]));
    h("a", { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  };
  return h("button", { click }, `Download ${name}`);
}

export function recordSection(app) {
  const markdown = h("span", jobMarkdown(app));
  const input = ({ target }) => {
    app.amend({ typed: { ...app.state.typed, name: target.value } });
    markdown.textContent = jobMarkdown(app);
  };
  return [
    h("h2.section.record", { tabindex: -1 }, "Record for your pull request"),
    h("label.field", "Name of the operation (optional)", h("input", { type: "text", value: app.state.typed.name ?? "", input })),
    h("div.wrapped", codeBlock("Markdown", markdown)),
    h("div.actions",
      downloadButton("decision.md", () => jobMarkdown(app)),
      downloadButton("decision.json", () => `${JSON.stringify(writeRecord(app.state), null, 1)}\n`),
      app.state.others.length + 1 < data.limits.operations &&
        linkButton("Add another operation of this job", () => app.addOperation())),
  ];
}

export function answersSection(app) {
  const answered = Object.values(data.facts).filter(({ id }) => id in app.answers && id !== "family");
  const row = ({ id, question, choices }) =>
    h("li", h("span.soft", id === "problem" ? data.strings.labels.problem : question),
      linkButton(choices[app.answers[id]]?.label ?? data.strings.labels.unknown, () => app.go({ ask: id })));
  const rejected = app.answers[REJECTED]?.map((id) => data.patterns[id].name).join(", ");
  const restore = app.valid[REJECTED]?.length > 0 && linkButton("Undo", () => app.answer({ [REJECTED]: [] }));
  const original = pick(app.valid, (key) => !isCurrent(key));
  return [
    h("h2.section.answers", { tabindex: -1 }, "Your answers"),
    h("ul.answer-list", answered.map(row)),
    rejected && h("p", `Ruled out: ${rejected}. `, restore),
    !isEmpty(original) && fold("Original answers from an earlier version", codeBlock("JSON", JSON.stringify(original, null, 1))),
  ];
}
