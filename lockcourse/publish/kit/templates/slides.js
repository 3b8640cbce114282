
/* A deck's steppers, lease sliders and language switch. This script is appended to the website's
   stepper, which provides LabStepper, Timeline and createElement. */

/* A slide has no room for the legend, and states the verdict and its reason in larger type. */
class SlideTimeline extends Timeline {
  legend() {}
  verdict() {}
  paragraph(words, kind, ...layout) { if (kind !== "reason") super.paragraph(words, kind, ...layout); }
}

/* Widths to try for a timeline, in its own units. A narrow one wraps, and a wide one is small. */
const TIMELINE_WIDTHS = [640, 720, 800, 880, 960, 1040, 1120, 1200, 1300];
/* Font sizes to try for a stepper's code, in pixels. Only the longest PHP needs less than 20. */
const CODE_SIZES = [30, 28, 26, 24, 23, 22, 21, 20, 19, 18, 16];
/* F and the other letters keep their meaning in reveal.js, so faults have only buttons. */
const STEP_KEYS = { 65: "A", 66: "B", 67: "C", 84: "t" }; // by key code, which is all that the speaker view sends
const BACKSPACE = 8;

/* The website's stepper in the space of a slide, which holds either the code or the timeline. */
class SlideStepper extends LabStepper {
  get tools() {
    return {
      ...super.tools,
      solution: () => this.challenge.showSchedule(this.challenge.onFix ? undefined : this.parentElement.dataset.solution),
      code: () => { this.classList.toggle("prefers-code"); },
    };
  }

  listen() {
    this.tool("hint").before(createElement("button", { type: "button", name: "code" }, "Code"));
    super.listen();
  }

  /* Everything that the speaker view's copy of this stepper must show. */
  get state() { return { challenge: this.challenge.state, prefersCode: this.classList.contains("prefers-code"), message: this.message }; }

  set state({ challenge, prefersCode, message }) {
    this.challenge.state = challenge;
    this.classList.toggle("prefers-code", prefersCode);
    this.show(message);
  }

  /* Handle a key wherever the focus is, and return whether it belongs to the stepper. */
  press(keyCode) {
    const step = STEP_KEYS[keyCode];
    if (!step && keyCode !== BACKSPACE) return false;
    const button = step ? this.buttons.get(step) : this.tool("undo");
    if (button?.ariaDisabled === "false") button.click();
    return true;
  }

  followLanguage() {} // language.js calls `showLanguage` instead

  key() {} // the deck calls `press` instead

  show(message) {
    const { walk } = this.challenge, prefersCode = this.classList.contains("prefers-code");
    this.classList.toggle("started", walk.history.length > 0);
    this.classList.toggle("running", walk.history.length > 0 && !prefersCode);
    const reason = walk.violation && findDamage(new Story(walk), walk.violation)?.reason;
    this.message = message;
    super.show(message);
    this.tool("code").ariaPressed = String(prefersCode);
    if (reason && !message) this.part(".ll-status").lastChild.replaceChildren(reason);
  }

  /* Leave out Lua scripts, in which no worker ever stops, and the empty line above each. */
  buildListings() {
    super.buildListings();
    for (const { rows } of this.panes) {
      let inScript = false;
      rows.forEach((row, index) => {
        const starts = /^[A-Z_]+ = """$/.test(row.textContent);
        if (starts && index) rows[index - 1].hidden = true;
        row.hidden = inScript || starts;
        inScript = starts || (inScript && row.textContent !== '"""');
      });
    }
  }

  /* Use the largest type in which the code neither wraps nor scrolls, or else the smallest. */
  fit() {
    super.fit();
    const fits = ({ code }) => code.scrollHeight <= code.clientHeight && code.scrollWidth <= code.clientWidth;
    this.classList.add("measuring");
    CODE_SIZES.find((size) => {
      this.style.setProperty("--code-size", `${size}px`);
      this.style.setProperty("--code-leading", size < 18 ? 1.1 : 1.2);
      return this.panes.every(fits);
    });
    this.classList.remove("measuring");
  }

  /* Use the width at which the timeline can be enlarged the most. */
  timeline(picture) {
    const scale = (timeline) => Math.min(picture.clientWidth / timeline.width, picture.clientHeight / timeline.y);
    const timelines = TIMELINE_WIDTHS.map((width) => new SlideTimeline(this.challenge.walk, { theme: "live", width, name: this.pictureId }));
    return timelines.reduce((best, next) => (scale(next) > scale(best) ? next : best));
  }
}
customElements.define("slide-stepper", SlideStepper);

/* Show the pre-rendered picture for the sliders' positions. */
function showLease(content) {
  const [ttl, pause] = content.querySelectorAll("input");
  for (const input of [ttl, pause]) input.previousElementSibling.value = `${input.valueAsNumber.toLocaleString("en")} ms`;
  const position = content.querySelector(`template[data-ttl="${ttl.value}"][data-pause="${pause.value}"]`);
  const status = content.querySelector(".status");
  content.querySelector(".picture").innerHTML = position.innerHTML;
  status.textContent = position.dataset.verdict;
  status.dataset.mood = position.dataset.mood;
}

{% include "language.js" %}

for (const content of document.querySelectorAll(".content:has(.sliders)")) {
  content.oninput = () => showLease(content);
  showLease(content);
}

{% include "speaker-view.js" %}

/* A control keeps the focus only if it was reached with Tab. After a click, the keys and a remote
   control still turn the slides. */
window.addEventListener("click", (event) => {
  if (event.detail && document.activeElement.matches("button, input, a")) document.activeElement.blur();
});

const isPlainKey = (event) => !(event.ctrlKey || event.altKey || event.metaKey || Reveal.isOverview() || Reveal.isPaused());

/* Offer a key to the slide's stepper, and return whether it took it. reveal.js asks this for every
   key, including those from the speaker view, which are not DOM events. */
function offerToStepper(event) {
  if (!isPlainKey(event) || document.activeElement.matches("input")) return false;
  if (!Reveal.getCurrentSlide().querySelector("slide-stepper")?.press(event.keyCode)) return false;
  event.preventDefault?.();
  return true;
}

/* This listener captures, so it runs before that of reveal.js and can keep a key from it. */
window.addEventListener("keydown", (event) => {
  if (!isPlainKey(event)) return;
  const focused = document.activeElement;
  if (focused.matches("input[type=range]")) {
    if (!/^(Arrow|Home|End|Tab|Shift)/.test(event.key)) focused.blur();
  } else if (focused.matches("button") && event.key === " ") {
    event.stopPropagation();
  }
}, { capture: true });

Reveal.initialize({
  width: 1280, height: 720, margin: 0, maxScale: 4, center: false, transition: "none",
  controls: false, hash: true, plugins: [RevealNotes],
  keyboardCondition: (event) => !offerToStepper(event),
});
Reveal.addKeyBinding({ keyCode: 88, key: "X", description: "Switch between Python and PHP" }, () => {
  document.querySelector(".languages [aria-pressed=false]").click();
});
