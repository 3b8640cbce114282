/* The Python editor of a chapter's cells: CodeMirror 6. Its layout is in book/static/cell.css. */
import { defaultKeymap, history, historyKeymap, indentWithTab } from "@codemirror/commands";
import { pythonLanguage } from "@codemirror/lang-python";
import { bracketMatching, indentOnInput, indentUnit, syntaxHighlighting } from "@codemirror/language";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { tagHighlighter, tags } from "@lezer/highlight";

/* Pygments' class names, so that the editor has the colours of the listings, light or dark. */
const pygments = tagHighlighter([
  { tag: [tags.keyword, tags.bool, tags.null], class: "k" },
  { tag: [tags.string, tags.escape], class: "s" },
  { tag: tags.number, class: "mi" },
  { tag: tags.comment, class: "c1" },
  { tag: tags.operator, class: "o" },
  { tag: tags.function(tags.definition(tags.variableName)), class: "nf" },
  { tag: tags.definition(tags.className), class: "nc" },
  { tag: tags.meta, class: "nd" },
]);

export class Editor {
  #view;

  /** Replace `listing` with an editor. `attributes` are set on its text area. */
  constructor(listing, { text, attributes, onChange, onRun }) {
    const run = () => {
      onRun();
      return true;
    };
    this.#view = new EditorView({
      doc: text,
      extensions: [
        pythonLanguage,
        syntaxHighlighting(pygments),
        indentUnit.of("    "),
        indentOnInput(),
        bracketMatching(),
        lineNumbers(),
        history(),
        // Tab indents. After Escape, CodeMirror lets it move the focus instead.
        keymap.of([
          { key: "Mod-Enter", run },
          { key: "Shift-Enter", run },
          indentWithTab,
          ...defaultKeymap,
          ...historyKeymap,
        ]),
        EditorView.contentAttributes.of({ ...attributes, tabindex: "0" }),
        EditorView.updateListener.of((update) => {
          if (update.docChanged) onChange(update.state.doc.toString());
        }),
      ],
    });
    const { scrollLeft } = listing;
    listing.replaceWith(this.#view.dom);
    this.#view.scrollDOM.scrollLeft = scrollLeft;
  }

  set text(text) {
    const { doc } = this.#view.state;
    if (text === doc.toString()) return;
    this.#view.dispatch({ changes: { from: 0, to: doc.length, insert: text } });
  }

  /** Take the focus. `point` is where to put the cursor, relative to the editor's top left corner. */
  focus(point) {
    if (point) {
      const { left, top } = this.#view.dom.getBoundingClientRect();
      const anchor = this.#view.posAtCoords({ x: left + point.x, y: top + point.y }, false);
      this.#view.dispatch({ selection: { anchor } });
    }
    this.#view.focus();
  }
}
