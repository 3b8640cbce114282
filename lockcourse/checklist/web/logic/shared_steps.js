// A port of view/shared_steps.py.
import { holds } from "./case.js";
import { data } from "./data.js";
import { isFolded, listings } from "./lead.js";

export const listingCode = (part) => ({ code: part.code_id, source: part.code.source + part.code.classes, variant: part.variant });

function resultCode({ diff, snippet }, view) {
  if (diff) return [{ code: `pull_requests/${diff.change.id}`, source: diff.change.diff }];
  const snippets = snippet ? [{ code: "snippet", source: snippet.source }] : [];
  const shown = [...snippets, ...listings(view).map(listingCode)];
  return shown.length ? shown : [{ code: "none", source: "" }];
}

export function sharedSteps(facts, shown) {
  const values = { ...facts, framework: facts.stack_framework, database: facts.stack_database, variant: "" };
  const appliesTo = (step, one) => holds(step.when, { ...values, ...one }) && new RegExp(step.matches).test(one.source);
  const applies = (step) => !step.except_in.includes(facts.recipe) && shown.some((one) => appliesTo(step, one));
  const withFurtherSteps = (step) => [step, ...step.also.map((text) => ({ ...step, text, folded_by: "", files: [] }))];
  return data.shared_steps.map((steps) => steps.find(applies)).filter(Boolean).flatMap(withFurtherSteps);
}

export function addSharedSteps(facts, shown, view) {
  const steps = sharedSteps(facts, resultCode(shown, view));
  view.files = steps.flatMap((step) => step.files);
  for (const step of steps) {
    if (step.in_caption) {
      view.lead.caption = `${view.lead.caption} ${step.text}`.trim();
      continue;
    }
    view.steps = [...view.steps, step.text];
    if (!step.details_only && !isFolded(step, view.lead.code)) view.lead.steps = [...view.lead.steps, step.text];
  }
}
