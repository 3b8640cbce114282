"""Render traces as SVG timelines and diagrams.

vocabulary   dimensions, colours and labels
styles       how each class of element looks
svg          helpers for SVG markup and text wrapping
sheet        the canvas: layout and drawing primitives
story        the content of a timeline's lanes, extracted from a trace
statements   the rows that an SQL statement selects or returns
assignments  the values that an SQL UPDATE assigns
row_locks    the database locks that are held and awaited
accesses     the data that a step reads and writes
damage       the decisive step, which does the damage or prevents it
captions     the wording of replies
labels       a step's label and result in plain words
sql_labels   the label of an SQL statement
columns      the width of each step
timeline     the timeline renderer (timeline.js is its port to the browser)
embedding    a timeline inside a notebook's report
sequence     Mermaid sequence diagrams
saving       export to SVG, HTML and Markdown files
stepper/     the model and views for building a schedule interactively

A picture shows only what is in its trace, and never conveys information by colour alone.
"""
