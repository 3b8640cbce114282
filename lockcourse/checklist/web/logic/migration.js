// A port of migration/vocabulary.py and migration/translation.py.
import { REJECTED, UNKNOWN, data, isObject, own, pick } from "./data.js";
import { classes } from "./numbers.js";
import { candidates, completed } from "./selection.js";

export const isCurrent = (key) => key === REJECTED || Object.hasOwn(data.answerable, key);
export const listEntries = (key) => (key === REJECTED ? Object.keys(data.patterns) : own(data.vocabulary.lists, key));

export function isValid(key, value) {
  const { choices, lists, numbers, confidence } = data.vocabulary;
  if (own(data.answerable, key)) return [...Object.keys(data.answerable[key].choices), UNKNOWN].includes(value);
  if (own(choices, key)) return choices[key].includes(value);
  if (listEntries(key)) return Array.isArray(value) && value.every((one) => listEntries(key).includes(one));
  if (key === "confidence" && isObject(value)) {
    const known = { ...data.facts, ...choices, ...lists, ...numbers };
    return Object.entries(value).every(([name, level]) => own(known, name) && confidence.includes(level));
  }
  if (!own(numbers, key) || typeof value !== "number") return false;
  const { allow_zero: allowZero, highest, unit } = numbers[key];
  return (allowZero ? value >= 0 : value > 0) && value <= highest && (unit !== "" || Number.isInteger(value));
}

// Separates the usable answers from those that are only kept.
export function checkAnswers(given) {
  const typed = pick(given, isValid);
  const contradicted = data.vocabulary.ordered.filter(([low, high]) => typed[low] > typed[high]);
  const valid = pick(typed, (key) => !contradicted.some(([, high]) => high === key));
  return { valid, unused: pick(given, (key) => !Object.hasOwn(valid, key)) };
}

export const usableAnswers = (given) => migrate(checkAnswers(given).valid);

export function migrate(valid) {
  const old = pick(valid, (key) => !isCurrent(key));
  const answers = { ...translate({ ...old, ...classes(old) }), ...pick(valid, isCurrent) };
  const unhelpful = candidates("main", completed(answers), {}).filter((use) => old.would_not_help?.includes(use.variant));
  const rejected = new Set([
    ...(answers[REJECTED] ?? []),
    ...(old.denied ?? []).flatMap((condition) => data.translation.rejects[condition] ?? []),
    ...unhelpful.map((use) => use.pattern),
  ]);
  if (rejected.size) answers[REJECTED] = [...rejected].sort();
  return answers;
}

function translate(old) {
  const answers = {};
  const matches = ([key, values]) => [old[key]].flat().some((one) => values.includes(one));
  for (const step of data.translation.steps) {
    if (!Object.entries(step.when ?? {}).every(matches)) continue;
    if (step.set) Object.assign(answers, step.set);
    else if (step.values[old[step.from]]) answers[step.to] = step.values[old[step.from]];
  }
  return answers;
}
