"""The trainer's kit: decks, run sheets, solved notebooks, an answer key and a handout.

build          writes the kit to a folder
agendas        the workshops' activities and their times, from `agendas.toml`
chapter        finds prose, code, outputs, questions and exercises in a notebook
library_notes  finds PHP functions in examples/listings
slides         turns a chapter and its outline into slides with speaker notes
decks          arranges those slides by agenda and by chapter
figures        the steppers, the challenges' solutions, and the data of the lease sliders
listings       shortens and highlights code
timelines      crops a stored timeline and locates its steps
solved         replaces each exercise's starter code with its solution
outlines/      the slides of each activity, by the chapter that they quote
templates/     the pages, their styles and scripts, and the macros that outlines use

`exercises.toml` has the trainer's notes on each exercise.
"""
