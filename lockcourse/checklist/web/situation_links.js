// The entry point for the website's other search pages. It lists the situations that match their query.
import { RECIPE, data, unpack } from "./logic/data.js";
import { search } from "./logic/search.js";

const MAX_LINKS = 3;
const box = document.querySelector("#situations");

function listItem({ id, title }) {
  const item = document.createElement("li");
  item.append(Object.assign(document.createElement("a"), { href: `decide.html#${RECIPE}=${id}`, textContent: title }));
  return item;
}

function showSituations(query) {
  const hits = search(query).filter((hit) => hit.kind === "recipe");
  box.querySelector("ul").replaceChildren(...hits.slice(0, MAX_LINKS).map(listItem));
  box.querySelector("p a").href = `decide.html?${new URLSearchParams({ q: query })}`;
  box.hidden = !hits.length;
}

data.search = await unpack(document.querySelector("#situation-index").textContent);
const field = document.querySelector("[role=main] input[name=q]");
field.addEventListener("input", () => showSituations(field.value));
showSituations(field.value || (new URLSearchParams(location.search).get("q") ?? ""));
