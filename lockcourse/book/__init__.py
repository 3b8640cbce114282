"""The complete website, built from a checkout by `lab.py site`. It needs the `book` extra.

build       runs Sphinx, then adds the interactive pages of `locklab site`
conf        the Sphinx configuration; the theme's overrides are in templates/ and static/
contents    the table of contents, the pattern catalogue and the search entries
chapters    adapts the notebooks' stored outputs for readers without a kernel
steppers    exports a chapter's stepper as a playable page
links       a Sphinx extension that resolves links written for GitHub
"""
