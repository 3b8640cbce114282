"""Build the website and the trainer's kit. Outside this package, only commands import from it.

site     the pages of the bug catalogue, the checklist and the quiz
book     the website, which adds the chapters and the manual to those pages
browser  runs the cells and the graders in the website's pages
kit      slides and other material for trainers
"""
