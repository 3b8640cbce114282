// A port of view/rules.py.
import { data, fill } from "./data.js";

const replaces = (view, other) => Boolean(other.case && view.case?.replaces.includes(other.case.recipe));

export function replacement(view, views) {
  const wins = (other) => replaces(other, view) && (!replaces(view, other) || other.case.recipe < view.case.recipe);
  const winner = views.find(wins);
  return winner ? fill(data.strings.replaced, { title: winner.lead.title }) : "";
}

const showsListing = (view) => view.parts.length > 0 && !view.pull_request && !view.lead.is_snippet;
const declares = (view, contract) => showsListing(view) && view.parts[0].transaction === data.transaction_contracts[contract];
const mustRunOutside = (view) => (showsListing(view) ? declares(view, "refuses") || declares(view, "outside") : codeMatches(view, "guard"));
const hasTransaction = (view) => declares(view, "requires") || codeMatches(view, "opens");

function codeMatches(view, expression) {
  const code = showsListing(view) ? view.parts[0].code.excerpt : view.lead.code.map((block) => block.copy).join("");
  return new RegExp(data.strings.nesting[expression]).test(code);
}

function nestingWarning(first, second) {
  const refused = [[first, second], [second, first]]
    .filter(([inner, outer]) => mustRunOutside(inner) && hasTransaction(outer))
    .map(([inner, outer]) => ({ inner: inner.lead.title, outer: outer.lead.title }));
  return refused.length > 0 && fill(data.strings.nesting[refused.length === 2 ? "neither_way" : "one_way"], refused[0]);
}

export function nestingWarnings(views) {
  const kept = views.filter((view) => !replacement(view, views));
  return kept.flatMap((first, index) => kept.slice(index + 1).map((second) => nestingWarning(first, second))).filter(Boolean);
}
