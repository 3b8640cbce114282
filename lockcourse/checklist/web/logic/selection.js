// A port of model/selection.py and model/interview.py.
import { data } from "./data.js";

export const UNKNOWN = "unknown";
export const REJECTED = "rejected_patterns";

export function established(answers) {
  const values = {};
  for (const [key, fact] of Object.entries(data.facts)) {
    if (key in answers) values[key] = answers[key] === UNKNOWN ? fact.cautious : answers[key];
    else if (fact.kind === "assumption") values[key] = fact.typical;
  }
  return values;
}

export function completed(answers) {
  const values = Object.fromEntries(Object.values(data.facts).map((fact) => [fact.id, fact.typical]));
  if (answers.family in data.families) values.problem = data.families[answers.family][0];
  return { ...values, ...established(answers) };
}

export function possible(condition, values) {
  return Object.entries(condition).every(([key, allowed]) => !(key in values) || allowed.includes(values[key]));
}

export const missing = (condition, values) => Object.keys(condition).filter((key) => !(key in values));

export function candidates(role, values, answers) {
  return data.uses[role].filter((use) => !answers[REJECTED]?.includes(use.pattern) && possible(use.when, values));
}

export function* undecided(values, answers, role = "main") {
  for (const use of candidates(role, values, answers)) {
    const unanswered = missing(use.when, values);
    yield* unanswered;
    if (role === "main") {
      for (const [need, condition] of Object.entries(data.patterns[use.pattern].needs)) {
        if (!possible(condition, values)) continue;
        yield* missing(condition, values);
        yield* undecided(values, answers, need);
      }
      for (const loser of data.losers) {
        if (use.loser === "configurable" && possible(loser.when, values)) yield* missing(loser.when, values);
      }
    }
    if (!unanswered.length) return;
  }
}

export function nextQuestions(answers) {
  const values = established(answers);
  if (!("problem" in values)) {
    if (!("family" in values)) return [data.facts.family];
    const { problem } = data.facts;
    const choices = data.families[values.family].map((key) => [key, problem.choices[key]]);
    return [{ ...problem, choices: Object.fromEntries(choices) }];
  }
  if (!candidates("main", values, answers).length) return [];
  const [key] = undecided(values, answers);
  if (key && data.facts[key].kind !== "stack") return [data.facts[key]];
  return Object.values(data.facts).filter((fact) => fact.kind === "stack" && !(fact.id in values));
}
