"use strict";
/* What the widgets in lockcourse/publish/book/widgets have in common. */

/* The reader's saved facts. Readers keep them across releases, so these keys must not change:

     locklab:progress:ID.tried, locklab:progress:ID.solved   "1", for an ID in progress.toml
     locklab:prediction:KEY                                  the value of the chosen answer
     locklab:quiz:TITLE                                      "yes", or the number of the faulty line
     locklab:quiz:KEY:LANGUAGE                               the same in a practice round, for "php" or "python"
     locklab:language                                        "php" or "python", for the steppers and the practice rounds
     locklab:checklist                                       the fragment of a link to decide.html

   cell-draft.js keeps edited code under locklab:code:, and backup.js exports all of it.
   Where storage is blocked or full, a fact lasts until the page is closed. */
const labSaved = new (class {
  #prefix = "locklab:";
  #unsaved = new Map();
  #listeners = [];
  /* Whether the browser has refused to read or write a fact. */
  #hasFailed = false;

  constructor() {
    addEventListener("storage", () => this.#notify()); // another tab has changed something
    addEventListener("lab:imported", () => this.#notify());
    addEventListener("pageshow", ({ persisted }) => persisted && this.#notify()); // the reader came back
  }

  /* A sentence to add to a result, or "" if all is well. */
  get warning() {
    return this.#hasFailed ? "This browser does not let the site save anything, so this lasts only until you leave the page." : "";
  }

  /* The facts that the browser has refused to store, by their key in localStorage. */
  get unsaved() {
    return new Map([...this.#unsaved].map(([key, value]) => [this.#prefix + key, value]));
  }

  get(key) {
    return this.#unsaved.get(key) ?? this.#attempt(() => localStorage.getItem(this.#prefix + key));
  }

  set(key, value) {
    this.#unsaved.set(key, value);
    this.#attempt(() => {
      localStorage.setItem(this.#prefix + key, value);
      this.#unsaved.delete(key);
    });
    this.#notify();
  }

  /* Remove all facts of these kinds, such as "progress". */
  remove(...kinds) {
    const matches = (key) => kinds.some((kind) => key.startsWith(`${this.#prefix}${kind}:`));
    for (const key of this.#unsaved.keys()) {
      if (matches(this.#prefix + key)) this.#unsaved.delete(key);
    }
    this.#attempt(() => Object.keys(localStorage).filter(matches).forEach((key) => localStorage.removeItem(key)));
    this.#notify();
  }

  /* Call `listener` now and after every change. */
  watch(listener) {
    this.#listeners.push(listener);
    listener();
  }

  #notify() {
    for (const listener of this.#listeners) listener();
  }

  #attempt(action) {
    try {
      return action();
    } catch {
      this.#hasFailed = true;
      return null;
    }
  }
})();

/* The language in which the reader sees steppers and practice rounds. Exercises are always in Python.
   A link can choose it with ?language=php, and otherwise it starts as that of the checklist's stack. */
const labLanguage = new (class {
  #languages = ["php", "python"];
  #phpStacks = ["laravel", "symfony", "php"]; // the checklist's values for stack_framework

  constructor() {
    const linked = new URLSearchParams(location.search).get("language")?.toLowerCase();
    if (this.#languages.includes(linked)) labSaved.set("language", linked);
  }

  get current() {
    if (this.#languages.includes(labSaved.get("language"))) return labSaved.get("language");
    try {
      return this.#phpStacks.includes(JSON.parse(localStorage.getItem("lock-lab-stack")).stack_framework) ? "php" : "python";
    } catch {
      return "python"; // no stack has been saved
    }
  }

  choose(language) {
    labSaved.set("language", language);
    const address = new URL(location);
    if (!address.searchParams.has("language")) return;
    address.searchParams.set("language", language); // or a reload would undo the choice
    history.replaceState(null, "", address);
  }
})();

/* An element whose large data is in the script `data-script`, which is loaded when the reader gets near. */
class LazyElement extends HTMLElement {
  connectedCallback() {
    const observer = new IntersectionObserver((entries) => {
      if (!entries.some((entry) => entry.isIntersecting)) return;
      observer.disconnect();
      this.#load();
    }, { rootMargin: "100% 0px" });
    observer.observe(this);
  }

  #load() {
    const notice = Object.assign(document.createElement("p"), { role: "status", className: "note", textContent: "Loading …" });
    const script = Object.assign(document.createElement("script"), { src: this.dataset.script });
    script.onload = () => notice.remove();
    script.onerror = () => {
      notice.textContent = "This part could not be loaded. Check your connection, then reload the page.";
    };
    this.append(notice, script);
  }
}

/* Screen readers announce every write to a live region, so write only changes. */
function setLiveText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}
