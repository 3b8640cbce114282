"use strict";
/* Search the bug catalogue by symptom. Cases are ranked by the terms that they share with the
   query, weighted by inverse document frequency. The index is built from the page's own list of
   cases. */
const field = document.getElementById("q"), results = document.getElementById("results");
const synonyms = JSON.parse(document.getElementById("synonyms").textContent).map((group) => group.split(", "));
const STOP_WORDS = new Set(("a after an and any are as at be been before but by can cannot did do does doing done for from had has have he i in is it its my " +
  "no not of on or our she so still that the their then there they this to was we were what when which while who why will with you your " +
  "sometimes randomly php laravel symfony python django").split(" "));
/* Many variants of a bug share its symptoms, so a common bug's score is multiplied by this. */
const COMMON_BONUS = 1.25;
/* A story also tells what goes right, so its sentences count less than a symptom does. */
const STORY_WEIGHT = 0.8;

/* "runs", "running" -> "run" */
const stem = (word) => word.replace(word.length > 4 ? /(ing|ed|es|s|e)$/ : /s$/, "").replace(/([^aeiou])\1$/, "$1");

/* A synonym stands for all words with its stem, except those that another group lists. */
const SYNONYM_PAIRS = synonyms.flatMap((group) => group.map((text) => [text, group[0]]));
const PHRASES = SYNONYM_PAIRS.filter(([text]) => /[^a-z]/.test(text));
const BY_WORD = new Map(SYNONYM_PAIRS);
const BY_STEM = new Map(SYNONYM_PAIRS.map(([text, first]) => [stem(text), first]));

/* Tokenize text: drop stop words, stem, and replace each synonym with the first of its group. */
function words(text) {
  const plain = text.toLowerCase().normalize("NFKD").replace(/[\u0300-\u036f'’]/g, "");
  const normalized = PHRASES.reduce((result, [phrase, first]) => result.replaceAll(phrase, first), plain);
  const all = normalized.split(/[^\p{L}\p{N}]+/u).filter((word) => word && !STOP_WORDS.has(word));
  return all.map((word) => stem(BY_WORD.get(word) ?? BY_STEM.get(stem(word)) ?? word));
}

/* A case's sentences are its title, its cause, its symptoms and its story, which tells the bug in
   ordinary words, except that it calls another worker "B". Its names are the IDs of the case and of
   its bug class. */
const cases = [...document.querySelectorAll("#classes li")].map((item) => {
  const [title, cause, symptoms] = ["a", "p", ".more span"].map((part) => item.querySelector(part).textContent);
  const sentence = (importance) => (text) => ({ terms: new Set(words(text)), importance });
  const sentences = [
    ...[title, cause, ...symptoms.split(" · ")].map(sentence(1)),
    ...item.dataset.story.replace(/\bB\b/g, "another worker").split(". ").map(sentence(STORY_WEIGHT)),
  ];
  const names = [item.dataset.case, item.closest("section").querySelector("h2").id.toLowerCase()];
  return { item, sentences, names, bonus: "common" in item.dataset ? COMMON_BONUS : 1 };
});
const has = (word) => ({ sentences }) => sentences.some(({ terms }) => terms.has(word));
/* The root keeps one rare word, which is often incidental, from outweighing the rest of the query. */
const weight = (word) => Math.sqrt(Math.log(1 + cases.length / (1 + cases.filter(has(word)).length)));

/* Return up to 12 cases that score more than half as much as the best, in descending order. An
   exact name wins, and short sentences beat long ones. `weakMatch` means that even the best case
   covers less than half of the query's weight. */
function search(text) {
  const wanted = [...new Set(words(text))].map((word) => [word, weight(word)]);
  const sum = (matches) => wanted.reduce((total, [word, value]) => total + (matches(word) ? value : 0), 0);
  const sentenceScore = ({ terms, importance }) => importance * sum((word) => terms.has(word)) / (1 + terms.size / 50);
  const relevance = (entry) => (entry.names.includes(text.trim().toLowerCase()) ? 1000 :
    entry.bonus * (Math.max(...entry.sentences.map(sentenceScore)) + sum((word) => has(word)(entry)) / 4));
  const ranked = cases.map((entry) => [relevance(entry), entry]).filter(([score]) => score).sort((a, b) => b[0] - a[0]);
  const best = ranked.filter(([score]) => score * 2 > ranked[0][0]).slice(0, 12).map(([, entry]) => entry);
  return { best, weakMatch: best.length > 0 && ranked[0][0] < 1000 && sum((word) => has(word)(best[0])) * 2 < sum(() => true) };
}

function show() {
  const text = field.value.trim(), { best, weakMatch } = search(text), hasResults = best.length > 0;
  results.replaceChildren(...best.map(({ item }) => item.cloneNode(true)));
  results.hidden = !hasResults;
  document.getElementById("classes").hidden = hasResults;
  document.getElementById("about").hidden = hasResults;
  document.getElementById("count").textContent = !text ? "" :
    !hasResults ? `No bug in this catalogue matches "${text}". Try a symptom such as "runs twice", "stuck" or "lost", or browse the list below.` :
    weakMatch ? "No close match. These cases are the most similar." :
    `${best.length === 1 ? "1 case matches" : `${best.length} cases match`}, most relevant first.`;
  history.replaceState(null, "", text ? `?q=${encodeURIComponent(text)}` : location.pathname + location.hash);
}

document.getElementById("search").addEventListener("submit", (event) => { event.preventDefault(); show(); });
field.addEventListener("input", show);
const query = new URLSearchParams(location.search).get("q");
if (query) {
  field.value = query;
  show();
}
