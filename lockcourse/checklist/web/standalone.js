// The entry point of the page, which keeps its state in the address.
import { App } from "./app.js";
import { loadData } from "./logic/data.js";
import { fromFragment, publishedAddress, toFragment } from "./logic/links.js";
import { resumed } from "./resume.js";

// Marks the history entries that this page wrote, so that reloading or going back returns to the same question.
const OWN_ENTRY = "lock-lab-screen";

const pageRoot = document.querySelector("#page");
const pageApp = new App(pageRoot, {
  chapters: pageRoot.dataset.chapters,
  errata: pageRoot.dataset.errata,
  address: publishedAddress(location),
  save: (state, isNewScreen) => history[isNewScreen ? "pushState" : "replaceState"](OWN_ENTRY, "", `#${toFragment(state)}`),
});

function openAddress() {
  let state;
  try {
    state = fromFragment(location.hash.slice(1));
  } catch ({ message }) {
    return pageApp.open({}, `Cannot open this link. ${message}. Open the saved record instead, or start again below.`);
  }
  pageApp.open(history.state === OWN_ENTRY ? state : resumed(state));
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
