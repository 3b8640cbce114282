"""The checklist inside a chapter. It is the application of decide.html, loaded on demand."""

import json
from pathlib import Path

from lockcourse.checklist.web.building import bundle, file
from lockcourse.checklist.web.data import packed
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.book.widgets.assets import shared_and

_SCRIPT = "_static/checklist-app.js"


def checklist(place: Place) -> Widget:
    """Render a link to decide.html, above which checklist.js puts the application."""
    html = (
        f'<lab-checklist class="widget card" data-script="../{_SCRIPT}"><div class="app"></div>'
        '<p class="note"><a href="../decide.html">Open the checklist on its own page</a></p>'
        "</lab-checklist>"
    )
    code = bundle(str(Path(__file__).with_name("checklist_app.js")))
    arguments = f"{json.dumps(packed())}, {json.dumps(file('page.css'))}"
    # The block keeps the bundle's names out of the scope that all scripts of the page share.
    script = (
        f'"use strict";\n{{\n{code}\nembed(document.currentScript.parentElement, {arguments});\n}}'
    )
    return Widget(html, shared_and("checklist.js"), {_SCRIPT: script})
