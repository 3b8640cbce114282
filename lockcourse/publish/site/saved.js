"use strict";
/* The reader's saved facts. Readers keep them across releases, so these keys must not change:

     locklab:progress:ID.tried, locklab:progress:ID.solved   "1", for an ID in progress.toml
     locklab:prediction:KEY                                  the value of the chosen answer
     locklab:quiz:TITLE                                      "yes", or the number of the faulty line
     locklab:quiz:KEY:LANGUAGE                               the same in a practice round, for "php" or "python"
     locklab:quiz:TITLE:page                                 the same on quiz.html
     locklab:language                                        "php" or "python", for the steppers and the practice rounds
     locklab:checklist                                       the fragment of a link to decide.html

   The book's cell-draft.js keeps edited code under locklab:code:, the checklist has keys that start with
   lock-lab-, and backup.js exports all of it.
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

  /* Whether a fact that `get` returns will outlast the page. */
  isStored(key) {
    return !this.#unsaved.has(key);
  }

  set(key, value) {
    this.#unsaved.set(key, value);
    this.#attempt(() => {
      localStorage.setItem(this.#prefix + key, value);
      this.#unsaved.delete(key);
    });
    this.#notify();
  }

  /* Remove all facts whose key passes this test. */
  remove(matches) {
    for (const key of this.#unsaved.keys()) {
      if (matches(key)) this.#unsaved.delete(key);
    }
    const isUnwanted = (key) => key.startsWith(this.#prefix) && matches(key.slice(this.#prefix.length));
    this.#attempt(() => Object.keys(localStorage).filter(isUnwanted).forEach((key) => localStorage.removeItem(key)));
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

/* Any page that shows a challenge or an exercise saves its progress. As in lockcourse/workbook/progress.py,
   "tried" and "solved" are separate facts that are only ever added, so a solved item stays solved, and tabs
   cannot overwrite each other. */
const PROGRESS_STATES = ["solved", "tried"]; // the first one wins

document.addEventListener("lab:progress", ({ detail: { id, state } }) => {
  if (id && PROGRESS_STATES.includes(state)) labSaved.set(`progress:${id}.${state}`, "1");
});

/* The language in which the reader sees steppers and practice rounds. Exercises are always in Python.
   A link can choose it with ?language=php, and otherwise it starts as that of the checklist's stack. */
// eslint-disable-next-line no-unused-vars -- the page's other scripts use it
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
