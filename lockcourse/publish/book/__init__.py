"""The complete website, built from a checkout by `lab.py site`. It needs the `book` extra.

build        adds the browser's runtime, runs Sphinx, then adds the pages of `locklab site`
conf         the Sphinx configuration; the theme's overrides are in templates/ and static/
contents     the table of contents, the pattern catalogue and the search entries
links        a Sphinx extension that resolves links written for GitHub

A notebook becomes a page in these modules:

chapters     assembles the page, and folds its answers
prose        chooses the website's wording where a notebook has two
definitions  runs the code that the page's widgets and figures need
outputs      listings, timelines and saved outputs
widgets      predictions, sliders, the quiz, the checklist and progress
steppers     challenges
runnable     exercises and examples that run in the page

Outside the website:

readme_picture  draws the README's picture from a chapter's code
"""
