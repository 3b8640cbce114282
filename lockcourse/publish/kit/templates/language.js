/* The switch between Python and PHP, which the decks, the handout and the answer key share. */
const LANGUAGE_SETTING = "locklab-deck-language";
const languageButtons = document.querySelectorAll(".languages button");

/* `hidden` also works in the speaker view, which does not load our style sheets. */
function showLanguage(language) {
  document.documentElement.dataset.deckLanguage = language;
  for (const element of document.querySelectorAll("[data-switched]")) element.hidden = element.dataset.language !== language;
  for (const button of languageButtons) button.ariaPressed = button.value === language;
  for (const stepper of document.querySelectorAll("slide-stepper")) stepper.showLanguage(language);
}

/* Storing the choice also passes it to the kit's other pages. */
function chooseLanguage(language) {
  showLanguage(language);
  try { localStorage.setItem(LANGUAGE_SETTING, language); } catch { /* it then lasts until a reload */ }
}

function storedLanguage() {
  try { return localStorage.getItem(LANGUAGE_SETTING) === "php" ? "php" : "python"; } catch { return "python"; }
}

for (const button of languageButtons) button.onclick = () => chooseLanguage(button.value);
window.addEventListener("storage", () => showLanguage(storedLanguage()));
showLanguage(storedLanguage());
