// Holds the state, and chooses and draws the screen.
import { continuesDraft, rememberDraft } from "./drafts.js";
import { caseOf } from "./logic/case.js";
import { NO_RECIPE, RECIPE, data, isEmpty, isStack, own, pick } from "./logic/data.js";
import { emptyRule, emptyState } from "./logic/links.js";
import { checkAnswers, isCurrent, migrate, usableAnswers } from "./logic/migration.js";
import { contradictsReview, needsDiagnosis, validReview } from "./logic/review.js";
import { completed, nextQuestions } from "./logic/selection.js";
import { resumed } from "./resume.js";
import { catalogueScreen, patternScreen } from "./screens/catalogue.js";
import { h, linkButton, linkLibraryNotes } from "./screens/elements.js";
import { isStarted, ruleName } from "./screens/job.js";
import { questionScreen, stackSwitches } from "./screens/question.js";
import { resultScreen } from "./screens/result.js";
import { gapsScreen, reviewScreen, sixQuestionsScreen } from "./screens/review.js";
import { neighboursScreen, neighboursView, situationsScreen, viewAfter } from "./screens/situation.js";
import { startScreen } from "./screens/start.js";
import { rememberStack, rememberedStack } from "./storage.js";

// A situation such as SQLite's "database is locked" names part of the stack, and the user's usual stack must not override that.
function withoutStatedStack(answers) {
  const { stated } = caseOf(answers);
  return pick(answers, (key) => !(isStack(key) && key in stated));
}

// The user has left the review without choosing a situation, or has since named another cost. So their answers stand.
function withoutContradictedCost(rule) {
  if (!contradictsReview(usableAnswers(rule.answers), validReview(rule.review))) return rule;
  return { ...rule, review: pick(rule.review, (key) => !["cost", "invariant"].includes(key)) };
}

export class App {
  openGroups = new Set();
  // The URL of the bug page that led to the opened state, if one did.
  bugPage = "";
  #earlier = [];
  // The state that the next draft may replace, or null if no case is in progress.
  #drafted = null;

  // `save(state, isNewScreen)` stores the state. `chapters` and `manual` are URL templates, which are empty if unknown.
  // `address` is the page's URL, if others can open it.
  constructor(root, { save, chapters, manual, address = "" }) {
    Object.assign(this, { root, save, chapters, manual, address });
    root.classList.add("lock-lab-decision");
    addEventListener("beforeprint", () => this.#unfoldForPrinting());
  }

  // Shows a state that comes from the address or from Python, below the `error` if there is one.
  open(state, error = "") {
    this.#earlier = [];
    this.#draw({ ...emptyState(), ...state });
    this.#drafted = this.state.rules.some(isStarted) ? this.state : null;
    if (error) this.root.lastChild.prepend(h("p.notice", { role: "alert" }, error));
  }

  // The rule that the screen is about.
  get rule() {
    return this.state.rules[this.state.current];
  }

  get others() {
    return this.state.rules.toSpliced(this.state.current, 1);
  }

  // Moves to another screen, or redraws this one if a control is named to keep the focus.
  go(changes, control = "") {
    if (!control) this.#earlier.push(this.state);
    if (this.rule.description) this.save(this.state, false); // so that the browser's Back button restores it
    this.#move({ ...this.state, ask: "", ...changes }, control);
  }

  // Changes fields of the current rule without redrawing.
  amend(fields) {
    this.state = this.#withRule(fields);
    this.#keepDraft({ isEdit: true });
    this.save(this.state, false);
  }

  redraw() {
    this.#draw(this.state);
    this.root.querySelector("h1").focus({ preventScroll: true });
  }

  // The answers, with the remembered stack where they have none of their own.
  get withStack() {
    return { ...rememberedStack(), ...this.answers };
  }

  answer(values, view = "") {
    const remembered = pick(rememberedStack(), (key) => !(key in this.answers));
    // The choice of no recipe tells this link from an older one, in which a stack means that the interview is finished.
    const defaults = isEmpty(remembered) ? {} : { ...remembered, [RECIPE]: NO_RECIPE };
    this.#setAnswers(withoutStatedStack({ ...defaults, ...this.rule.answers, ...values }), view);
  }

  // Only a stack that the user chooses is remembered, never one from a link or a record.
  chooseStack(values, view = "", control = "") {
    rememberStack(values);
    this.#setAnswers({ ...this.rule.answers, ...values }, view, control);
  }

  // The stack goes into the address, so that a colleague who opens it sees the same code.
  showPattern(id) {
    this.#setAnswers(withoutStatedStack({ ...pick(this.withStack, isStack), ...this.rule.answers }), id);
  }

  // Replaces the current rule with one that has these answers and `fields`. Without `values`, it leads to the start screen.
  // The search goes on, so its text and its rejected situations stay.
  begin(values = {}, fields = {}, view = "") {
    const { description, rejected } = this.rule;
    const kept = isStarted(this.rule) ? { description, rejected } : this.rule;
    this.#enter(this.state.current, values, { ...kept, ...fields }, view);
  }

  get canAddRule() {
    return this.state.rules.length < data.limits.rules;
  }

  addRule(values = {}, fields = {}) {
    this.#enter(this.state.rules.length, values, fields);
  }

  switchTo(rule, rules = this.state.rules) {
    this.go(resumed({ rules, current: rules.indexOf(rule), view: "" }));
  }

  removeRule(rule) {
    const rules = this.state.rules.filter((one) => one !== rule);
    this.switchTo(rule === this.rule ? rules.at(-1) : this.rule, rules);
  }

  // The target is a heading, or the summary of a fold, which it opens.
  jumpTo(selector) {
    const target = this.root.querySelector(selector);
    target.closest("details")?.setAttribute("open", "");
    target.scrollIntoView();
    target.focus();
  }

  #withRule(fields) {
    return { ...this.state, rules: this.state.rules.with(this.state.current, { ...this.rule, ...fields }) };
  }

  #setAnswers(answers, view, control = "") {
    this.go({ rules: this.#withRule({ answers }).rules, view }, control);
  }

  // Puts a new rule at this index, with the current rule's stack.
  #enter(current, values, fields, view = "") {
    const rule = { ...emptyRule(), ...fields, answers: withoutStatedStack({ ...pick(this.withStack, isStack), ...values }) };
    rule.rejected = rule.rejected.filter((id) => id !== values[RECIPE]);
    const rules = this.state.rules.toSpliced(current, 1, rule);
    this.go({ rules, current, view: needsDiagnosis(rule.answers, rule.review) ? "review" : view });
  }

  #unfoldForPrinting() {
    const folds = this.root.querySelectorAll(":is(.result, .review) details:not([open])");
    const setOpen = (isOpen) => folds.forEach((fold) => (fold.open = isOpen));
    setOpen(true);
    addEventListener("afterprint", () => setOpen(false), { once: true });
  }

  // The start screen offers these answers again, after "Start over" or when a notebook cell is run again.
  // Only the user's own edit may take a note away. After any other change that does, both versions are kept.
  #keepDraft({ isEdit = false } = {}) {
    const before = this.#drafted;
    this.#drafted = this.state.rules.some(isStarted) ? this.state : null;
    if (!this.#drafted) return;
    const replaces = before && (isEdit || continuesDraft(before, this.state));
    rememberDraft(this.state, replaces ? before : null);
  }

  #move(state, control = "") {
    this.#keepDraft(); // A state from a link, a record or Python has not been saved yet.
    this.#draw(["", "result"].includes(state.view) ? { ...state, rules: state.rules.map(withoutContradictedCost) } : state);
    this.#keepDraft();
    this.save(this.state, !control);
    if (!control) this.root.firstChild.scrollIntoView({ block: "nearest" });
    this.root.querySelector(control ? `[name=${control}]` : "h1")?.focus({ preventScroll: true });
  }

  // A state that was opened from a link has no earlier screen, so Back withdraws its last answer.
  #previous() {
    const { state } = this;
    if (state.ask) return { ...state, ask: "" };
    if (!["", "result", "situations"].includes(state.view)) return { ...state, view: ["gaps", "six"].includes(state.view) ? "review" : "" };
    const last = Object.keys(this.valid).findLast(isCurrent);
    const answers = pick(this.rule.answers, (key) => key !== last && !(isStack(key) && isStack(last)));
    return last && { ...this.#withRule({ answers }), view: "" };
  }

  #draw(state) {
    const { valid, unused } = checkAnswers(state.rules[state.current].answers);
    const answers = migrate(valid);
    Object.assign(this, { state, valid, answers });
    this.facts = completed(own(data.content, state.view) ? this.withStack : answers);
    const screen = this.#screen();
    const ignored = `These answers are not valid, so they are kept but not used: ${Object.keys(unused).join(", ")}.`;
    this.root.replaceChildren(this.#toolbar(screen), h("div", !isEmpty(unused) && h("p.notice", ignored), screen(this)));
    linkLibraryNotes(this);
  }

  #screen() {
    const { view, ask } = this.state;
    const named = own({ catalogue: catalogueScreen, review: reviewScreen, six: sixQuestionsScreen, gaps: gapsScreen }, view);
    const reopened = own(data.facts, ask) ?? caseOf(this.answers).asked.find((fact) => fact.id === ask);
    if (reopened) return () => questionScreen(this, [reopened]);
    if (own(data.content, view)) return patternScreen;
    if (named) return named;
    const left = Object.values(data.recipes).find((recipe) => neighboursView(recipe) === view);
    if (left) return () => neighboursScreen(this, left);
    if (view && view === viewAfter(this.answers.problem)) return situationsScreen;
    const questions = nextQuestions(this.answers);
    const migrated = "problem" in this.answers && !Object.keys(this.valid).some(isCurrent);
    if (view === "result" || migrated || !questions.length) return resultScreen;
    return questions[0].id === "family" && !(RECIPE in this.answers) ? startScreen : () => questionScreen(this, questions);
  }

  #backControl() {
    if (this.#earlier.length > 0) return linkButton("← Back", () => this.#move(this.#earlier.pop()));
    if (this.bugPage) return h("a", { href: this.bugPage }, "← Back to the bug");
    return this.#previous() && linkButton("← Back", () => this.#move(this.#previous()));
  }

  #toolbar(screen) {
    const switchTo = (other) => linkButton(`Switch to ${ruleName(other)}`, () => this.switchTo(other));
    return h("div.toolbar",
      screen !== startScreen && this.#backControl(),
      h("b", this.rule.typed.name),
      this.others.map(switchTo),
      this.others.length > 0 && linkButton("Remove this rule", () => this.removeRule(this.rule)),
      [resultScreen, patternScreen].includes(screen) && stackSwitches(this),
      screen === resultScreen && [
        linkButton("Answers", () => this.jumpTo(".answers > summary")),
        linkButton("Record", () => this.jumpTo(".record > summary")),
      ],
      screen !== startScreen && linkButton("Start over", () => this.go(emptyState())));
  }
}
