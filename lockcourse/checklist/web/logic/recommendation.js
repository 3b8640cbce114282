// A port of model/recommendation.py.
import { data, pick } from "./data.js";
import { REJECTED, UNKNOWN, candidates, completed, established, possible, undecided } from "./selection.js";

export function recommend(answers) {
  const facts = completed(answers);
  const known = pick(established(answers), (key) => answers[key] !== UNKNOWN);
  const open = new Set(undecided(known, answers));
  const common = { facts, openQuestions: Object.keys(data.facts).filter((key) => open.has(key)) };
  const [use] = candidates("main", facts, answers);
  if (!use) {
    const refusal = data.refusals.find((one) => possible(one.when, facts));
    const nothing = { pattern: null, loser: null, companions: [], unmetNeeds: [], preconditions: [], runnerUp: null };
    return { ...common, ...nothing, variant: refusal.variant, refusal };
  }
  const needs = Object.keys(pick(data.patterns[use.pattern].needs, (_, condition) => possible(condition, facts)));
  const companions = needs.flatMap((need) => candidates(need, facts, answers).slice(0, 1));
  return {
    ...common,
    pattern: use.pattern,
    variant: use.variant,
    loser: use.loser === "configurable" ? data.losers.find((one) => possible(one.when, facts)).action : use.loser,
    companions: companions.map((companion) => companion.pattern),
    unmetNeeds: needs.filter((need) => !candidates(need, facts, answers).length),
    preconditions: preconditions([use, ...companions], facts, answers),
    runnerUp: runnerUp(use, facts, answers),
  };
}

// The answers that change when the user denies a precondition.
export function denial(answers, fact) {
  const result = recommend(answers);
  const others = Object.keys(data.facts[fact].choices).filter((value) => value !== result.facts[fact]);
  if (others.length === 1) return { [fact]: others[0] };
  const { pattern } = result.preconditions.find((one) => one.fact === fact);
  return { [REJECTED]: [...(answers[REJECTED] ?? []), pattern] };
}

function preconditions(uses, values, answers) {
  return Object.entries(data.facts).flatMap(([key, fact]) => {
    const use = uses.find((one) => key in one.when);
    if (!use || fact.kind === "stack") return [];
    const sentence = `${fact.choices[values[key]].label}.`;
    return [{ pattern: use.pattern, fact: key, sentence, assumed: answers[key] !== values[key] }];
  });
}

function runnerUp(use, values, answers) {
  const rank = (fact) => 2 * (fact.kind !== "question" || fact.id === "writes") + !(fact.id in use.when);
  const facts = Object.values(data.facts).filter((fact) => fact.id !== "problem").reverse();
  const rivals = candidates("main", { problem: values.problem }, answers);
  for (const fact of facts.sort((a, b) => rank(a) - rank(b))) {
    for (const [value, choice] of Object.entries(fact.choices)) {
      const changed = { ...values, [fact.id]: value };
      const { pattern } = rivals.find((rival) => possible(rival.when, changed)) ?? use;
      if (pattern !== use.pattern) return { pattern, fact: fact.id, value, sentence: `${choice.label}.` };
    }
  }
  return null;
}
