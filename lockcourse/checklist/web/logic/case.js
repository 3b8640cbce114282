// A port of model/case.py. A case also lists the questions on its path as `asked`, for the screens.
import { RECIPE, UNKNOWN, data, own, pick } from "./data.js";

const NO_CASE = { recipe: null, redirectedFrom: [], stated: {}, assumed: {}, asked: [], unanswered: [], unknown: [], fixes: [], chosen: {} };

export const caseOf = (answers) => follow(answers[RECIPE], answers, [], []);

export function caseFacts({ assumed, stated }) {
  return { ...Object.fromEntries(Object.entries(assumed).map(([key, values]) => [key, values[0]])), ...stated };
}

export const holds = (condition, values) => Object.entries(condition).every(([key, allowed]) => allowed.includes(values[key]));

export function forStack(texts, facts) {
  const stack = { framework: facts.stack_framework, database: facts.stack_database, redis: facts.stack_redis };
  return [texts].flat().filter((one) => holds(one.when ?? {}, stack)).map((one) => one.text ?? one);
}

function follow(key, answers, visited, askedEarlier, cost = "") {
  const recipe = own(data.recipes, key);
  if (!recipe) return NO_CASE;
  const stated = { ...recipe.states };
  const chosen = {};
  const asked = [...askedEarlier];
  const unanswered = [];
  const unknown = [];
  for (const question of recipe.questions) {
    if (!holds(question.when, chosen)) continue;
    const fact = withoutWayBack(question, visited);
    const hasAlternatives = Object.keys(fact.choices).length > 1;
    if (hasAlternatives) asked.push(fact);
    let value = hasAlternatives ? answers[fact.id] : fact.typical;
    if (!value && !unanswered.length) value = sameCost(question, cost);
    if (value === UNKNOWN) {
      unknown.push(fact);
      value = fact.cautious;
    } else if (!own(fact.choices, value)) {
      unanswered.push(fact);
      value = fact.typical;
    }
    if (own(question.redirects, value)) return follow(question.redirects[value], answers, [...visited, key], asked, cost);
    chosen[fact.id] = value;
    Object.assign(stated, question.implies[value]);
    if (question.implies[value]?.double_run && !unanswered.includes(fact)) cost = unknown.includes(fact) ? UNKNOWN : stated.double_run;
  }
  const assumed = pick(recipe.assumes, (name) => !(name in stated) && !(name in answers));
  const fixes = recipe.fixes.filter((fix) => holds(fix.when, chosen));
  return { recipe, redirectedFrom: visited, stated, assumed, asked, unanswered, unknown, fixes, chosen };
}

function sameCost({ asks_only_cost: asksOnlyCost, implies }, cost) {
  if (!asksOnlyCost) return "";
  return cost === UNKNOWN ? UNKNOWN : Object.keys(implies).find((value) => implies[value].double_run === cost);
}

function withoutWayBack({ fact, redirects }, visited) {
  return { ...fact, choices: pick(fact.choices, (value) => !visited.includes(redirects[value])) };
}
