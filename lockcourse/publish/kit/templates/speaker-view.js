/* global Reveal, showLanguage, showLease */
/* Keeps the speaker view's two previews equal to the projected deck. Each is a copy of the deck in an iframe,
   and reveal.js shares only the position in the deck with them.

   After every action, the copy in which it happened sends its whole state, so a preview that opens late or has
   missed a message catches up. A preview sends to the projected deck, which passes the state on to the other one.
   They use postMessage, because pages that were opened as files cannot read each other, and storage can be blocked. */
{
  const isPreview = new URLSearchParams(location.search).has("receiver");
  const steppers = [...document.querySelectorAll("slide-stepper")];
  const sliders = [...document.querySelectorAll(".sliders input")];
  let speakerView = null; // in the projected deck, that window
  let hasState = !isPreview; // a preview that has just opened must not overwrite the projected deck
  let notesLanguage = document.documentElement.dataset.deckLanguage;

  const currentState = () => ({
    language: document.documentElement.dataset.deckLanguage,
    steppers: steppers.map((stepper) => stepper.state),
    sliders: sliders.map((slider) => slider.value),
  });

  /* Redraw only what differs, because fitting a stepper to its slide is slow. */
  function adopt(state) {
    hasState = true;
    showLanguage(state.language);
    steppers.forEach((stepper, index) => {
      if (JSON.stringify(stepper.state) !== JSON.stringify(state.steppers[index])) stepper.state = state.steppers[index];
    });
    sliders.forEach((slider, index) => {
      if (slider.value === state.sliders[index]) return;
      slider.value = state.sliders[index];
      showLease(slider.closest(".content"));
    });
  }

  /* The path tells the decks apart, because the projected window can go on to another while the notes stay open. */
  const send = (target, state) => target?.postMessage({ lockLabDeck: location.pathname, state }, "*");

  /* Send the state to every other copy, except the one that it came from. */
  function share(origin) {
    if (!hasState) return;
    const state = currentState();
    const previews = Array.from({ length: speakerView?.length ?? 0 }, (_, index) => speakerView[index]);
    for (const copy of isPreview ? [parent.opener] : previews) {
      if (copy !== origin) send(copy, state);
    }
    if (isPreview || state.language === notesLanguage) return;
    notesLanguage = state.language;
    Reveal.dispatchEvent({ type: "slidechanged" }); // the notes plugin then sends the slide's notes again
  }

  function receiveInPreview({ source, data }) {
    if (source === parent.opener && data?.lockLabDeck === location.pathname) adopt(data.state);
  }

  /* A preview without a state asks for one. After a reload, the speaker view's heartbeat leads back to it. */
  function receiveInProjectedDeck({ source, data }) {
    if (source?.top?.opener !== window) return;
    const isFromPreview = data?.lockLabDeck === location.pathname;
    if (!isFromPreview && source.top === speakerView) return;
    speakerView = source.top;
    const state = isFromPreview && data.state;
    if (state) adopt(state);
    share(state && source);
  }

  addEventListener("message", isPreview ? receiveInPreview : receiveInProjectedDeck);
  for (const type of ["click", "input"]) addEventListener(type, () => share()); // a key clicks its button
  if (isPreview) send(parent.opener, null);
  else addEventListener("storage", () => share()); // another page of the kit has chosen a language
}
