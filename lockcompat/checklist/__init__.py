"""The checklist API of models 2 and 3, derived from the current model. It makes no decisions.

result, page           Decision and Page, the released subclasses of Advice and Draft
questions              maps facts back to the released question keys
explanation, texts     Decision.explanation and its line wrapping
identifiers            the IDs of tests, metrics, controls and warnings
parameters, formulas   Decision.parameters
skeletons              the code for a decision
"""
