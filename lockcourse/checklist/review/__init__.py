"""Why did my lock fail? The causes, and what each lock library needs.

causes.toml      each cause, in words that suit any library
locks/           one file for each lock, with its own way to tell and its own fix
questions.toml   the symptoms, which rank the causes, and the costs, which give the verdict
loading          reads those files
result           the result of a review, as data
documents        that result as text, Markdown and a saved record
manual           writes docs/why-did-my-lock-fail.md
"""
