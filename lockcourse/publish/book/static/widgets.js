"use strict";
/* What the widgets in lockcourse/publish/book/widgets have in common. */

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
