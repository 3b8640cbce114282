"""A TTL slider on a histogram of run durations, with a folded form for the reader's own data.

`Chooser` holds the input and the result, and `TtlChooser` displays them. Invalid input stays in the
form, with an error message, so that the reader can correct it.
"""

from typing import Any

import ipywidgets as widgets

from labkit.stored_widget import StoredWidget
from labkit.ttl.slider import TtlSlider
from lockcourse.ttl.form import CHOICES, FIELDS, Chooser
from locklab.drawing.svg import escape

_LABEL = {"description_width": "22em"}
_WIDE = {"width": "100%", "max_width": "46em"}
#: Jupyter closes the WebSocket on an oversized message, so we cannot detect a failed upload.
_UPLOAD_NOTICE = (
    "<p>Jupyter silently drops uploads of more than 10 MB unless you started it "
    'with <code>lab.py</code>. For a large file, call <code>choose_ttl("runs.csv", '
    "...)</code>.</p>"
)
_PRE = "font-family:monospace;white-space:pre-wrap;word-break:normal"


class TtlChooser(StoredWidget):
    """The histogram, its slider and the folded form. All calculation is delegated to `chooser`."""

    def __init__(self, **initial: Any) -> None:
        self.chooser = Chooser(**initial)
        self._slider = TtlSlider(self.chooser.costs)
        self.controls = {name: self._control(name) for name in FIELDS}
        self._upload = widgets.FileUpload(
            description="or load a CSV file", layout={"width": "15em"}
        )
        self._upload.observe(self._on_upload, "value")
        self._confirm = widgets.Button(description="Use these durations", layout={"width": "15em"})
        self._confirm.on_click(lambda _: self._apply(self.chooser.confirm))
        self._output = widgets.HTML()
        self._apply(lambda: None)
        text, *others = self.controls.values()
        notice = widgets.HTML(_UPLOAD_NOTICE)
        form = widgets.VBox([text, self._upload, notice, *others, self._confirm, self._output])
        choice = self.chooser.choice
        fold = widgets.Accordion(
            [form],
            titles=["Use your own measurements and limits"],
            selected_index=None if choice else 0,  # unusable arguments are explained in the form
        )
        picture = self._slider.static() if choice else _report(self.chooser)
        super().__init__(
            [self._slider, fold],
            plain=f"TTL chooser: {choice.recommendation if choice else self.chooser.error}",
            static=f"{picture}\n<p>Run the notebook to move the TTL or try your own durations.</p>",
        )

    def _control(self, name: str) -> Any:
        value, widget_class = self.chooser.fields[name], widgets.Text
        value = value if name in CHOICES else str(value)
        options: dict[str, Any] = {"continuous_update": False}
        if name in CHOICES:
            widget_class, options = widgets.Dropdown, {"options": CHOICES[name]}
        elif name == "text":
            widget_class, options = (
                widgets.Textarea,
                {**options, "rows": 5, "placeholder": "Leave empty to use the sample data"},
            )
        control = widget_class(
            value=value, description=FIELDS[name][0], style=_LABEL, layout=_WIDE, **options
        )
        control.observe(lambda change: self._apply(self.chooser.set, name, change["new"]), "value")
        return control

    def _on_upload(self, change: Any) -> None:
        for file in change["new"][-1:]:
            self._apply(self.chooser.upload, file["name"], bytes(file["content"]))

    def _apply(self, action: Any, *arguments: Any) -> None:
        action(*arguments)
        self._confirm.layout.display = "" if self.chooser.warnings else "none"
        self._output.value = _report(self.chooser)
        if self.chooser.choice is not None:
            self._slider.show(self.chooser.choice)


def ttl_chooser(**initial: Any) -> TtlChooser:
    """Show the TTL slider. Keywords such as `text` and `runs_per_day` preset the `FIELDS`."""
    return TtlChooser(**initial)


def _report(chooser: Chooser) -> str:
    """Render any errors and warnings, followed by the last valid recommendation."""
    choice, error = chooser.choice, chooser.error
    html = ""
    if error:  # preserve line breaks, because the message may include a shell command
        html = f'<p style="white-space:pre-wrap"><b>Invalid input.</b> {escape(error)}</p>'
    html += "".join(
        f"<p><b>Please check first:</b> {escape(doubt)}</p>" for doubt in chooser.warnings
    )
    if '="' in f"{error}{chooser.warnings}":
        html += "<p>You can set unit, decimal, column and leave_out in the fields above.</p>"
    if html and choice:
        html += "<p>The result below is for the last valid input.</p>"
    if choice:
        html += f"<p><b>{escape(choice.recommendation)}</b></p>"
        html += f'<pre style="{_PRE}">{escape(choice)}</pre>'
    return html
