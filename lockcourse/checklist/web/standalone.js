// The entry point of the page, which keeps its state in the address.
import { App } from "./app.js";
import { RECIPE, data, loadData } from "./logic/data.js";
import { fromFragment, publishedAddress, toFragment } from "./logic/links.js";

const pageRoot = document.querySelector("#page");
const pageApp = new App(pageRoot, {
  chapters: pageRoot.dataset.chapters,
  address: publishedAddress(location),
  save: (state, isNewScreen) => history[isNewScreen ? "pushState" : "replaceState"](null, "", `#${toFragment(state)}`),
});

function openAddress() {
  let state;
  try {
    state = fromFragment(location.hash.slice(1));
  } catch ({ message }) {
    return pageApp.open({}, `Cannot open this link. ${message}. Open the saved record instead, or start again below.`);
  }
  pageApp.open(wasFinished(state.answers) ? { ...state, view: state.view || "result" } : state);
}

// Before there were recipes, the stack was asked last. Such a link keeps its result, and lists any newer question as open.
function wasFinished(answers) {
  const hasStack = Object.values(data.facts).every((fact) => fact.kind !== "stack" || fact.id in answers);
  return hasStack && "problem" in answers && !(RECIPE in answers);
}

await loadData(document.querySelector("#data").textContent);
// A search from another page arrives as ?q=, which must not stay in a link that the reader shares.
const pageQuery = new URLSearchParams(location.search).get("q");
if (pageQuery !== null) {
  pageApp.query = pageQuery;
  history.replaceState(null, "", location.pathname + location.hash);
}
openAddress();
addEventListener("popstate", openAddress);
