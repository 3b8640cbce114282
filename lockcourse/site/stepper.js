/* The website's stepper, in which the reader builds a schedule one step at a time. No worker code
   runs in the browser: every step is looked up in a precomputed state graph. graph.py documents its
   arrays. This script is appended to drawing/timeline.js, which provides Timeline and the
   constants. */

const NO_VIOLATION = -1;
const STATUS_CLASSES = { "Invariant violated:": "alarm", "Goal reached:": "reached" };
const count = (steps) => (steps === 1 ? "1 step" : `${steps} steps`);

/* A path through one case's state graph, with undo and redo. It does not touch the DOM. `history`
   holds the options taken so far, each [move, label, next node, step, violation]. A disabled option
   has only two elements, [move, reason]. */
class Walk {
  constructor(graph) {
    this.graph = graph;
    this.history = [];
    this.undone = [];
  }

  get node() { return this.history.length ? this.history.at(-1)[2] : 0; }
  get options() { return this.graph.nodes[this.node][2]; }
  get schedule() { return this.history.map((option) => this.move(option)).join(" "); }
  get store() {
    return this.graph.stores[this.graph.nodes[this.node][0]].map((row) => row.map((index) => this.string(index)));
  }

  string(index) { return this.graph.strings[index]; }
  decode(value) { return Array.isArray(value) ? value.map((item) => this.decode(item)) : this.string(value); }
  move(option) { return this.graph.moves[option[0]][0]; }
  worker(option) { return this.graph.moves[option[0]][1]; }
  isFault(option) { return Boolean(this.graph.moves[option[0]][2]); }
  label(option) { return `${this.move(option)}: ${this.string(option[1])}`; }

  /* One row per step: [notation, time, command, reply, notes, description]. */
  get steps() {
    return this.history.map((option) => {
      const [at, ...texts] = this.graph.steps[option[3]];
      return [this.move(option), `${at} ms`, ...texts.slice(0, 4).map((index) => this.string(index))];
    });
  }

  /* A short description of each step, for captions and screen readers. */
  get spoken() { return this.history.map((option) => this.string(this.graph.steps[option[3]][5])); }

  /* The violation's message and step number, or null if there is none. */
  get violation() {
    const index = this.history.findIndex((option) => option[4] !== NO_VIOLATION);
    if (index !== -1) return { sentence: this.string(this.history[index][4]), at: index + 1 };
    const end = this.graph.nodes[this.node][1];
    return end >= 0 ? { sentence: this.string(end), at: this.history.length } : null;
  }

  /* Append a step. If it is disabled, throw an error that gives the reason and the alternatives. */
  play(text) {
    const option = this.options.find((candidate) => this.move(candidate) === text);
    if (!option || option.length === 2) throw new Error(this.whyNot(text, option));
    this.history.push(option);
    this.undone = [];
  }

  /* Replace the schedule. If a step is disabled, keep the steps before it and throw. */
  write(text) {
    const moves = parse(text);
    this.history = [];
    for (const move of moves) this.play(move);
  }

  undo() { if (this.history.length) this.undone.push(this.history.pop()); }
  redo() { if (this.undone.length) this.history.push(this.undone.pop()); }

  whyNot(text, option) {
    const known = option ?? this.options.find((candidate) => candidate.length === 2 && this.worker(candidate) === text[0]);
    const workers = this.graph.workers;
    let why = known ? this.string(known[1]) : `this page does not offer that step (${this.graph.bounds})`;
    if (/[A-Z]/.test(text[0]) && !workers.includes(text[0])) {
      why = `there is no worker ${text[0]}, only ${workers.join(", ")}`;
    }
    return `Step ${this.history.length + 1}, "${text}", is not possible ` +
      `${this.schedule ? `after ${this.schedule}` : "at the start"}: ${why}. ${this.possible}`;
  }

  get possible() {
    const enabled = this.options.filter((option) => option.length > 2);
    if (!enabled.length) return "No step is possible: this schedule is complete.";
    const plain = enabled.filter((option) => !this.isFault(option)).map((option) => this.move(option));
    const faults = enabled.filter((option) => this.isFault(option)).map((option) => this.move(option));
    const faultHint = faults.length ? ` (or inject a failure: ${faults.join(" ")})` : "";
    return `Possible next steps: ${plain.join(" ") || "none"}${faultHint}.`;
  }

  /* The shortest paths to a violation from the current and from the initial state, or null. */
  get pathToViolation() { return this.graph.nodes[this.node][3]; }
  get shortest() { return this.graph.nodes[0][3]; }

  get shortestSchedule() { return this.shortest.map((move) => this.graph.moves[move][0]).join(" "); }

  get hint() {
    if (this.graph.hint) return this.graph.hint;
    const bounds = this.graph.bounds;
    if (this.violation) return "The invariant is already violated. Undo or restart to try another schedule.";
    if (this.pathToViolation) {
      const path = this.pathToViolation.map((move) => this.graph.moves[move][0]).join(" ");
      const first = this.options.find((option) => option[0] === this.pathToViolation[0]);
      return `A violation is ${count(this.pathToViolation.length)} away: ${path}. Start with ${this.label(first)}.`;
    }
    if (!this.shortest && this.graph.undecided)
      return `No violation was found, but the result is inconclusive. ${this.graph.undecided}`;
    if (!this.shortest) return `The invariant holds in every schedule (${bounds}).`;
    return `No violation is reachable from here (${bounds}). Undo or restart: ` +
      `the shortest failing schedule has ${count(this.shortest.length)}.`;
  }

  get score() {
    const violation = this.violation;
    if (!violation) return "";
    const result = `${violation.sentence}. That took ${count(violation.at)}`;
    const best = this.shortest.length;
    const adjective = this.graph.goal ? "winning" : "failing";
    return violation.at > best ? `${result}; the shortest ${adjective} schedule has ${best}.` : `${result}, the fewest possible.`;
  }
}

/* Explain only the part of the notation that the unexpected character suggests, as schedule.py does. */
function notationHint(character, text) {
  if (/^[a-cA-Ct\s]+$/.test(text)) {
    const corrected = [...text.replace(/\s/g, "")].join(" ").toUpperCase().replaceAll("T", "t");
    return `Workers are capital letters. Did you mean "${corrected}"?`;
  }
  if (/\p{Ll}/u.test(character)) return 'Workers are capital letters, as in "A B A B".';
  if ("?~^!+-".includes(character)) return `Write it directly after a worker's letter, as in "A${character}".`;
  return 'Write one capital letter per step, separated by spaces, as in "A B A B".';
}

/* "AAtB?" -> ["A", "A", "t", "B?"] */
function parse(text) {
  const moves = [], token = /\s*([A-Z](?:[1-9][0-9]*)?[?~^!+-]?|[tfedu])\s*/y;
  while (token.lastIndex < text.length) {
    const from = token.lastIndex, match = token.exec(text);
    if (!match) {
      if (!text.slice(from).trim()) break;
      const at = from + text.slice(from).search(/\S/);
      throw new Error(`"${text[at]}" is not a valid step (character ${at + 1} of "${text.trim()}"). ${notationHint(text[at], text)}`);
    }
    moves.push(match[1]);
  }
  return moves;
}

/* --- the page ------------------------------------------------------------------------------- */

function createElement(name, text = "", attributes = {}) {
  const element = document.createElement(name);
  element.textContent = text;
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  return element;
}

function table(titles, rows, empty) {
  const head = createElement("tr"), body = createElement("tbody"), top = createElement("thead"), all = createElement("table");
  head.append(...titles.map((title) => createElement("th", title, { scope: "col" })));
  for (const row of rows) {
    const line = createElement("tr");
    line.append(...row.map((cell) => createElement("td", cell)));
    body.append(line);
  }
  if (!rows.length) body.append(createElement("tr"));
  if (!rows.length) body.firstChild.append(createElement("td", `(${empty})`, { colspan: titles.length }));
  top.append(head);
  all.append(top, body);
  return all;
}

/* Rasterize an SVG at twice its size, so that it stays sharp on a slide. */
async function toPng(file) {
  const image = new Image(), canvas = document.createElement("canvas");
  image.src = URL.createObjectURL(file);
  await image.decode();
  [canvas.width, canvas.height] = [2 * image.naturalWidth, 2 * image.naturalHeight];
  canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
  return new Promise((resolve) => { canvas.toBlob(resolve, "image/png"); });
}

class Page {
  constructor(cases) {
    this.cases = cases;
    this.buttons = new Map();
    this.byId = (name) => document.getElementById(name);
    this.byId("undo").onclick = () => this.change(() => this.walk.undo());
    this.byId("redo").onclick = () => this.change(() => this.walk.redo());
    this.byId("restart").onclick = () => this.change(() => { while (this.walk.history.length) this.walk.undo(); });
    this.byId("hint").onclick = () => this.showStatus([["Hint:", this.walk.hint]]);
    this.byId("shortest").onclick = () => this.change(() => this.walk.write(this.walk.shortestSchedule));
    this.byId("schedule-form").onsubmit = (event) => {
      event.preventDefault();
      this.change(() => this.walk.write(this.byId("schedule").value));
    };
    this.byId("moves").onkeydown = (event) => this.key(event);
    this.byId("svg").onclick = () => this.saveImage("svg");
    this.byId("png").onclick = () => this.saveImage("png");
    window.addEventListener("resize", () => this.draw());
    window.addEventListener("hashchange", () => this.open());
    this.open();
  }

  /* Load the URL fragment: #late-delete:AAtBA, or just #AAtBA for the page's first case. Trailing
     punctuation is ignored, because it is often copied along with a link. */
  open() {
    let address = location.hash.slice(1), problem = "";
    try { address = decodeURIComponent(address).replace(/[\s.,;:)\]>"']+$/, ""); } catch { problem = "The link is malformed. Ask for it again, or choose the steps here."; }
    const hasCase = (name) => Object.hasOwn(this.cases, name);
    const [name, schedule] = address.includes(":") ? address.split(":", 2) : hasCase(address) ? [address, ""] : ["", address];
    const first = Object.keys(this.cases)[0];
    if (name && !hasCase(name)) problem = `There is no case "${name}" on this page.`;
    this.name = hasCase(name) ? name : first;
    this.walk = new Walk(this.cases[this.name]);
    this.buttons.clear();
    this.byId("moves").replaceChildren();
    for (const about of document.querySelectorAll("[data-case]")) about.hidden = about.dataset.case !== this.name;
    for (const link of document.querySelectorAll("nav.cases a")) {
      if (link.hash === `#${this.name}`) link.setAttribute("aria-current", "true");
      else link.removeAttribute("aria-current");
    }
    try {
      if (!problem) this.walk.write(schedule);
    } catch (error) {
      problem = error.message;
      this.byId("schedule").value = schedule;
    }
    this.show(problem);
    const searchUrl = `../faults.html?q=${encodeURIComponent(name)}`;
    if (name && !hasCase(name)) this.byId("status").firstChild.append(" ", createElement("a", "Search the bug catalogue", { href: searchUrl }));
  }

  change(action) {
    let problem = "";
    try { action(); } catch (error) { problem = error.message; }
    if (!problem) {
      const schedule = this.walk.schedule.replaceAll(" ", "");
      // Encode "!", because autolinkers drop it from the end of a URL.
      const encoded = encodeURIComponent(schedule).replaceAll("!", "%21");
      history.replaceState(null, "", `#${this.name}${schedule && ":"}${encoded}`);
    }
    // The timeline grows above the buttons, so scroll to keep the pressed button in place.
    const pressed = document.activeElement, top = pressed.getBoundingClientRect().top;
    this.show(problem);
    if (this.byId("moves").contains(pressed)) window.scrollBy(0, pressed.getBoundingClientRect().top - top);
  }

  /* Keyboard shortcuts, active while a step button has the focus. */
  key(event) {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const action = { Backspace: () => this.walk.undo() }[event.key];
    const move = [event.key, event.key.toUpperCase()].find((name) => this.buttons.has(name));
    if (!action && !move) return;
    event.preventDefault();
    this.change(action ?? (() => this.walk.play(move)));
    if (move) this.buttons.get(move).focus();
  }

  show(problem) {
    const walk = this.walk, last = walk.steps.at(-1);
    this.showMoves();
    if (!problem) this.byId("schedule").value = walk.schedule; // keep invalid input for editing
    this.byId("undo").disabled = this.byId("restart").disabled = !walk.history.length;
    this.byId("redo").disabled = !walk.undone.length;
    this.byId("shortest").hidden = !walk.shortest || Boolean(walk.violation);
    const goal = walk.graph.goal, ended = !walk.violation && walk.options.every((option) => option.length === 2);
    if (goal) this.byId("shortest").textContent = "Show a solution";
    this.byId("shortest").classList.toggle("main", !goal);
    this.showStatus([
      ["Error:", problem],
      [goal ? "Goal reached:" : "Invariant violated:", walk.score],
      last ? [`Step ${walk.history.length}:`, last[5]] : ["Start:", "Choose which worker runs first."],
      goal ? ["Goal not reached:", ended && "No steps are left. Undo or restart, and try another schedule."]
        : ["Finished:", ended && "No steps are left. This schedule does not violate the invariant."],
    ]);
    const rows = walk.steps.map(([move, at, command, reply, notes], index) => [index + 1, move, at, command, reply, notes]);
    this.draw();
    this.byId("save-status").textContent = "";
    this.byId("caption").textContent = this.caption;
    this.byId("trace").replaceChildren(table(["#", "step", "time", "command", "reply", "notes"], rows, "no steps yet"));
    this.byId("stored").replaceChildren(table(["key", "value", "expires"], walk.store, "nothing"));
  }

  /* Fit the timeline to its container, with at least three steps per row. */
  draw() {
    const available = this.byId("picture").clientWidth, minimum = LABEL_WIDTH + MARGIN + 3 * CONSTANTS.COLUMN_MIN;
    const width = Math.max(minimum, Math.min(CONSTANTS.PAGE_WIDTH, available));
    if (width === this.drawn?.width && this.walk.schedule === this.drawn.schedule && this.name === this.drawn.name) return;
    this.drawn = { width, schedule: this.walk.schedule, name: this.name };
    this.byId("picture").innerHTML = new Timeline(this.walk, { theme: "live", width }).svg; // all text in it is escaped
  }

  /* A text version of the timeline: the verdict, the steps and the URL. */
  get caption() {
    const { walk } = this, violation = walk.violation ? `${walk.violation.sentence}.` : "No violation in this schedule.";
    const address = location.protocol === "file:" ? "" : `\n${location.href}`;
    return walk.history.length ? `${violation}\n${walk.schedule}: ${walk.spoken.join("; ")}.${address}` : "No steps yet.";
  }

  /* Save the picture, and copy its caption. */
  async saveImage(kind) {
    const name = `${this.name}-${this.walk.schedule.replace(/[^A-Za-z0-9]/g, "") || "start"}.${kind}`;
    // The book's steppers have a title, but no cause.
    const [title, cause = title] = ["h1", ".cause"].map((part) => document.querySelector(`${part}[data-case="${this.name}"]`)?.textContent);
    const svg = new Timeline(this.walk, { caption: cause, foot: [`${title}: ${this.walk.schedule}`] }).svg;
    const link = createElement("a", "", { download: name });
    const file = new Blob([svg], { type: "image/svg+xml" });
    link.href = URL.createObjectURL(kind === "svg" ? file : await toPng(file));
    link.click();
    const copied = await navigator.clipboard?.writeText(this.caption).then(() => true, () => false);
    this.byId("save-status").textContent = `Saved as ${name}. ${copied ? "The caption is on your clipboard." : "Copy the caption here:"}`;
  }

  /* Update the step buttons in place, so that keyboard focus is preserved. */
  showMoves() {
    const shown = new Set();
    for (const option of this.walk.options) {
      const move = this.walk.move(option), lane = `lane-${this.walk.worker(option)}`;
      if (!this.byId(lane)) this.byId("moves").append(createElement("div", "", { id: lane }));
      if (!this.buttons.has(move)) {
        const button = createElement("button", "", { type: "button", title: this.walk.graph.moves[option[0]][3] });
        button.onclick = () => this.change(() => this.walk.play(move));
        this.buttons.set(move, button);
        this.byId(lane).append(button);
      }
      const button = this.buttons.get(move);
      button.replaceChildren(createElement("b", move), `: ${this.walk.string(option[1])}`);
      button.setAttribute("aria-disabled", String(option.length === 2));
      shown.add(move);
    }
    for (const [move, button] of this.buttons) button.hidden = !shown.has(move);
  }

  showStatus(lines) {
    this.byId("status").replaceChildren(...lines.filter(([, text]) => text).map(([head, text]) => {
      const line = createElement("p", ` ${text}`, { class: STATUS_CLASSES[head] ?? "" });
      line.prepend(createElement("b", head));
      return line;
    }));
  }
}

if (typeof document !== "undefined" && document.getElementById("graphs")) {
  document.getElementById("stepper").hidden = false;
  window.page = new Page(JSON.parse(document.getElementById("graphs").textContent));
}
