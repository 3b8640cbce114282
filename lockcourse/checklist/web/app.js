// Holds the state, and chooses and draws the screen.
import { data, isEmpty, own, pick } from "./logic/data.js";
import { emptyState } from "./logic/links.js";
import { checkAnswers, isCurrent, migrate } from "./logic/migration.js";
import { completed, nextQuestions } from "./logic/selection.js";
import { catalogueScreen, patternScreen } from "./screens/catalogue.js";
import { h, linkButton } from "./screens/elements.js";
import { questionScreen } from "./screens/question.js";
import { resultScreen } from "./screens/result.js";
import { gapsScreen, reviewScreen } from "./screens/review.js";
import { startScreen } from "./screens/start.js";

const isStack = (key) => own(data.facts, key)?.kind === "stack";
const operationOf = ({ answers, typed, history = [] }) => ({ answers, typed, history });

export class App {
  query = "";
  #earlier = [];

  // `save(state, isNewScreen)` stores the state. `chapters` is a URL template, and `address` is the page's URL.
  constructor(root, { save, chapters, address = "decide.html" }) {
    Object.assign(this, { root, save, chapters, address });
    root.classList.add("lock-lab-decision");
  }

  // Shows a state that comes from the address or from Python, below the `error` if there is one.
  open(state, error = "") {
    this.#earlier = [];
    this.#draw({ ...emptyState(), ...state });
    if (error) this.root.lastChild.prepend(h("p.notice", { role: "alert" }, error));
  }

  // Moves to another screen, or redraws this one if a control is named to keep the focus.
  go(changes, control = "") {
    if (!control) this.#earlier.push(this.state);
    this.#move({ ...this.state, ask: "", ...changes }, control);
  }

  // Changes the state without redrawing.
  amend(changes) {
    this.state = { ...this.state, ...changes };
    this.save(this.state, false);
  }

  answer(values, changes = {}, control = "") {
    this.go({ answers: { ...this.state.answers, ...values }, view: "", ...changes }, control);
  }

  addOperation() {
    const others = [...this.state.others, operationOf(this.state)];
    this.go({ ...emptyState(), answers: pick(this.valid, isStack), others });
  }

  jumpTo(selector) {
    const target = this.root.querySelector(selector);
    target.scrollIntoView();
    target.focus();
  }

  #move(state, control = "") {
    this.#draw(state);
    this.save(state, !control);
    if (!control) this.root.firstChild.scrollIntoView({ block: "nearest" });
    this.root.querySelector(control ? `[name=${control}]` : "h1")?.focus({ preventScroll: true });
  }

  // A state that was opened from a link has no earlier screen, so Back withdraws its last answer.
  #previous() {
    const { state } = this;
    if (state.ask) return { ...state, ask: "" };
    if (state.view && state.view !== "result") return { ...state, view: state.view === "gaps" ? "review" : "" };
    const last = Object.keys(this.valid).findLast(isCurrent);
    const answers = pick(state.answers, (key) => key !== last && !(isStack(key) && isStack(last)));
    return last && { ...state, answers, view: "" };
  }

  #draw(state) {
    const { valid, unused } = checkAnswers(state.answers);
    const answers = migrate(valid);
    Object.assign(this, { state, valid, answers, facts: completed(answers) });
    const screen = this.#screen();
    const ignored = `These answers are not valid, so they are kept but not used: ${Object.keys(unused).join(", ")}.`;
    this.root.replaceChildren(this.#toolbar(screen), h("div", !isEmpty(unused) && h("p.notice", ignored), screen(this)));
  }

  #screen() {
    const { view, ask } = this.state;
    const named = own({ catalogue: catalogueScreen, review: reviewScreen, gaps: gapsScreen }, view);
    if (own(data.facts, ask)) return () => questionScreen(this, [data.facts[ask]]);
    if (own(data.content, view)) return () => patternScreen(this, view);
    if (named) return named;
    const questions = nextQuestions(this.answers);
    const migrated = "problem" in this.answers && !Object.keys(this.valid).some(isCurrent);
    if (view === "result" || migrated || !questions.length) return resultScreen;
    return questions[0].id === "family" ? startScreen : () => questionScreen(this, questions);
  }

  #toolbar(screen) {
    const { typed, others } = this.state;
    const back = () => this.#move(this.#earlier.pop() ?? this.#previous());
    const switchTo = (other, index) =>
      linkButton(`Switch to ${other.typed.name || "another operation"}`, () =>
        this.go({ ...operationOf(other), view: "", others: others.with(index, operationOf(this.state)) }));
    return h("div.toolbar",
      screen !== startScreen && (this.#earlier.length > 0 || this.#previous()) && linkButton("← Back", back),
      h("b", typed.name),
      others.map(switchTo),
      screen === resultScreen && [
        linkButton("Answers", () => this.jumpTo(".answers")),
        linkButton("Record", () => this.jumpTo(".record")),
      ],
      screen !== startScreen && linkButton("Start over", () => this.go(emptyState())));
  }
}
