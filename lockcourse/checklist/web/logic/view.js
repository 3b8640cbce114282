// A port of view/result.py. Python has already rendered the code for every stack.
import { forStack, holds } from "./case.js";
import { UNKNOWN, data, fill } from "./data.js";
import { asPullRequest, keyLines, lead, usesDatabase } from "./lead.js";
import { migrate } from "./migration.js";
import { ttlMs } from "./numbers.js";
import { recommend } from "./recommendation.js";
import { nextQuestions, possible } from "./selection.js";

const REDIS_LOCK_DESIGN = "D09";

function recordFields({ variant, refusal, pattern, code, companions, loser, unmetNeeds }) {
  const [designId, mode = ""] = variant.split(" ");
  const design = data.strings.designs[designId].id;
  const fields = { design, mode, rule: refusal?.id ?? pattern, pattern, companions, loser, blockers: unmetNeeds, to_build: [] };
  return code in data.variants ? { ...fields, code } : fields;
}

export function resultView(answers) {
  const result = recommend(migrate(answers));
  const ttl = result.variant === REDIS_LOCK_DESIGN ? ttlMs(answers) : null;
  const facts = { ...result.facts, loser: result.loser, recipe: result.fix && result.userCase.recipe.id };
  const parts = [];
  for (const codeId of [result.code, ...result.companions].filter(Boolean)) {
    parts.push(patternView(codeId, facts, parts, parts.length ? null : ttl, result.fix));
  }
  const other = result.runnerUp;
  const view = {
    result: recordFields(result),
    title: parts.map((part) => part.name).join(" + ") || (result.fix?.title ?? data.strings.no_recommendation),
    problem: result.userCase.recipe?.symptom ?? `${data.facts.problem.choices[result.facts.problem].label}.`,
    case: caseView(result),
    refusal: result.refusal?.reason ?? "",
    parts,
    warnings: result.unmetNeeds.map((need) => data.strings.unmet_needs[need]),
    steps: allSteps(result, parts),
    limits: remainingLimits(result),
    notes: parts[0]?.notes ?? [],
    assumptions: result.preconditions
      .filter((one) => one.assumed && !result.openQuestions.includes(one.fact))
      .map((one) => ({ fact: one.fact, text: one.sentence })),
    runner_up: other && { ...other, text: fill(data.strings.runner_up, { ...data.patterns[other.pattern], ...other }) },
    open_questions: questionsToShow(result, migrate(answers))
      .map((fact) => ({ fact, text: data.strings.stack_questions[fact] ?? data.answerable[fact].question })),
    pull_request: null,
  };
  view.lead = lead(result, view);
  requireSafeLaravelLocks(view, result.facts);
  return { ...withPhpNames(view, parts), ...asPullRequest(result) };
}

function allSteps({ fix, facts }, parts) {
  if (!parts.length) return forStack(fix ? [...fix.steps, ...fix.more_steps] : [], facts);
  return [...parts[0].steps, ...data.strings.steps.filter((one) => possible(one.when, facts)).map((one) => one.text)];
}

function requireSafeLaravelLocks({ lead: firstScreen, steps, parts }, facts) {
  if (facts.stack_framework !== "laravel" || facts.stack_redis === "no") return;
  const { uses, text } = data.strings.laravel_locks;
  const first = JSON.stringify([firstScreen, parts.map((part) => part.code.source)]);
  const rest = JSON.stringify([steps, parts.map((part) => part.equivalent)]);
  if (new RegExp(uses).test(first)) firstScreen.steps.push(text);
  if (new RegExp(uses).test(first + rest)) steps.push(text);
}

function withPhpNames(view, parts) {
  const source = parts.map((part) => part.code.source).join("");
  const rename = (pythonName) => {
    const name = pythonName.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
    return source.includes(`function ${name}(`) ? name : pythonName;
  };
  return JSON.parse(JSON.stringify(view).replace(/(?<=`)\w+(?=\()/g, rename));
}

function caseView({ userCase: { recipe }, fix }) {
  return recipe && {
    recipe: recipe.id,
    invariant: fix?.invariant ?? "",
    unit: fix?.adapt ?? "",
    adapt: fix?.adapt ?? "",
    tempting: fix?.tempting ?? "",
    replaces: fix?.replaces ?? [],
    related: recipe.related.filter((key) => !fix?.replaces.includes(key)).map((key) => ({ recipe: key, text: data.recipes[key].symptom })),
  };
}

function questionsToShow(result, answers) {
  const unknown = result.openQuestions.filter((key) => answers[key] === UNKNOWN);
  return unknown.length && !nextQuestions(answers).length ? unknown : result.openQuestions;
}

function remainingLimits({ code, companions, unmetNeeds, unaskedNeeds, facts, fix }) {
  const notCovered = fix?.not_covered ?? [];
  if (!code) return notCovered;
  const text = data.content[code];
  const unresolved = Object.entries(text.limits_if_unmet)
    .filter(([need]) => unmetNeeds.includes(need) || !possible(data.patterns_and_variants[code].needs[need], facts))
    .map(([, limit]) => limit);
  const unasked = unaskedNeeds.filter((need) => !(need in text.limits_if_unmet)).map((need) => data.strings.unasked_needs[need]);
  const added = companions.flatMap((key) => data.content[key].limits);
  return [...notCovered, ...unresolved, ...unasked, ...(fix?.limits ?? text.limits), ...added];
}

function usage({ source }, listing, database, contract, facts) {
  const sentences = [];
  const later = [];
  if (database && database !== facts.stack_database && usesDatabase(source)) {
    sentences.push(fill(data.strings.other_database, { database: data.facts.stack_database.choices[database].label }));
  }
  for (const one of data.strings.caveats) {
    const applies = one.listings.includes(listing) && source.includes(one.source);
    if (applies && contract !== one.unless_contract) (one.details_only ? later : sentences).push(one.text);
  }
  const stated = facts.stack_database === "none" ? "" : (data.strings.contract_captions[contract] ?? "");
  const excerpt = facts.stack_framework === "other" ? "" : data.strings.excerpt;
  return { caveat: [...sentences, ...later].join(" "), caption: [...sentences, stated, excerpt].filter(Boolean).join(" ") };
}

function equivalent(text, database) {
  const ignored = database === "sqlite" && data.strings.row_lock_apis.some((api) => text.includes(api));
  return ignored ? data.strings.no_row_locks : text;
}

export function patternView(pattern, facts, earlierParts = [], ttl = null, fix = null) {
  const text = data.content[pattern];
  const framework = facts.stack_framework;
  const language = data.strings.languages[framework];
  const listing = framework in data.frameworks ? framework : language;
  let database = text.databases.length ? facts.stack_database : "";
  if (database && !text.databases.includes(database)) [database] = text.databases;
  const values = { ...facts, database: facts.stack_database, framework };
  const applies = ({ when }) => holds(when, values);
  const loser = text.losers.find(applies);
  const rendering = text.renderings[`${listing}/${database}/${loser.variant}`];
  const steps = text.steps.filter(applies);
  const ownFix = earlierParts.length ? null : fix;
  const hints = { ...text.equivalents, ...ownFix?.hint };
  const contract = ownFix?.transaction || text.transaction;
  const part = {
    pattern: pattern.split("/")[0],
    code_id: pattern,
    name: data.patterns_and_variants[pattern].name,
    summary: earlierParts.length ? text.companion : text.summary,
    steps: steps.map((step) => step.text),
    why: text.why,
    language,
    database,
    variant: loser.variant,
    code: withTtl(codeAfter(rendering, earlierParts), ttl),
    ...usage(expanded(rendering.code), listing, database, contract, facts),
    transaction: data.transaction_contracts[contract],
    loser: loser.text,
    guarantees: text.guarantees,
    limits: [...Object.values(text.limits_if_unmet), ...text.limits],
    notes: text.notes.filter(applies).map((note) => note.text).slice(0, data.max_notes),
    equivalent: equivalent(hints[framework] ?? "", database),
    test: text.test,
    command: rendering.command,
    verify: rendering.command || !text.verify.options.length ? text.verify.text : text.test,
    metrics: text.metrics,
    chapter: text.chapter,
  };
  part.key_lines = keyLines(part, framework);
  if (fix && earlierParts.length) {
    part.summary = fix.companions[pattern] ?? text.companion;
  } else if (fix) {
    Object.assign(part, replacedTexts(fix, facts));
    part.steps.push(...steps.filter(({ when }) => "framework" in when || "database" in when).map((step) => step.text));
  }
  return withPhpNames(part, [part]);
}

function replacedTexts(fix, facts) {
  const texts = { summary: forStack(fix.summary, facts)[0], loser: fix.loser, steps: forStack([...fix.steps, ...fix.more_steps], facts) };
  if (fix.limits) texts.limits = fix.limits;
  if (fix.notes) texts.notes = forStack(fix.notes, facts);
  return fix.verify ? { ...texts, test: fix.verify, verify: fix.verify, command: "" } : texts;
}

function codeAfter({ code, without }, earlierParts) {
  const repeated = code.includes.filter((name) => earlierParts.some((part) => part.code.includes.includes(name)));
  return expanded({ ...code, ...without[repeated.join()] });
}

// data.py stores each text as the numbers of its paragraphs.
function expanded(code) {
  const text = (name) => [name, code[name].map((number) => data.code_blocks[number]).join("\n\n")];
  return { ...code, ...Object.fromEntries(["source", "excerpt", "schema", "migration", "commands"].map(text)) };
}

function withTtl(code, ttl) {
  if (!ttl || !("TTL_SECONDS" in code.constants)) return code;
  const seconds = Math.ceil(ttl / 1000);
  const set = (source) => source.replace(/(?<=^(const )?TTL_SECONDS = )[\d_.]+/gm, seconds);
  const constants = { ...code.constants, TTL_SECONDS: seconds };
  return { ...code, source: set(code.source), excerpt: set(code.excerpt), constants };
}
