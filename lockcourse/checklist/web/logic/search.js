// A port of search.py, which also builds the index.
import { data, own } from "./data.js";

export function search(query) {
  const { hits, documents, filler, short_query: shortQuery, max_hits: maxHits } = data.search;
  const words = query.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const wanted = [...new Set(words.filter((word) => !filler.includes(word)).map(stem))];
  const rarities = {};
  for (const term of wanted) {
    const found = containing(term, wanted.length <= shortQuery);
    for (const number of found) (rarities[number] ??= []).push(Math.log(documents.length / found.size));
  }
  const scores = {};
  for (const [number, matched] of Object.entries(rarities)) {
    const [hit, weight, length] = documents[number];
    if (matched.length < Math.min(length, Math.floor(wanted.length / 2) + 1, weight ? 2 : 3)) continue;
    const coverage = matched.length / Math.max(length, wanted.length);
    (scores[hit] ??= []).push(matched.reduce((a, b) => a + b) * (1 + weight * coverage));
  }
  const ranked = Object.entries(scores).map(([hit, values]) => ({ hit: hits[hit], total: totalScore(values) }));
  ranked.sort((a, b) => b.total - a.total);
  const best = ranked.filter(({ total }) => total >= ranked[0].total * data.search.cutoff).map(({ hit }) => hit);
  if (wanted.length > shortQuery) best.sort((a, b) => (a.kind === "pattern") - (b.kind === "pattern"));
  return best.slice(0, maxHits);
}

function stem(word) {
  return word
    .replace(/(?<=..)ie[sd]$/, "y")
    .replace(/(?<=...)(ings?|ed|es|e|s)$/, "")
    .replace(/(?<=..)([a-z])\1$/, "$1");
}

function containing(term, prefix) {
  const { postings, documents } = data.search;
  const exact = own(postings, term) ?? [];
  if (!prefix || term.length < 3 || exact.some((number) => documents[number][1])) return new Set(exact);
  return new Set(Object.keys(postings).filter((key) => key.startsWith(term)).flatMap((key) => postings[key]));
}

function totalScore(scores) {
  const ranked = scores.sort((a, b) => b - a);
  return Math.round(1000 * ranked.reduce((sum, score, rank) => sum + score * 0.5 ** rank, 0));
}
