"use strict";
/* Shows the frame that widgets/figure.py has drawn for the sliders' positions. */
customElements.define("lab-sliders", class extends LazyElement {
  /* The loaded script calls this, with [picture, caption] for each combination of positions. */
  start(frames) {
    this.oninput = () => this.#show(frames);
    this.#show(frames); // the reader or the browser may have moved a slider already
  }

  #show(frames) {
    const sliders = [...this.querySelectorAll("input")];
    for (const slider of sliders) {
      const text = JSON.parse(slider.dataset.texts)[slider.value];
      slider.setAttribute("aria-valuetext", text);
      slider.parentElement.querySelector("b").textContent = text;
    }
    const [picture, caption] = frames[sliders.map((slider) => slider.value).join(" ")];
    this.querySelector(".picture").innerHTML = picture;
    this.querySelector(".result").innerHTML = caption;
  }
});
