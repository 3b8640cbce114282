"""The compatibility layer: what only programs written against earlier releases use.

moved            the import hook that applies `aliases`
options          abbreviated command-line options
aliases          maps old import paths of locklab and labkit to the current modules
checklist        the released checklist API, derived from the current model
audit_questions  the released wording of the audit's questions
evidence         the released attribute names that `needs=` functions read
"""
