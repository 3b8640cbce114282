"""The trainer's kit: slides, solved notebooks, an answer key and a handout.

build       writes the kit to a folder
chapter     finds prose, code, outputs, questions and exercises in a notebook
slides      turns a chapter and its outline into slides with speaker notes
timelines   crops a stored timeline and locates its steps
solved      replaces each exercise's starter code with its solution
outlines/   one file per chapter: slide titles, and what each slide takes from the notebook
templates/  the pages, their styles, and the macros that outlines use

`exercises.toml` has the trainer's notes on each exercise.
"""
