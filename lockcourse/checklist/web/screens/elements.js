// Building blocks of the screens. Strings always become text nodes, never HTML.
import { data } from "../logic/data.js";

// h("p.soft", { click: handler, title: "..." }, ...children). The attributes are optional.
export function h(selector, ...children) {
  const [tag, ...classNames] = selector.split(".");
  const element = document.createElement(tag);
  element.classList.add(...classNames);
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (value !== false) element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(Infinity).filter(Boolean));
  return element;
}

const LIBRARY_NOTES = /(library notes(?: \(`docs\/library-notes\.md[#\w-]*`\))?)/;
const withCode = (text) => text.split("`").map((piece, index) => (index % 2 ? h("code", piece) : piece));

// The catalogue's texts mark code with backticks. A mention of the library notes is marked for linkLibraryNotes().
export const prose = (text) => text.split(LIBRARY_NOTES).flatMap((piece, index) => (index % 2 ? h("span.library-notes", piece) : withCode(piece)));
export const heading = (text) => h("h1", { tabindex: -1 }, text);
export const linkButton = (label, click, more = {}) => h("button.link", { type: "button", click, ...more }, label);
export const fold = (title, ...children) => h("details", h("summary", title), children);

// A fold that styles or links refer to by its class, and that can start open.
export const namedFold = (name, title, open, ...children) => h(`details.${name}`, { open }, h("summary", title), children);

export function card(title, detail, choose, attributes = {}) {
  // The second click of a double click would answer the next question.
  const click = (event) => event.detail <= 1 && choose();
  return h("button.choice", { click, ...attributes }, h("b", prose(title)), detail && h("span", prose(detail)));
}

// A list of situations or search hits. Each row is a button with a title and an optional detail.
export const optionList = (...options) => h("ul.options", options.flat().map((option) => h("li", option)));

// A labelled paragraph or list. It is omitted when empty.
export function topic(label, entries) {
  const items = entries.filter(Boolean).map((entry) => (typeof entry === "string" ? prose(entry) : entry));
  const body = items.length > 1 ? h("ul", items.map((item) => h("li", item))) : h("p", items);
  return items.length > 0 && h("div.topic", h("h2", data.strings.labels[label]), body);
}

export function radioGroup(name, legend, choices, selected, required = false) {
  const option = ([value, label]) =>
    h("label", h("input", { type: "radio", name, value, required, checked: value === selected }), h("span", prose(label)));
  return h("fieldset", h("legend", legend), choices.map(option));
}

export function form(onSubmit, ...children) {
  const submit = (event) => {
    event.preventDefault();
    onSubmit(Object.fromEntries(new FormData(event.target)));
  };
  return h("form", { submit }, children);
}

export function chapterLink(app, chapter) {
  const label = `Chapter ${chapter.split("-")[0]}`;
  if (!app.chapters) return h("span", `${label} of the workbook (`, h("code", `${chapter}.ipynb`), ")");
  return h("a", { href: app.chapters.replace("{chapter}", chapter), target: "_blank" }, `${label} of the workbook`);
}

function manualLink(app, page, label, anchor = "") {
  if (!app.manual) return h("span", withCode(`${label} (\`docs/${page}.md${anchor}\`)`));
  return h("a", { href: app.manual.replace("{page}", page) + anchor, target: "_blank" }, label);
}

export function linkLibraryNotes(app) {
  for (const mention of app.root.querySelectorAll(".library-notes")) {
    mention.replaceWith(manualLink(app, "library-notes", "library notes", mention.textContent.match(/#[\w-]+/)?.[0]));
  }
}
