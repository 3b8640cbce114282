// Converts between the page's state and the fragment of its address.
import { data, isEmpty, isObject, own, pick } from "./data.js";
import { checkCount, checkDepth } from "./limits.js";
import { checkAnswers, isValid, listEntries } from "./migration.js";

// `others` are the job's other operations. `view` names a screen or pattern, and `ask` a reopened question.
// `rejected` are the recipes that the reader has refused, which no link or record includes.
export const emptyState = () => ({ answers: {}, typed: {}, history: [], others: [], view: "", ask: "", review: {}, description: "", rejected: [] });

const linkValue = (value) => String(isObject(value) ? Object.entries(value).map((pair) => pair.join(":")) : value);
const splitList = (text) => text.split(",").filter(Boolean);
const splitPairs = (text) => Object.fromEntries(splitList(text).map((pair) => pair.split(":")));

// A record links to the page only if other people can open that link.
export function publishedAddress({ protocol, host, origin, pathname }) {
  const isPublished = /^https?:$/.test(protocol) && !/^(localhost|127\.|\[::1\])/.test(host);
  return isPublished ? origin + pathname : undefined;
}

export function toFragment(state) {
  const { answers, typed, history, others, view, ask, review } = { ...emptyState(), ...state };
  const { valid, unused } = checkAnswers(answers);
  const present = (values) => Object.entries(pick(values, (_, value) => !isEmpty(value)));
  return new URLSearchParams([
    ...Object.entries(valid).map(([key, value]) => [key, linkValue(value)]),
    ...present({ ...typed, view, ask, review: linkValue(review) }),
    ...present({ unused, history }).map(([key, value]) => [key, JSON.stringify(value)]),
    ...others.map((other) => ["also", toFragment(other)]),
  ]).toString();
}

// Throws an error whose message is meant for the user.
export function fromFragment(fragment) {
  const parameters = new URLSearchParams(fragment);
  const others = parameters.getAll("also");
  checkCount([fragment, ...others], "operations");
  parameters.delete("also");
  return { ...readOperation(parameters), others: others.map((other) => readOperation(new URLSearchParams(other))) };
}

function readOperation(parameters) {
  if (parameters.has("also")) throw new Error("It has an operation inside another operation");
  const state = emptyState();
  const answers = [];
  for (const [key, text] of parameters) {
    const json = key === "history" || key === "unused" ? parseOrNull(text) : null;
    checkDepth(json);
    if (data.record.typed.includes(key)) state.typed[key] = text;
    else if (key === "view" || key === "ask") state[key] = text;
    else if (key === "review") state.review = splitPairs(text);
    else if (key === "history" && Array.isArray(json) && json.every(isObject)) state.history = json;
    else if (key === "unused" && isObject(json)) Object.entries(json).forEach((entry) => answers.push(entry));
    else answers.push([key, parseAnswer(key, text)]);
    checkCount(answers, "answers");
  }
  return { ...state, answers: Object.fromEntries(answers) };
}

function parseAnswer(key, text) {
  let value = text;
  if (listEntries(key)) value = splitList(text);
  if (key === "confidence") value = splitPairs(text);
  if (own(data.vocabulary.numbers, key) && text.trim()) value = Number(text);
  return isValid(key, value) ? value : text;
}

function parseOrNull(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
