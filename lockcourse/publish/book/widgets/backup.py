"""The controls with which backup.js exports and imports everything that the site has saved."""

SCRIPTS = ("cell-draft.js", "backup.js")
CONTROLS = (
    '<lab-backup><p class="note">Export your answers, code and checklist to keep them, because '
    "Safari can delete a site's data once you have used the browser on seven days without "
    "interacting with the site.</p>"
    '<p class="row"><button type="button" name="export">Export my work</button>'
    '<button type="button" name="import">Import a file</button>'
    '<input type="file" hidden></p>'
    '<div role="status"></div></lab-backup>'
)
